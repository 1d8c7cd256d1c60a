import type { Levels } from '../../../placement/index.ts';
import { AdminWatch } from '../../client/index.ts';
import { EvenkeelError } from '../../errors.ts';
import type { PlacementStatus } from '../../node/index.ts';
import { listShards } from '../shard.ts';
import type { Frame } from './frame.ts';
import { MoveCounter } from './moves.ts';
import type { Dev } from './start.ts';

/** A cluster that is not level is shown as waiting once nothing has moved for this time, ms. */
const IDLE_MS = 3_000;
/** Reads that need no quorum, so that the screen can say when there is none. */
const LOCAL = { consistency: 'local' } as const;

/**
 * Counts moves from now on.
 *
 * @returns a function that takes a frame, or null while no node replies.
 */
export async function follow(dev: Dev): Promise<() => Promise<Frame | null>> {
  const {
    client,
    group,
    environment: { clock },
  } = dev;
  const minimum = (await client.call('placement.plan')).minimumLeaderMoves;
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
  let busy = { revision: 0, atMs: 0 };

  const take = async (): Promise<Frame> => {
    const { revision, term, leaderId, members, placement } = await client.call('cluster.status', LOCAL);
    const levels = await client.call('placement.levels', LOCAL);
    const { items: brokers } = await client.call('broker.list', LOCAL);
    if (placement.movesInFlight > 0 || revision !== busy.revision) busy = { revision, atMs: clock.now() };
    // The leader judges by its own state, which may be ahead of the node that is read.
    const isCurrent = new Set(members.flatMap(({ appliedIndex }) => appliedIndex ?? [])).size === 1;
    const isLevel = isDone(placement, levels) && isCurrent && counter.revision >= levels.revision;
    let state: Frame['state'] = clock.now() - busy.atMs < IDLE_MS ? 'levelling' : 'waiting';
    if (leaderId === null) state = 'no quorum';
    else if (placement.paused) state = 'paused';
    else if (isLevel) state = 'level';
    const troubles = [
      ...[...group.nodes, ...group.brokers]
        .filter(({ running }) => !running)
        .map(({ name }) => `${name} has ended`),
      ...members.filter(({ role }) => role === 'unreachable').map(({ id }) => `${id} unreachable`),
      ...brokers
        .filter(({ lifecycle }) => lifecycle !== 'live')
        .map(({ id, lifecycle }) => `${id} ${lifecycle}`),
      ...problems,
    ];
    return {
      state,
      isLevel,
      term,
      leaderId,
      brokers,
      troubles,
      before,
      now: counter.leaders(),
      finished: [...counter.finished],
      minimum,
      levels,
    };
  };
  return () =>
    take().catch((error: unknown) => {
      if (error instanceof EvenkeelError && error.retriable) return null;
      throw error;
    });
}

/** The planner has nothing to do, and either it proves that no move is left or the counts show it. */
function isDone({ level, leaderMovesLeft }: PlacementStatus, levels: Levels): boolean {
  const isEven = levels.maxLeaderSpreadPerResource <= 1 && levels.leaderSpreadTotal <= 1;
  return level === true && (leaderMovesLeft === 0 || isEven);
}
