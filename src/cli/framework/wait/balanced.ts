import type { BrokerItem } from '../../../wire/index.ts';
import type { Session } from '../cluster-command.ts';
import { counted } from '../output/output.ts';
import { waitUntil } from './wait.ts';
import { waitingReasons } from './reasons.ts';
import { hasWorkerLabel } from '../../../../placement/model/broker/workers.ts';

/**
 * Waits until the cluster is balanced and the broker is ready.
 *
 * @param afterwards - what the error says happens next if the wait ends early.
 */
export function waitUntilBalanced(
  session: Session,
  id: string,
  isReady: (broker: BrokerItem) => boolean,
  afterwards: string,
): Promise<void> {
  const { client } = session;
  return waitUntil(session, {
    until: `${id} is ready and the cluster is balanced`,
    async check() {
      // The broker is read before the cluster's status, because a broker that has just become ready may cause
      // further moves.
      const wasReady = isReady((await client.call('broker.show', { id })).broker);
      const { level, paused, leaderMovesLeft, movesInFlight } = (await client.call('cluster.status'))
        .placement;
      const { broker } = await client.call('broker.show', { id });
      const left = (leaderMovesLeft ?? 0) + movesInFlight;
      const done = wasReady && level === true && !paused;
      const rest = paused
        ? 'placement is paused'
        : `the cluster is not balanced, ${counted(movesInFlight, 'move')} in flight`;
      return { done, text: wasReady && !done ? `${loadText(broker)}; ${rest}` : loadText(broker), left };
    },
    async reasons() {
      const { connected } = (await client.call('broker.show', { id })).broker;
      const own = connected === false ? [`${id} is not connected: start its process`] : [];
      return [...own, ...(await waitingReasons(client, () => true))];
    },
    afterwards,
  });
}

function loadText({ id, lifecycle, leaders, copies, outOfSync, maxShards, labels }: BrokerItem): string {
  if (hasWorkerLabel(labels)) return `${id} is ${lifecycle} with ${counted(copies, 'shard')}`;
  return [
    `${id} is ${lifecycle} with ${counted(leaders, 'leader')}`,
    counted(copies, 'copy', 'copies'),
    ...(outOfSync > 0 ? [`${outOfSync} out of sync`] : []),
    ...(maxShards !== null && copies > maxShards ? [`${copies - maxShards} above its cap`] : []),
  ].join(', ');
}
