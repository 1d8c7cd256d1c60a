import {
  malformedAim,
  stopsAfterLayout,
  verdictRefusal,
  withAim,
  withHome,
  withoutOptional,
  type Aim,
  type LayoutHeader,
} from '../../placement/model/index.ts';
import type { CommandOf } from '../command/index.ts';
import { inShardOrder, ShardMap, type AssignmentRow, type ClusterState } from '../state/index.ts';
import { done, refuse, type Outcome, type Sliced } from './outcome.ts';
import { resourceOf } from './resource.ts';
import { FINDS_PER_WRITE } from './row.ts';

/** Stages one part of a layout. The last part has the header, and makes all parts visible at once. */
export function* layoutPart(state: ClusterState, command: CommandOf<'layout'>): Sliced<Outcome> {
  const { part, aims, last, laterCancellations = 0 } = command;
  if (part === 0) state.dropLayoutParts();
  const expected = state.layoutParts.rows.size;
  if (part !== expected) return refuse('stale', `part ${part} of a layout came in place of part ${expected}`);
  state.layoutParts.put(part, { part, aims });
  if (last === null) return done({ part });
  const outcome = yield* commit(state, last.header, laterCancellations);
  if (outcome.ok) state.answerEvents(last.answers);
  // If a resource was renamed after the layout was made, its aims may have landed on another resource's
  // shards. So a new layout is requested.
  const isMisaimed = aims.length > 0 && state.events.some(({ cause }) => cause.event === 'resource_renamed');
  if (outcome.ok && isMisaimed) state.noteEvent({ event: 'aim_missed' });
  state.dropLayoutParts();
  return outcome;
}

function* commit(state: ClusterState, header: LayoutHeader, laterCancellations: number): Sliced<Outcome> {
  const { layout: current } = state;
  const { id, expiresAtMs } = header;
  if (id === current?.id) {
    if (expiresAtMs !== current.expiresAtMs) state.setLayout({ ...current, expiresAtMs });
    return done({ id });
  }
  const next = (current?.id ?? 0) + 1;
  if (id !== next) return refuse('stale', `layout ${id} came in place of layout ${next}`);
  const aimed = new ShardMap<true>();
  for (let part = 0; part < state.layoutParts.rows.size; part++) {
    for (const { shard, home, ...aim } of state.layoutParts.rows.get(part)?.aims ?? []) {
      const row = state.assignments.get(shard);
      if (
        row === undefined ||
        malformedAim(aim) !== null ||
        aim.replicas.some((one) => !state.brokers.has(one))
      ) {
        state.noteEvent({ event: 'aim_missed', shard });
      } else {
        aimed.set(shard, true);
        setAim(state, row, aim, withHome(row, home));
      }
      yield;
    }
  }
  for (const row of yield* aimedRows(state)) {
    if (!aimed.has(row.shard)) setAim(state, row, undefined);
    yield;
  }
  state.setLayout({ ...header, revision: state.appliedIndex });
  state.setStops(stopsAfterLayout(state.stops, header.because, laterCancellations), header.because);
  return done({ id });
}

/** Approves the current layout, which lets its optional moves start. */
export function approveLayout(state: ClusterState, { id }: CommandOf<'approveLayout'>): Outcome {
  const { layout } = state;
  const refusal = verdictRefusal(state, id);
  if (layout === null || refusal !== null) return refuse('refused', String(refusal));
  if (!layout.approved) state.setLayout({ ...layout, approved: true });
  return done({ id });
}

/** Gives up the optional moves that have not started. Drains, re-replication and moves in flight go on. */
export function* discardLayout(state: ClusterState, { id }: CommandOf<'discardLayout'>): Sliced<Outcome> {
  const { layout } = state;
  const refusal = verdictRefusal(state, id);
  if (layout === null || refusal !== null) return refuse('refused', String(refusal));
  let shards = 0;
  for (const row of yield* aimedRows(state)) {
    if (setAim(state, row, withoutOptional(row, state.brokers, resourceOf(state, row.shard) ?? {}).aim))
      shards++;
    yield;
  }
  if (shards === 0) {
    const advice = 'drains and restores cannot be discarded, but `evenkeel placement pause` stops them';
    return refuse('refused', `layout ${layout.id} has no optional move left; ${advice}`);
  }
  state.setLayout({ ...layout, discarded: true });
  return done({ id: layout.id, shards });
}

/** Asks for a new layout at once. */
export function rebalance(state: ClusterState): Outcome {
  const { layout } = state;
  if (layout === null || state.assignments.size === 0)
    return refuse('refused', 'no shard is placed yet, so there is nothing to balance');
  state.noteEvent({ event: 'rebalance' });
  // The layout is written again unchanged, because the leader starts a pass only when the state changes.
  state.setLayout(layout);
  return done({ id: layout.id + 1 });
}

function aimedRows(state: ClusterState): Sliced<AssignmentRow[]> {
  return inShardOrder(state.aimed.list(), FINDS_PER_WRITE);
}

/**
 * Sets a row's aim, and returns whether the row changed. The generation stays, since no report or step
 * depends on an aim.
 */
function setAim(state: ClusterState, row: AssignmentRow, aim: Aim | undefined, homed = row): boolean {
  const next = withAim(homed, aim);
  if (homed === row && JSON.stringify(next.aim) === JSON.stringify(row.aim)) return false;
  state.putAssignment(next);
  return true;
}
