import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { planFile } from '../../../../placement/index.ts';
import { isOptional, isServing } from '../../../../placement/model/index.ts';
import { operatorCancel, operatorMove } from '../../../../placement/walk/index.ts';
import { readClusterFile } from '../../../../src/cluster-file/index.ts';
import { toPlacementRow } from '../../../../src/control/placement-rows.ts';
import { takeSnapshot } from '../../../../src/control/planner/input.ts';
import { SCALE, scaled } from '../../../support/scale.ts';
import { dice, randomCluster } from '../../../placement/support/random-cluster.ts';
import { NO_REPORTS } from '../../../placement/support/rows.ts';
import { SEED } from '../../../placement/support/seed.ts';
import { Live } from './live.ts';

const CLUSTERS = scaled(40);
const SHAPE = { brokers: 6, resources: 2, shards: 6, zones: true, caps: true, ephemeral: true, skewed: true };

/** Does one random thing to the cluster, which may refuse it. */
function disturb(live: Live, roll: (sides: number) => number): void {
  const { h } = live;
  const any = <T>(list: readonly T[]): T => list[roll(list.length)]!;
  const { id, incarnation, zone, maxShards, drain } = any([...h.state.brokers.values()]);
  const { kind, name } = any([...h.state.resources.values()]);
  const { shard, leader, replicas, move } = any(h.state.assignments.list());
  const serving = replicas.filter((one) => isServing(h.broker(one)));
  const byHand = (): void => {
    const snapshot = takeSnapshot(h.state, h.timeMs);
    const answer =
      move === null
        ? operatorMove(snapshot, NO_REPORTS, { shard, role: 'leader', from: null, to: id })
        : operatorCancel(snapshot, NO_REPORTS, shard);
    if ('step' in answer) h.ok({ type: 'placement', rows: [toPlacementRow(answer.step, h.state)!] });
  };
  any<() => unknown>([
    () => h.register(id, { zone, maxShards }),
    () => h.register(`new${roll(2)}`, { zone }),
    () => h.do({ type: 'setDrain', broker: id, drain: !drain }),
    () => h.do({ type: 'setLifecycle', broker: id, incarnation, lifecycle: 'down', silentSinceMs: h.timeMs }),
    () => h.do({ type: 'alterResource', kind, name, expectedRevision: null, replicationFactor: 1 + roll(3) }),
    () =>
      serving.includes(leader) &&
      h.report(leader, [{ shard, inSync: serving.filter((one) => one === leader || roll(2) === 0) }]),
    () => (h.timeMs += any([10_000, 130_000, 300_000])),
    () => live.changeLeader(),
    byHand,
  ])();
}

it(
  `events in the middle of passes and walks leave nothing undone (${CLUSTERS} clusters, seed ${SEED})`,
  { timeout: 120_000 * Math.max(1, SCALE) },
  async () => {
    const property = fc.property(randomCluster(SHAPE), fc.nat(), async (file, seed) => {
      fc.pre(file.assignments.length > 0);
      const [live, roll] = [new Live(file), dice(seed)];
      for (let passes = 3 + roll(20); passes > 0; passes--) {
        const entries = await live.decide();
        if (roll(3) === 0) disturb(live, roll);
        for (const entry of entries) live.h.ok(entry);
        if (roll(3) === 0) disturb(live, roll);
        if (roll(2) === 0) live.actAsBrokers();
        expect(() => readClusterFile(live.export())).not.toThrow();
      }
      live.actAsBrokers();
      for (let hours = 0; hours < 3; hours++) {
        await live.walk();
        live.h.timeMs += 3_600_000;
      }
      const { moves: all, pending, unplaceable } = await live.plan();
      const moves = all.filter(({ shard }) => !unplaceable.some((row) => row.shard === shard));
      expect([moves.filter(({ state }) => state !== 'no_room' && state !== 'earlier_move'), pending]).toEqual(
        [[], null],
      );
      // A layout balances around a move by hand, which a later one may undo.
      const fresh = planFile(readClusterFile(live.export(), 'export', { fresh: true }));
      const isPinned = live.h.state.layout?.minimumLeaderMoves === null;
      if (all.length === 0)
        expect(fresh.moves.filter(({ reason }) => !isPinned || !isOptional(reason))).toEqual([]);
    });
    await fc.assert(property, { seed: SEED, numRuns: CLUSTERS, endOnFailure: true });
  },
);
