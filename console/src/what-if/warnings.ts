import { finish, ShareTable } from '../../../placement/layout/index.ts';
import type { ClusterFile, Levels, WaitingRow } from '../../../placement/model/index.ts';
import { raisedLosses } from '../../../placement/model/layout/zone-losses.ts';
import { riskSentences } from '../../../placement/model/layout/zone-risks.ts';
import { isGone, isWorker } from '../brokers/state.ts';
import { isService } from '../resources/state.ts';
import { counted } from '../ui/text.ts';

const MAX_NAMED = 3;
/** An operator ends these waits, so they do not keep a drain from finishing. */
const OPERATOR_WAITS = new Set(['paused', 'broker_paused', 'resource_paused', 'cancelled']);

/** Says where the end of a simulation is not what its events were meant to reach. */
export function warningsOf(
  before: ClusterFile,
  after: ClusterFile,
  waiting: readonly WaitingRow[],
): string[] {
  const held = new Map<string, Set<string>>();
  for (const { shard, replicas } of after.assignments)
    for (const id of replicas) held.set(id, (held.get(id) ?? new Set()).add(shard));
  const drains = after.brokers
    .filter((broker) => broker.drain && !isGone(broker) && held.has(broker.id))
    .map(({ id }) => {
      const shards = held.get(id)!;
      const wait = waiting.find(({ shard }) => shards.has(shard));
      const stays = counted(shards.size, 'copy stays', 'copies stay');
      if (wait !== undefined && OPERATOR_WAITS.has(wait.reason))
        return `The drain of ${id} waits: ${stays} on it, because ${wait.detail}.`;
      return `The drain of ${id} cannot finish: ${stays} on it, because no other broker can take more. Add a broker first.`;
    });
  const more =
    drains.length > MAX_NAMED
      ? [`The same holds for ${counted(drains.length - MAX_NAMED, 'more drain')}.`]
      : [];
  const known = new Set(before.brokers.map(({ id }) => id));
  const hasNewBroker = after.brokers.some((broker) => !known.has(broker.id) && !isWorker(broker));
  const isUseless = hasNewBroker && after.resources.length > 0 && after.resources.every(isService);
  return [
    ...drains.slice(0, MAX_NAMED),
    ...more,
    ...(isUseless
      ? ['New brokers get nothing here, because only workers can run a service. Choose “Add workers”.']
      : []),
  ];
}

/** Says where the loss of a zone would stop more shards at the end of a simulation than in the cluster that it starts from. */
export function zoneWarnings(
  start: ClusterFile,
  { zoneLosses: after }: Pick<Levels, 'zoneLosses'>,
): string[] {
  if (after === undefined) return [];
  const before = finish(ShareTable.of(start).zoneFigures()).zoneLosses;
  if (before === undefined) return [];
  return riskSentences(raisedLosses(before, after)).map(
    (text) => `${text[0]!.toUpperCase()}${text.slice(1)}.`,
  );
}
