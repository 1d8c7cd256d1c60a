import { expect, it } from 'vitest';
import {
  simulate,
  type Broker,
  type ClusterFile,
  type Phase,
  type WhatIfEvent,
} from '../../placement/index.ts';
import { scaled } from '../support/scale.ts';
import { tightCluster } from './support/random-cluster.ts';
import { randomEvents } from './support/random-events.ts';
import { broker, clusterOf, resource } from './support/rows.ts';
import { SEED } from './support/seed.ts';
import { MAX_PASSES } from './support/trials.ts';

const join = (row: Broker): WhatIfEvent => ({
  action: { type: 'join', broker: row },
  afterMs: null,
  source: null,
});

/** The shards whose leadership went to a broker that had handed it over in the same phase. */
function movedBack({ steps }: Phase): string[] {
  const handOvers = steps.filter(({ step }) => step === 'cutOver');
  return handOvers
    .filter(({ shard, to }, i) => handOvers.slice(0, i).some((one) => one.shard === shard && one.from === to))
    .map(({ shard }) => shard);
}

it('a join that lets new shards fit one after the other moves no leadership back', () => {
  const streams = [
    [13, 1],
    [2, 2],
    [9, 1],
    [7, 2],
    [5, 3],
  ] as const;
  const file: ClusterFile = clusterOf({
    brokers: [null, 2, 4, 3].map((maxShards, b) => broker(`b${b}`, { zone: 'x', maxShards })),
    resources: streams.map(([shards, replicationFactor], r) =>
      resource(`r${r}`, shards, { replicationFactor }),
    ),
  });
  const events = [join(broker('n', { zone: 'y' }))];
  const phase = simulate(file, { events, maxPasses: MAX_PASSES }).phases[1]!;
  expect(phase.layouts.length).toBeGreaterThan(1);
  expect(phase.unplaceable).toEqual([]);
  expect(movedBack(phase)).toEqual([]);
});

it(
  `under tight caps no leadership moves back for one event (${scaled(100)} clusters, seed ${SEED})`,
  { timeout: 0 },
  () => {
    let severalLayouts = 0;
    for (let seed = SEED; seed < SEED + scaled(100); seed++) {
      const drawn = tightCluster(seed);
      // The loss of a broker is an event of its own, so it comes at once.
      const file = { ...drawn, policy: { ...drawn.policy, restoreAfterMs: 0 } };
      const joining = broker('j', { zone: `z${seed % 3}`, maxShards: seed % 2 === 0 ? 20 : null });
      const events = [join(joining), ...randomEvents(file, { seed, most: 2, caps: true })];
      const { settled, phases } = simulate(file, { events, maxPasses: MAX_PASSES });
      expect(settled, `seed ${seed}`).toBe(true);
      expect(phases.flatMap(movedBack), `seed ${seed}`).toEqual([]);
      severalLayouts += phases.filter(({ layouts }) => layouts.length > 1).length;
    }
    expect(severalLayouts).toBeGreaterThan(0);
  },
);
