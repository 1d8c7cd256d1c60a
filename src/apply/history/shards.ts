import { BY_HAND, failureOf, type Assignment, type LayoutHeader } from '../../../placement/model/index.ts';
import type { PlacementRow, RowResult } from '../../command/index.ts';
import type { Phrase } from '../../state/index.ts';
import { causesPhrase, type AppliedCommand, type Fact } from './fact.ts';

type Taken = Omit<PlacementRow, 'resourceRevision'>;

/** Yields the facts of the placement steps that were accepted. */
export function* stepsTaken({ command, value, changes, state }: AppliedCommand<'placement'>): Iterable<Fact> {
  const results = value as readonly RowResult[];
  const previous = new Map<string, Assignment | null>();
  for (const change of changes)
    if (change.kind === 'assignment') previous.set(change.assignment.shard, change.previous);
  for (const [i, row] of command.rows.entries())
    if (results[i]?.result === 'accepted')
      yield* stepFacts(row, previous.get(row.shard)?.move?.to, state.layout?.id);
}

/**
 * Yields the facts of one placement step. A fence has none, since the cut-over or abandonment after it is
 * recorded.
 *
 * @param boundFor The destination of the move that was in flight before the step.
 */
export function* stepFacts(row: Taken, boundFor: string | undefined, layout = 0): Iterable<Fact> {
  const { shard, step, from, to, drops } = row;
  if (step === 'wait' || step === 'fence') return;
  if (row.rule === BY_HAND && step !== 'abandon' && boundFor !== undefined)
    yield { event: 'move_cancelled', shard, brokers: [boundFor], detail: ['replaced', boundFor] };
  // Placing a new shard is recorded without brokers, so that an entry's new shards merge into one event for
  // each resource.
  if (step === 'place') yield { event: 'shards_placed', shard };
  else {
    const brokers = [...new Set([from, to, drops])].filter((id) => id !== null);
    yield { shard, brokers, detail: wayOf(row), ...describeDecision(row, layout) };
  }
}

function wayOf({ role, from, to, drops, copies }: Taken): Phrase {
  const addsCopy = copies && role === 'leader' && drops === null;
  return [addsCopy ? 'copyingMove' : 'move', role, from ?? '', to ?? '', drops ?? ''];
}

function describeDecision(
  { step, reason, rule, detail }: Taken,
  layout: number,
): Pick<Fact, 'event' | 'because'> {
  if (rule === BY_HAND) return { event: step === 'abandon' ? 'move_cancelled' : 'move_started' };
  if (step === 'cutOver' || step === 'seat') return { event: 'move_finished' };
  if (step === 'abandon') return { event: 'move_abandoned', because: ['given', detail] };
  if (step === 'promote') return { event: 'leader_promoted', because: ['given', detail] };
  return {
    event: step === 'drop' ? 'copy_dropped' : 'move_started',
    because: ['planned', reason, layout, detail],
  };
}

/** Records the copies that a leader reported in or out of sync. */
export function* syncChanges({ changes }: AppliedCommand<'report'>): Iterable<Fact> {
  for (const change of changes)
    if (change.kind === 'assignment' && change.previous !== null)
      yield* syncFacts(change.previous, change.assignment.inSync);
}

/**
 * Yields a fact for each copy that a report adds to or drops from the in-sync set. A move's destination is
 * left out, since its change is expected.
 */
export function* syncFacts(
  { shard, leader, replicas, inSync, move }: Assignment,
  reported: readonly string[],
): Iterable<Fact> {
  for (const id of replicas) {
    const isIn = reported.includes(id);
    if (id === move?.to || isIn === inSync.includes(id)) continue;
    yield { event: isIn ? 'in_sync' : 'out_of_sync', shard, brokers: [id], detail: ['reported', id, leader] };
  }
}

/** Records the copies that have left the in-sync set because their broker has reported them as failed. */
export function* failedCopiesLeft({
  command: { broker },
  changes,
}: AppliedCommand<'markCopies'>): Iterable<Fact> {
  for (const change of changes) {
    if (change.kind !== 'assignment') continue;
    const { assignment: row, previous } = change;
    if (row.inSync.includes(broker) || previous?.inSync.includes(broker) !== true) continue;
    const detail: Phrase = [
      'given',
      `the copy on ${broker} has failed: ${failureOf(row, broker)?.error ?? ''}`,
    ];
    yield { event: 'out_of_sync', shard: row.shard, brokers: [broker], detail };
  }
}

/** Records a new layout. */
export function layoutMade({ state: { layout, revision } }: AppliedCommand<'layout'>): Fact[] {
  return layout?.revision === revision ? [layoutFact(layout)] : [];
}

/** Returns the fact of a new layout, with the events that caused it. */
export function layoutFact({ id, leaderMoves, copies, because }: LayoutHeader): Fact {
  return {
    event: 'layout_made',
    brokers: [...new Set(because.flatMap(({ broker }) => broker ?? []))],
    detail: ['layoutSize', id, leaderMoves, copies],
    because: causesPhrase(because),
  };
}
