import {
  BY_HAND,
  hasFeature,
  hasOwnPace,
  refusalOf,
  stepEvent,
  tooManyStops,
  withAim,
  WITHOUT_LAYOUT,
  writeStep,
  type Assignment,
} from '../../placement/model/index.ts';
import {
  MAX_DETAIL_CHARS,
  MAX_PLACED_STATE_BYTES,
  notAShard,
  parseShard,
  type PlacementRow,
  type RowResult,
  type CommandOf,
} from '../command/index.ts';
import type { AssignmentRow, ClusterState, Decision, Served } from '../state/index.ts';
import { cut, done, refuse, type Outcome, type Sliced } from './outcome.ts';
import { resourceOf } from './resource.ts';
import { keepsDrained, notingLapses, servedBefore } from './row.ts';
import { stopsAfterCancelling } from './settings.ts';

/** The steps that continue a move. They keep the decision that started the move. */
const LATER_STEPS: readonly PlacementRow['step'][] = ['fence', 'cutOver', 'seat', 'drop', 'abandon'];

/** Writes the planned rows in order. Each is written unchanged or refused, and has its own result. */
export function* placement(state: ClusterState, command: CommandOf<'placement'>): Sliced<Outcome> {
  const { cancels } = command;
  const stops = cancels === undefined ? null : stopsAfterCancelling(state, { scope: 'shard', name: cancels });
  const tooMany = stops && tooManyStops(stops);
  if (tooMany !== null) return refuse('limit_exceeded', tooMany);
  const results: RowResult[] = [];
  let decision: Decision | undefined;
  for (const row of command.rows) {
    decision = decisionOf(state, row, decision);
    const written = writeRow(state, row, decision);
    if (written.result !== 'accepted' && row.rule !== BY_HAND) state.noteEvent({ event: 'row_refused' });
    results.push(written);
    yield;
  }
  if (stops !== null && results[0]?.result === 'accepted') state.setStops(stops);
  return done(results);
}

function writeRow(state: ClusterState, row: PlacementRow, decision: Decision | undefined): RowResult {
  const { shard } = row;
  if (parseShard(shard) === null) return { shard, result: 'invalid_argument', detail: notAShard(shard) };
  const resource = resourceOf(state, shard);
  if (resource === undefined)
    return { shard, result: 'not_found', detail: `no resource has a shard ${shard}` };
  if (resource.createdRevision !== row.resourceRevision) {
    const detail = `${shard}: its resource was created at ${resource.createdRevision}, the row was decided for ${row.resourceRevision}`;
    return { shard, result: 'stale', detail };
  }
  const current = state.assignments.get(shard);
  const refusal = refusalOf(current, row, {
    broker: (id) => state.brokers.get(id),
    copies: (id) => state.copies.get(id) ?? 0,
    slots: hasOwnPace(resource, state) ? null : state.slots,
    policy: state.policy,
    durable: resource.durable,
    stagedIncarnation: current?.stagedIncarnation ?? null,
  });
  if (refusal !== null) return { shard, result: refusal.code, detail: refusal.detail };
  if (current === undefined && state.bytes > MAX_PLACED_STATE_BYTES) {
    const detail = `the state has ${state.bytes} bytes, too many to place another shard: delete resources first`;
    return { shard, result: 'limit_exceeded', detail };
  }
  const byHand = row.rule === BY_HAND;
  const stepped = writeStep(current, row, state);
  const written = current === undefined ? stepped : notingLapses(state, stepped, current);
  const next = byHand ? withAim(written, undefined) : written;
  state.noteEvent(stepEvent(current, next, row.step, byHand, state.brokers.get(next.leader)));
  // No layout knows of this leader. Before the feature, a layout could make promotions of its own.
  const isPromoted = row.step === 'promote' && hasFeature(state, 'layoutAfterPromotion');
  if (isPromoted || row.rule === WITHOUT_LAYOUT) state.noteEvent({ event: 'leader_needed', shard });
  const stored = {
    drained: current !== undefined && current.drained && keepsDrained(current, next),
    stagedIncarnation: stagedIncarnation(state, current, next),
    served: servedAfter(current, next),
    decision: decision ?? current?.decision ?? null,
  };
  const isAfterAbandonment = current === undefined && resource.abandoned === true;
  const resumed = isAfterAbandonment ? { epoch: next.epoch, lastEpoch: 0, end: 0 } : current?.resumed;
  // `Object.assign` is used because V8 is several times slower at spreading a row and adding to it.
  state.putAssignment(Object.assign({}, next, stored, resumed && { resumed }));
  return { shard, result: 'accepted', detail: '' };
}

function stagedIncarnation(
  state: ClusterState,
  current: AssignmentRow | undefined,
  next: Assignment,
): number | null {
  if (next.move === null) return null;
  if (current?.move?.to === next.move.to) return current.stagedIncarnation;
  return state.brokers.get(next.move.to)?.incarnation ?? null;
}

function servedAfter(current: AssignmentRow | undefined, next: Assignment): Served {
  if (current === undefined) return 'never';
  return next.leader === current.leader ? current.served : servedBefore(current);
}

/**
 * Returns the decision to store with a row, unless the step continues a move. Equal decisions of consecutive rows, as for new shards, share one
 * object.
 */
function decisionOf(
  state: ClusterState,
  row: PlacementRow,
  before: Decision | undefined,
): Decision | undefined {
  const { step, reason, rule } = row;
  if (step === 'wait' || LATER_STEPS.includes(step)) return undefined;
  const detail = cut(row.detail, MAX_DETAIL_CHARS);
  if (before?.step === step && before.reason === reason && before.rule === rule && before.detail === detail)
    return before;
  return { step, reason, rule, detail, revision: state.appliedIndex };
}
