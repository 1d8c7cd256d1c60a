import { waitUntilLevel } from '../../framework/wait/level.ts';
import { clusterCommand } from '../../framework/cluster-command.ts';
import type { CliCommand } from '../../framework/command.ts';
import type { CliEnvironment } from '../../framework/environment.ts';
import { withWait, type WaitOptions } from '../../framework/wait/wait.ts';

/** Adds `broker undrain`. */
export function addUndrain(noun: CliCommand, environment: CliEnvironment): void {
  const command = withWait(
    noun.command('undrain <broker>'),
    'the broker is live and the cluster is level again',
  )
    .description('end a drain, so that the broker gets shards again')
    .printsNames()
    .example('broker undrain b2 --wait');
  clusterCommand(command, environment, async (session, { wait }: WaitOptions, [id = '']) => {
    const { client, done } = session;
    done(`${id} can get shards again`, await client.call('broker.undrain', { id }), [id]);
    if (wait !== true) return;
    await waitUntilLevel(
      session,
      id,
      ({ lifecycle }) => lifecycle === 'live',
      'the drain has ended all the same',
    );
  });
}
