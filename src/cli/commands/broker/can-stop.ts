import type { AdminResult } from '../../../client/index.ts';
import { EvenkeelError } from '../../../errors.ts';
import { clusterCommand, type Session } from '../../framework/cluster-command.ts';
import type { CliCommand } from '../../framework/command.ts';
import type { CliEnvironment } from '../../framework/environment.ts';
import { counted } from '../../framework/output/output.ts';
import { CliExit } from '../../framework/run.ts';
import { waitUntil, withWait, type WaitOptions } from '../../framework/wait/wait.ts';

/**
 * The exit code if the broker cannot stop. As for an unhealthy cluster, the command has worked and its answer
 * is no.
 */
const CANNOT_STOP = 10;

type Verdict = AdminResult<'broker.canStop'>;
export type Obstacles = Verdict['obstacles'];

/** Adds `broker can-stop`. */
export function addCanStop(noun: CliCommand, environment: CliEnvironment): void {
  const command = withWait(noun.command('can-stop <broker>'), 'the broker can stop')
    .description('check that shards stay served and writable without a broker; exit 10 if not')
    .example('broker can-stop b2', 'broker can-stop b2 --wait-timeout 10m');
  clusterCommand(command, environment, async (session, { wait, waitTimeout }: WaitOptions, [id = '']) => {
    const show = (data: Verdict): void => session.show({ data, text: () => verdictText(id, data) });
    if (wait === true) return waitUntilCanStop(session, id, waitTimeout !== undefined, show);
    const verdict = await session.client.call('broker.canStop', { id });
    show(verdict);
    if (!verdict.canStop) throw new CliExit(CANNOT_STOP);
  });
}

async function waitUntilCanStop(
  session: Session,
  id: string,
  hasLimit: boolean,
  show: (data: Verdict) => void,
): Promise<void> {
  let verdict: Verdict | undefined;
  const refuseIfHopeless = (): void => refuseIfPermanent(verdict?.obstacles ?? [], `${id} cannot stop`);
  await waitUntil(session, {
    until: `${id} can stop`,
    async check() {
      verdict = await session.client.call('broker.canStop', { id });
      // A hook stops the broker once this command ends, so the shards that waiting can help come first. Without a
      // time limit, that could keep a script from its refusal for ever.
      if (!hasLimit || verdict.obstacles.every(({ permanent }) => permanent)) refuseIfHopeless();
      const left = shardsIn(verdict.obstacles);
      return {
        done: verdict.canStop,
        text: left === 0 ? '' : `${id} is needed by ${counted(left, 'shard')}`,
        left,
      };
    },
    reasons: async () => verdict?.obstacles.map(({ detail }) => detail) ?? [],
    afterwards: `do not stop ${id} yet`,
  }).catch((error: unknown) => {
    if (error instanceof EvenkeelError && error.code === 'deadline_exceeded') refuseIfHopeless();
    throw error;
  });
  if (verdict !== undefined) show(verdict);
}

export function shardsIn(obstacles: Obstacles): number {
  return obstacles.reduce((sum, { count }) => sum + count, 0);
}

/**
 * Ends a wait with an error if an obstacle is permanent, so that only an operator could remove it.
 * @param head The start of the message.
 */
export function refuseIfPermanent(obstacles: Obstacles, head: string): void {
  const permanent = obstacles.filter((obstacle) => obstacle.permanent).map(({ detail }) => detail);
  if (permanent.length > 0)
    throw new EvenkeelError('refused', `${head}: ${permanent.join('; ')}`, { obstacles });
}

function verdictText(id: string, { canStop, obstacles, leaders }: Verdict): string {
  if (!canStop) return [`${id} cannot stop now`, ...obstacles.map(({ detail }) => `  ${detail}`)].join('\n');
  const led = `; it leads ${counted(leaders, 'shard')}, so stop it gracefully (SIGTERM) or begin maintenance`;
  return `${id} can stop${leaders === 0 ? '' : led}`;
}
