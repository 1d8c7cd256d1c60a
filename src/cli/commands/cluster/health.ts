import type { AdminResult } from '../../../client/index.ts';
import { clusterCommand, watchOption, type Session } from '../../framework/cluster-command.ts';
import { paint } from '../../framework/output/colour.ts';
import type { CliCommand } from '../../framework/command.ts';
import type { CliEnvironment } from '../../framework/environment.ts';
import type { View } from '../../framework/output/output.ts';
import { CliExit } from '../../framework/run.ts';
import { waitUntil, withWait, type WaitOptions } from '../../framework/wait/wait.ts';
import { watchView } from '../../framework/output/watch-view.ts';

const UNHEALTHY = 10;

type Health = AdminResult<'cluster.health'>;

/** Adds `cluster health`. */
export function addHealth(noun: CliCommand, environment: CliEnvironment): void {
  const command = withWait(noun.command('health'), 'a node answers and the cluster is healthy')
    .description('check whether an operator has to act; exit 10 if so')
    .addOption(watchOption().conflicts(['wait', 'waitTimeout']))
    .example('cluster health', 'cluster health --wait-timeout 2m');
  clusterCommand(command, environment, async (session, { wait, watch }: WaitOptions & { watch?: true }) => {
    if (watch === true) return watchView(session, async () => viewOf(await readHealth(session)));
    if (wait === true) return showOnceHealthy(session);
    const health = await readHealth(session);
    session.show(viewOf(health));
    if (!health.healthy) throw new CliExit(UNHEALTHY);
  });
}

function readHealth({ client }: Session): Promise<Health> {
  return client.call('cluster.health', { consistency: 'local' });
}

async function showOnceHealthy(session: Session): Promise<void> {
  let health: Health | undefined;
  const failing = (): Health['checks'] => health?.checks.filter(({ ok }) => !ok) ?? [];
  await waitUntil(session, {
    until: 'the cluster is healthy',
    async check() {
      health = await readHealth(session);
      const names = failing().map(({ name }) => name);
      return { done: health.healthy, text: health.healthy ? '' : `unhealthy: ${names.join(', ')}` };
    },
    reasons: async () => failing().map(({ name, detail }) => `${name}: ${detail}`),
    afterwards: '`evenkeel cluster health` says what to do',
  });
  if (health !== undefined) session.show(viewOf(health));
}

function viewOf(health: Health): View {
  const lines = health.checks.map((check) => `${markOf(check)} ${check.name}: ${check.detail}`);
  const verdict = health.healthy ? paint('good', 'healthy') : paint('bad', 'unhealthy');
  return { data: health, text: () => [...lines, verdict].join('\n') };
}

function markOf({ ok, unknown, note }: Health['checks'][number]): string {
  if (unknown === true) return paint('warning', '[?]');
  if (note === true) return paint('warning', '[!]');
  return ok ? paint('good', '[+]') : paint('bad', '[-]');
}
