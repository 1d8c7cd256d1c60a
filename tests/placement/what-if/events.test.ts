import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  clusterFile,
  DEFAULT_POLICY,
  type Broker,
  type ClusterFile,
  type Resource,
} from '../../../placement/model/index.ts';
import { type WhatIfAction, simulate, type WhatIfEvent } from '../../../placement/what-if/index.ts';
import { SCALE, scaled } from '../../support/scale.ts';
import { broker } from '../../support/rows.ts';
import { SEED } from '../support/seed.ts';

const TIMEOUT_MS = 60_000 * Math.max(1, SCALE);
const IDS = ['b1', 'b2', 'b3', 'b4', 'b5'] as const;

const zonePolicy = fc.constantFrom('broker' as const, 'zone' as const, 'majority' as const);

const drawnBroker = (id: string): fc.Arbitrary<Broker> =>
  fc
    .record({
      zone: fc.constantFrom(null, 'x', 'y', 'z'),
      maxShards: fc.oneof({ weight: 4, arbitrary: fc.constant(null) }, fc.integer({ min: 3, max: 12 })),
      weight: fc.oneof({ weight: 3, arbitrary: fc.constant(1) }, fc.integer({ min: 1, max: 3 })),
    })
    .map((settings) => broker(id, settings));

const resource = (name: string): fc.Arbitrary<Resource> =>
  fc.record({
    kind: fc.constantFrom('stream' as const, 'cache' as const),
    name: fc.constant(name),
    shards: fc.integer({ min: 1, max: 7 }),
    replicationFactor: fc.integer({ min: 1, max: 3 }),
    durable: fc.oneof({ weight: 3, arbitrary: fc.constant(true) }, fc.constant(false)),
    zonePolicy: fc.constant(null),
    labels: fc.constant({}),
  });

const start: fc.Arbitrary<ClusterFile> = fc
  .record({
    brokers: fc.tuple(...IDS.slice(0, 4).map(drawnBroker)),
    resources: fc.tuple(resource('r'), resource('q')),
    maxConcurrentMoves: fc.integer({ min: 1, max: 3 }),
    zonePolicy,
  })
  .map(({ brokers, resources, ...policy }) =>
    clusterFile({ brokers, resources, assignments: [], policy: { ...DEFAULT_POLICY, ...policy } }),
  );

const id = fc.constantFrom(...IDS);

/** Any event. When events are put together, `down` and `up` of one broker alternate. */
const action: fc.Arbitrary<WhatIfAction> = fc.oneof(
  fc.record({ type: fc.constant('down' as const), broker: id }),
  fc.record({ type: fc.constant('down' as const), broker: id }),
  fc.record({ type: fc.constantFrom('drain' as const, 'undrain' as const), broker: id }),
  drawnBroker('b5').map((joining): WhatIfAction => ({ type: 'join', broker: joining })),
  resource('new').map((created): WhatIfAction => ({ type: 'create', resource: created })),
  fc.record({
    type: fc.constant('setBroker' as const),
    id,
    patch: fc.oneof(
      fc.record({ weight: fc.integer({ min: 1, max: 3 }) }),
      fc.record({ maxShards: fc.option(fc.integer({ min: 2, max: 15 })) }),
    ),
  }),
  zonePolicy.map((policy): WhatIfAction => ({ type: 'setPolicy', patch: { zonePolicy: policy } })),
);

const events = fc
  .array(fc.record({ action, afterMs: fc.option(fc.nat(400_000), { freq: 3 }) }), { maxLength: 7 })
  .map((drawn): WhatIfEvent[] => {
    const there = new Set<string>(IDS.slice(0, 4));
    const down = new Set<string>();
    const created = new Set<string>();
    const possible: WhatIfEvent[] = [];
    for (const { action: wanted, afterMs } of drawn) {
      let chosen = wanted;
      if (wanted.type === 'join') {
        if (there.has(wanted.broker.id)) continue;
        there.add(wanted.broker.id);
      } else if (wanted.type === 'create') {
        if (created.size > 0) continue;
        created.add(wanted.resource.name);
      } else if (wanted.type === 'down') {
        if (!there.has(wanted.broker)) continue;
        if (down.delete(wanted.broker)) chosen = { type: 'up', broker: wanted.broker };
        else down.add(wanted.broker);
      } else if ('broker' in wanted && typeof wanted.broker === 'string' && !there.has(wanted.broker))
        continue;
      else if (wanted.type === 'setBroker' && !there.has(wanted.id)) continue;
      possible.push({ action: chosen, afterMs, source: chosen });
    }
    return possible;
  });

describe('any sequence of events', () => {
  const title =
    'yields only steps that a cluster accepts, converges after each event, and ignores the order of rows';
  const clusters = scaled(60);
  it(`${title} (${clusters} clusters, seed ${SEED})`, { timeout: TIMEOUT_MS }, async () => {
    await fc.assert(
      fc.property(start, events, (file, happening) => {
        const options = { events: happening, maxPasses: 2_000 };
        const result = simulate(file, options);
        expect(result.settled).toBe(true);
        for (const [i, { cluster }] of result.phases.entries()) {
          const before = new Map(result.phases[i - 1]?.cluster.assignments.map((row) => [row.shard, row]));
          for (const row of cluster.assignments) {
            expect(row.generation).toBeGreaterThanOrEqual(before.get(row.shard)?.generation ?? 1);
            expect(new Set(row.replicas).size).toBe(row.replicas.length);
          }
        }
        const last = result.phases.at(-1)?.cluster;
        if (last === undefined) throw new Error('no phase');
        for (const { move } of last.assignments) expect(move).toBeNull();
        const reversed = {
          ...file,
          brokers: [...file.brokers].reverse(),
          resources: [...file.resources].reverse(),
        };
        expect(simulate(reversed, options)).toEqual(result);
      }),
      { seed: SEED, numRuns: clusters },
    );
  });
});
