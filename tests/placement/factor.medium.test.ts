import { describe, expect, it } from 'vitest';
import { simulate, type Phase } from '../../placement/index.ts';
import { plan } from '../../placement/plan/index.ts';
import type { ZonePolicy, ClusterFile } from '../../placement/model/index.ts';
import { assignment, broker, brokers, clusterOf, NO_REPORTS, resource, snapshot } from './support/rows.ts';
import { copiesOf } from './support/trials.ts';

/** Returns the phase after the replication factor of `stream:x` has changed. */
function setFactor(file: ClusterFile, replicationFactor: number): Phase {
  const action = { type: 'setResource', resource: 'stream:x', patch: { replicationFactor } } as const;
  const events = [{ action, afterMs: null, source: action }];
  const { phases } = simulate(file, { events, maxPasses: 2_000 });
  const phase = phases[1];
  if (phase?.settled !== true) throw new Error('not converged');
  return phase;
}

function racks(letters: string, zonePolicy: ZonePolicy): ClusterFile {
  return clusterOf({
    brokers: letters.split('').map((zone, i) => broker(`b${i}`, { zone })),
    resources: [resource('x', 60, { replicationFactor: 2 })],
    policy: { zonePolicy, maxConcurrentMoves: 4 },
  });
}

describe('raising a replication factor', () => {
  // A planner that sends every new copy to the missing zone fills the only broker of that zone with all
  // shards.
  const level: ZonePolicy[] = ['broker', 'majority'];
  it.each(level)('under %s spreads the new copies evenly, and moves none afterwards', (policy) => {
    const phase = setFactor(racks('AAAAAAAAAABBBBBBBBBBC', policy), 4);
    expect(phase.levels.maxCopySpreadPerResource).toBeLessThanOrEqual(1);
    expect(phase.moves.filter(({ reason }) => reason !== 'restore')).toEqual([]);
  });

  it('under zone still uses every zone', () => {
    const phase = setFactor(racks('AABBC', 'zone'), 4);
    expect(phase.levels.minZonesPerShard).toBe(3);
    expect(phase.unspread).toEqual([]);
  });
});

describe('lowering a replication factor', () => {
  // `y` stays uneven. A planner that balances it before the last copy of `x` is dropped must balance the
  // totals again.
  it('by more than one drops all surplus copies at once, and none that balancing would make again', () => {
    const ids = ['b1', 'b2', 'b3'];
    const file = clusterOf({
      brokers: brokers(...ids),
      resources: [resource('x', 6, { replicationFactor: 3 }), resource('y', 6, { replicationFactor: 2 })],
      assignments: [
        ...Array.from({ length: 6 }, (_, i) =>
          assignment(`stream:x/${i}`, [...ids.slice(i % 3), ...ids.slice(0, i % 3)]),
        ),
        ...Array.from({ length: 6 }, (_, i) => {
          const leader = ids[i % 3] ?? '';
          return assignment(`stream:y/${i}`, [leader, leader === 'b1' ? 'b2' : 'b1']);
        }),
      ],
      policy: { paused: true },
    });
    const paused = setFactor(file, 1).cluster;
    const { phases } = simulate(
      { ...paused, policy: { ...paused.policy, paused: false } },
      { events: [], maxPasses: 200 },
    );
    const steps = phases[0]?.steps ?? [];
    const lastDrop = Math.max(...steps.filter(({ step }) => step === 'drop').map(({ pass }) => pass));

    expect(lastDrop).toBe(2);
    expect(copiesOf(paused, phases[0]!).inVain).toBe(0);
  });
});

describe('a copy too many', () => {
  it.each(['b2', 'b3'])('is the one on a draining broker, even if another is out of sync: %s', (id) => {
    const others = ['b1', 'b2', 'b3'].filter((each) => each !== id);
    const { steps } = plan(
      snapshot({
        brokers: [...brokers(...others), broker(id, { lifecycle: 'draining', drain: true })],
        resources: [resource('x', 1, { replicationFactor: 2 })],
        assignments: [assignment('stream:x/0', ['b1', 'b2', 'b3'], { inSync: ['b1', id] })],
      }),
      NO_REPORTS,
    );
    expect(steps).toMatchObject([{ step: 'drop', drops: id }]);
  });

  it('that a failed move has left is removed once nothing moves', () => {
    const { steps } = plan(
      snapshot({
        brokers: brokers('b1', 'b2'),
        resources: [resource('x', 1)],
        assignments: [assignment('stream:x/0', ['b1', 'b2'], { failedMoves: 1 })],
      }),
      NO_REPORTS,
    );
    expect(steps).toMatchObject([{ step: 'drop', drops: 'b2' }]);
  });
});
