import { EvenkeelError } from '../../errors.ts';
import { VERSION } from '../../version.ts';
import { clusterCommand } from '../framework/cluster-command.ts';
import type { CliCommand } from '../framework/command.ts';
import type { CliEnvironment } from '../framework/environment.ts';

export function defineVersion(command: CliCommand, environment: CliEnvironment): void {
  command.option('--client', 'ask no node').example('version', 'version --client');
  clusterCommand(command, environment, async ({ client, show }, options: { client?: true }) => {
    const own = `client ${VERSION}`;
    if (options.client === true) return show({ data: { client: VERSION, servers: [] }, text: () => own });
    const status = await client.call('cluster.status', { consistency: 'local' }).catch((error: unknown) => {
      if (!(error instanceof EvenkeelError)) throw error;
      throw new EvenkeelError(
        error.code,
        `the client is ${VERSION}, but the servers are unknown (--client asks none): ${error.message}`,
        error.data,
      );
    });
    const { revision, term, leaderId, members } = status;
    const servers = members.map(({ id, version }) => ({ id, version }));
    const lines = servers.map(({ id, version }) => `server ${version ?? 'unknown'} (${id})`);
    show({
      data: { revision, term, leaderId, client: VERSION, servers },
      text: () => [own, ...lines].join('\n'),
    });
  });
}
