import { compareShards, isCancelled } from '../../placement/model/index.ts';
import type { PlacementRow, RowResult } from '../command/index.ts';
import type { CancelAllAnswer, CancelAllParams } from '../node/index.ts';
import type { StateView } from '../state/index.ts';
import type { LeaderTerm } from './leader-term.ts';
import { RowBatcher, toPlacementRow } from './placement-rows.ts';

/**
 * The most rounds of cancelling. A cancellation is refused if its move has just advanced, but a move has
 * fewer steps than this.
 */
const MOST_ROUNDS = 5;

/**
 * Cancels the moves of a scope. The moves that have not started are cancelled first, so that none of them
 * takes a slot that a move in flight frees.
 */
export async function cancelAll(
  leaderTerm: LeaderTerm,
  state: StateView,
  { request, by, ...scope }: CancelAllParams,
): Promise<CancelAllAnswer> {
  const before = state.revision;
  const { revision } = await leaderTerm.propose({ type: 'cancelMoves', ...scope }, request ?? undefined, by);
  // If this is a retry of a request whose cancellation has ended since, cancel nothing more.
  if (revision <= before && !isCancelled(state.stops, scope)) return { revision, cancelled: [], refused: [] };
  const cancelled: string[] = [];
  for (let round = 1; ; round++) {
    const { steps, refused } = await leaderTerm.passes.ask('cancelAll', scope);
    const rows = steps.flatMap((step) => toPlacementRow(step, state) ?? []);
    const results = await write(leaderTerm, rows, by);
    const failed = results.filter(({ result }) => result !== 'accepted');
    for (const { shard, result } of results) if (result === 'accepted') cancelled.push(shard);
    if (failed.length > 0 && round < MOST_ROUNDS) continue;
    return {
      revision: state.revision,
      cancelled: cancelled.sort(compareShards),
      refused: [...refused, ...failed].map(({ shard, detail }) => ({ shard, detail })),
    };
  }
}

async function write(
  leaderTerm: LeaderTerm,
  all: readonly PlacementRow[],
  by: string | undefined,
): Promise<RowResult[]> {
  const batcher = new RowBatcher<PlacementRow>(Buffer.byteLength(by ?? ''));
  const results: RowResult[] = [];
  for (const rows of [...all.map((row) => batcher.add(row)), batcher.flush()]) {
    if (rows === null) continue;
    const { value } = await leaderTerm.propose({ type: 'placement', rows }, undefined, by);
    results.push(...(value as readonly RowResult[]));
  }
  return results;
}
