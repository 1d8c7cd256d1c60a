import { clusterCommand } from './cluster-command.ts';
import type { CliCommand } from './command.ts';
import type { CliEnvironment } from './environment.ts';
import { counted } from './output.ts';
import { waitUntil, withWait, type WaitOptions } from './wait.ts';
import { waitingReasons } from './waiting-reasons.ts';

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
    await waitUntil(session, {
      async check() {
        const { level, paused, leaderMovesLeft, movesInFlight } = (await client.call('cluster.status'))
          .placement;
        const { lifecycle, leaders, copies } = (await client.call('broker.show', { id })).broker;
        const text = `${id} is ${lifecycle} with ${counted(leaders, 'leader')}, ${counted(copies, 'copy', 'copies')}`;
        const left = (leaderMovesLeft ?? 0) + movesInFlight;
        return { done: lifecycle === 'live' && level === true && !paused, text, left };
      },
      reasons: () => waitingReasons(client, () => true),
      afterwards: 'the drain has ended all the same',
    });
  });
}
