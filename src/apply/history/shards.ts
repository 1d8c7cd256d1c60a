import { BY_HAND } from '../../../placement/index.ts';
import type { PlacementRow, RowResult } from '../../command/index.ts';
import type { Change, Phrase } from '../../state/index.ts';
import { causesPhrase, type Applied, type Fact } from './fact.ts';

/** Records the steps that were accepted. A fence is left out: a cut-over or an abandonment follows it. */
export function* stepsTaken({ command, value, changes, state }: Applied<'placement'>): Iterable<Fact> {
  const results = value as readonly RowResult[];
  for (const [i, row] of command.rows.entries()) {
    const { shard, step, from, to, drops } = row;
    if (results[i]?.result !== 'accepted' || step === 'fence') continue;
    if (row.rule === BY_HAND && step !== 'abandon') yield* replacedMove(row, changes);
    // Without their brokers, the new shards of an entry become one event for each resource.
    if (step === 'place') yield { event: 'shards_placed', shard };
    else {
      const brokers = [...new Set([from, to, drops])].filter((id) => id !== null);
      yield { shard, brokers, detail: wayOf(row), ...decisionOf(row, state.layout?.id) };
    }
  }
}

function* replacedMove({ shard }: PlacementRow, changes: readonly Change[]): Iterable<Fact> {
  for (const change of changes) {
    if (change.kind !== 'assignment' || change.previous?.shard !== shard || !change.previous.move) continue;
    const { to } = change.previous.move;
    yield { event: 'move_cancelled', shard, brokers: [to], detail: ['replaced', to] };
  }
}

function wayOf({ role, from, to, drops, copies }: PlacementRow): Phrase {
  const addsCopy = copies && role === 'leader' && drops === null;
  return [addsCopy ? 'copyingMove' : 'move', role, from ?? '', to ?? '', drops ?? ''];
}

function decisionOf(
  { step, reason, rule, detail }: PlacementRow,
  layout = 0,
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

/** Records the copies that a leader reported in or out of sync. The destination of a move is expected to change. */
export function* syncChanges({ changes }: Applied<'report'>): Iterable<Fact> {
  for (const change of changes) {
    if (change.kind !== 'assignment') continue;
    const { shard, leader, replicas, inSync, move } = change.assignment;
    for (const id of replicas) {
      const isIn = inSync.includes(id);
      if (id === move?.to || isIn === change.previous?.inSync.includes(id)) continue;
      const detail = ['reported', id, leader] as const;
      yield { event: isIn ? 'in_sync' : 'out_of_sync', shard, brokers: [id], detail };
    }
  }
}

/** Records a new layout with the events that it answers. */
export function layoutMade({ state: { layout, revision } }: Applied<'layout'>): Fact[] {
  if (layout?.revision !== revision) return [];
  return [
    {
      event: 'layout_made',
      brokers: [...new Set(layout.because.flatMap(({ broker }) => broker ?? []))],
      detail: ['layoutSize', layout.id, layout.leaderMoves, layout.copies],
      because: causesPhrase(layout.because),
    },
  ];
}
