import { describe, expect, it } from 'vitest';
import { REPLICA_LAG_MS } from '../../../../src/client/replica/in-sync.ts';
import {
  actions,
  answer,
  attach,
  FOLLOWERS,
  keyOf,
  LEADER,
  report,
  showRow,
  start,
  take,
  withEvent,
  violation,
  type Follower,
  type World,
} from '../../broker/in-sync-model.ts';

/** The search follows every path of up to this many steps from a start. */
const DEPTH = 9;
/** From each world within this many steps of a start, the test lets everything come to rest. */
const REST_DEPTH = 6;
const REST_ROUNDS = 6;

interface Node {
  readonly world: World;
  readonly before: Node | null;
  readonly name: string;
}

function pathTo(node: Node | null): string[] {
  return node === null || node.before === null ? [] : [...pathTo(node.before), node.name];
}

/** Returns every world within `depth` steps of a start once, nearest first. */
function* reachable(from: World, depth: number): Generator<{ node: Node; steps: number }> {
  const seen = new Set([keyOf(from)]);
  let level: Node[] = [{ world: from, before: null, name: '' }];
  for (let steps = 0; level.length > 0; steps++) {
    const next: Node[] = [];
    for (const node of level) {
      yield { node, steps };
      if (steps === depth) continue;
      for (const { name, next: world } of actions(node.world)) {
        const key = keyOf(world);
        if (seen.has(key)) continue;
        seen.add(key);
        next.push({ world, before: node, name });
      }
    }
    level = next;
  }
}

/** Runs on without new faults, with only the given copies alive. Reports under way are lost or taken. */
function rest(world: World, alive: readonly Follower[], isLost: boolean): World {
  let w = world;
  for (const id of FOLLOWERS)
    if (!alive.includes(id)) w = withEvent(w, { type: 'detached', copy: id, nowMs: w.nowMs });
  if (isLost) {
    for (const one of w.reports) if (one.accepted === null) w = answer(w, one, false);
    w = { ...w, reports: w.reports.filter(({ accepted }) => accepted !== null) };
  }
  for (let round = 0; round < REST_ROUNDS; round++) {
    w = report(w) ?? w;
    while (w.reports.some(({ accepted }) => accepted === null)) {
      w = take(
        w,
        w.reports.findIndex(({ accepted }) => accepted === null),
      );
    }
    for (const one of w.reports) w = answer(w, one, one.accepted === true);
    w = showRow({ ...w, reports: [] });
    for (const id of alive) {
      w = attach({ ...w, ends: { ...w.ends, [id]: w.leader.end } }, id);
    }
    w = { ...w, nowMs: w.nowMs + REPLICA_LAG_MS + 1 };
  }
  return w;
}

describe.each([{ inSync: [LEADER] }, { inSync: [LEADER, 'x'] }, { inSync: [LEADER, 'x', 'y'] }])(
  'in every order of reports, results, losses, epochs and copies from $inSync',
  ({ inSync }) => {
    it('the leader acknowledges nothing that an in-sync copy lacks, now or after a report still under way', () => {
      let count = 0;
      for (const { node } of reachable(start(inSync), DEPTH)) {
        count++;
        const wrong = violation(node.world);
        if (wrong !== null) expect.fail(`${wrong}: ${pathTo(node).join(', ')}`);
      }
      expect(count).toBeGreaterThan(9_000);
    });

    it('the leader acknowledges everything once the live copies have it, even after lost reports', () => {
      for (const { node } of reachable(start(inSync), REST_DEPTH)) {
        for (const alive of [[], ['x'], ['y'], ['x', 'y']] as const) {
          for (const isLost of [true, false]) {
            const { leader } = rest(node.world, alive, isLost);
            if (leader.acknowledged === leader.end && leader.perhapsAdded.length === 0) continue;
            const path = pathTo(node).join(', ');
            expect.fail(`blocked with ${alive.join(' and ') || 'no copy'} alive (lost: ${isLost}): ${path}`);
          }
        }
      }
    });
  },
);
