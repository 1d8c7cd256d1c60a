import type { Levels } from '../../../placement/model/index.ts';
import { AdminWatch } from '../../client/admin/admin-watch.ts';
import { EvenkeelError } from '../../errors.ts';
import type { PlacementStatus } from '../../node/index.ts';
import type { LoadFigures } from '../../views/index.ts';
import type { MemberRow } from '../../health/index.ts';
import type { BrokerItem } from '../../wire/index.ts';
import { listShards } from '../commands/shard/command.ts';
import type { Frame } from './screen/frame.ts';
import type { Group } from './group.ts';
import { MoveCounter } from './screen/moves.ts';
import type { Dev } from './start.ts';

/** An unbalanced cluster is shown as waiting once nothing has moved for this long, ms. */
const IDLE_MS = 3_000;
/** Reads that need no quorum, so that the screen can say when there is none. */
const LOCAL = { consistency: 'local' } as const;

/**
 * Counts moves from now on.
 *
 * @param results - returns what the scene has shown when it was last played.
 * @returns a function that takes a frame, or null while no node replies.
 */
export async function follow(
  dev: Dev,
  results: () => readonly string[],
): Promise<() => Promise<Frame | null>> {
  const {
    client,
    group,
    environment: { clock },
  } = dev;
  // The hot scene shows no minimum of moves, since that is proven only for counts.
  const minimum = dev.topology.isHot
    ? null
    : (await client.call('placement.plan', { omitZeros: true })).minimumLeaderMoves;
  const { revision: fromRevision, items } = await listShards(client, {});
  const counter = new MoveCounter(items, fromRevision);
  const before = counter.leaders();
  const watch = new AdminWatch({
    ...dev.connection,
    fromRevision,
    onNotification: (notification) => counter.take(notification),
  });
  const problems: string[] = [];
  watch.run().catch((error: unknown) => problems.push(`moves are no longer counted: ${String(error)}`));
  dev.signal.addEventListener('abort', () => watch.stop());
  let brokersBefore: Frame['brokers'] | undefined;
  let loadBefore: LoadFigures | undefined;
  let busy = { revision: 0, atMs: 0 };

  const take = async (): Promise<Frame> => {
    const { revision, term, leaderId, members, placement } = await client.call('cluster.status', LOCAL);
    const by = dev.topology.isHot ? 'load' : 'count';
    const { load, ...levels } = await client.call('placement.levels', { ...LOCAL, by });
    const { items: brokers } = await client.call('broker.list', LOCAL);
    if (placement.movesInFlight > 0 || revision !== busy.revision) busy = { revision, atMs: clock.now() };
    // The cluster counts as balanced only once all members have applied the same entries, since the leader's
    // state may be ahead of the node that is read.
    const isCurrent = new Set(members.flatMap(({ appliedIndex }) => appliedIndex ?? [])).size === 1;
    const isBalanced = isDone(placement, levels) && isCurrent && counter.revision >= levels.revision;
    let state: Frame['state'] = clock.now() - busy.atMs < IDLE_MS ? 'balancing' : 'waiting';
    if (leaderId === null) state = 'no quorum';
    else if (placement.paused) state = 'paused';
    else if (isBalanced && !brokers.some(isDraining)) state = 'balanced';
    const troubles = [...listTroubles(group, members, brokers), ...problems];
    return {
      state,
      isBalanced,
      term,
      leaderId,
      brokers,
      brokersBefore: (brokersBefore ??= brokers),
      troubles,
      before,
      now: counter.leaders(),
      finished: [...counter.finished],
      minimum,
      levels,
      results: results(),
      ...(load && { load: { before: (loadBefore ??= load), now: load } }),
    };
  };
  return () =>
    take().catch((error: unknown) => {
      if (error instanceof EvenkeelError && error.retriable) return null;
      throw error;
    });
}

const isDraining = ({ lifecycle, copies }: BrokerItem): boolean => lifecycle === 'draining' && copies > 0;

function listTroubles(group: Group, members: readonly MemberRow[], brokers: readonly BrokerItem[]): string[] {
  const states = new Map<string, string>();
  for (const { id, role } of members) if (role === 'unreachable') states.set(id, role);
  for (const broker of brokers) {
    const { id, lifecycle } = broker;
    if (lifecycle === 'draining') states.set(id, isDraining(broker) ? 'draining' : 'drained');
    else if (lifecycle !== 'live') states.set(id, lifecycle);
  }
  for (const { name, running } of [...group.nodes, ...group.brokers])
    if (!running) states.set(name, 'has ended');
  return Array.from(states, ([id, state]) => `${id} ${state}`);
}

/**
 * Whether the cluster is balanced: the planner has nothing to do, and either it proves that no move is left
 * or the counts show it.
 */
function isDone({ level, leaderMovesLeft }: PlacementStatus, levels: Levels): boolean {
  const isEven = levels.maxLeaderSpreadPerResource <= 1 && levels.leaderSpreadTotal <= 1;
  return level === true && (leaderMovesLeft === 0 || isEven);
}
