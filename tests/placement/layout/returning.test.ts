import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { simulate } from '../../../placement/index.ts';
import { plan } from '../../../placement/plan/index.ts';
import { SCALE, scaled } from '../../support/scale.ts';
import { assignment, broker, brokers, clusterOf, NO_REPORTS, resource, snapshot } from '../support/rows.ts';
import { SEED } from '../support/seed.ts';

const TIMEOUT_MS = 60_000 * Math.max(1, SCALE);

describe('a broker that returns with its data', () => {
  const title = 'gets its share of leaderships without copying, as soon as its copies are in sync';
  const clusters = scaled(150);
  it(`${title} (${clusters} clusters, seed ${SEED})`, { timeout: TIMEOUT_MS }, async () => {
    const layout = fc.record({
      count: fc.integer({ min: 2, max: 7 }),
      resources: fc.array(
        fc.record({
          shards: fc.integer({ min: 1, max: 30 }),
          replicationFactor: fc.integer({ min: 2, max: 4 }),
        }),
        { minLength: 1, maxLength: 4 },
      ),
      slots: fc.integer({ min: 1, max: 3 }),
      awayMs: fc.integer({ min: 1, max: 250_000 }),
    });
    await fc.assert(
      fc.property(layout, ({ count, resources, slots, awayMs }) => {
        const ids = Array.from({ length: count }, (_, i) => `b${i}`);
        const file = clusterOf({
          brokers: brokers(...ids),
          resources: resources.map(({ shards, replicationFactor }, i) =>
            resource(`r${i}`, shards, { replicationFactor: Math.min(replicationFactor, count) }),
          ),
          policy: { maxConcurrentMoves: slots, maxConcurrentHandovers: slots, dampForMs: 0 },
        });
        const events = [
          { action: { type: 'down', broker: 'b0' }, afterMs: null, source: 'down' },
          { action: { type: 'up', broker: 'b0' }, afterMs: awayMs, source: 'up' },
        ] as const;
        const { settled, phases } = simulate(file, { events, maxPasses: 5_000 });
        expect(settled).toBe(true);
        const back = phases.at(-1);
        // Its copies are in sync in the second pass. No leadership may be copied to it before that.
        const early = back?.steps.filter(
          ({ pass, role, to, copies }) => pass < 2 && role === 'leader' && to === 'b0' && copies,
        );
        expect(early).toEqual([]);
        // With several small resources, a copy can balance the cluster in fewer moves than returning the old
        // leaderships.
        if (resources.length === 1) {
          expect(back?.moves.filter(({ role, copied }) => role === 'leader' && copied)).toEqual([]);
        }
        expect(phases.at(-1)?.levels.maxLeaderSpreadPerResource).toBeLessThanOrEqual(1);
      }),
      {
        seed: SEED,
        numRuns: clusters,
        // Four brokers lead one shard too many, and three of them can hand it over. The fourth must not be
        // the one to give.
        examples: [[{ count: 5, resources: [{ shards: 8, replicationFactor: 2 }], slots: 1, awayMs: 1 }]],
      },
    );
  });

  it('delays other moves for at most moveStallMs', () => {
    const shards = Array.from({ length: 4 }, (_, i) => `stream:r/${i}`);
    const now = (registeredAtMs: number) =>
      snapshot({
        nowMs: 100_000,
        policy: { moveStallMs: 1_000 },
        brokers: [broker('b1'), broker('b2'), broker('b3', { registeredAtMs })],
        resources: [resource('r', 4, { replicationFactor: 2 })],
        assignments: shards.map((shard, i) =>
          i < 2 ? assignment(shard, ['b1', 'b3'], { inSync: ['b1'] }) : assignment(shard, ['b1', 'b2']),
        ),
      });
    const toB3 = (registeredAtMs: number) =>
      plan(now(registeredAtMs), NO_REPORTS).steps.filter(({ to, copies }) => to === 'b3' && copies);
    expect(toB3(99_001)).toEqual([]);
    expect(plan(now(99_001), NO_REPORTS).nextDeadlineMs).toBe(100_001);
    expect(toB3(99_000)).not.toEqual([]);
  });
});
