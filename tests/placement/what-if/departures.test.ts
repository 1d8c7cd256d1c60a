import { describe, expect, it } from 'vitest';
import { simulate, type Phase } from '../../../placement/index.ts';
import { parseClusterFile, parseEvents } from '../../../src/cluster-file/index.ts';

const IDS = ['b1', 'b2', 'b3', 'b4'];

/** Returns one phase for each event. */
function run(events: readonly object[], stream: object = {}, more: object = {}): Phase[] {
  const resources = [{ name: 's', shards: 12, replicationFactor: 3, ...stream }];
  const file = parseClusterFile(
    JSON.stringify({ version: 1, brokers: IDS.map((id) => ({ id })), resources, ...more }),
  );
  const { phases } = simulate(file, {
    events: parseEvents(JSON.stringify(events), 'events'),
    maxPasses: 500,
  });
  for (const { cluster } of phases) expect(parseClusterFile(JSON.stringify(cluster))).toEqual(cluster);
  return phases.slice(1);
}

const led = (phase: Phase | undefined): number[] =>
  IDS.map((id) => phase!.cluster.assignments.filter(({ leader }) => leader === id).length);
const copies = (phases: readonly Phase[]): number =>
  phases.flatMap(({ steps }) => steps).filter((step) => step.copies).length;

describe('simulated departures', () => {
  it.each([2, 3])(
    'a rolling restart hands each leadership over once and copies nothing, at factor %i',
    (replicationFactor) => {
      const phases = run(
        IDS.flatMap((id) => [{ shutdown: id }, { up: id, afterMs: 60_000 }]),
        { replicationFactor },
      );
      expect(phases[0]?.moves.filter(({ from }) => from === 'b1').map(({ reason }) => reason)).toEqual([
        'shutdown',
        'shutdown',
        'shutdown',
      ]);
      expect(phases[0]?.cluster.brokers[0]).toMatchObject({ lifecycle: 'down', shutdown: 'stopped' });
      expect([led(phases[0]), led(phases.at(-1)), copies(phases)]).toEqual([[0, 4, 4, 4], [3, 3, 3, 3], 0]);
    },
  );

  it('the copies of a stopped broker are replaced after restoreAfterMs', () => {
    const phases = run([{ shutdown: 'b1' }]);
    expect(copies(phases)).toBe(9);
    expect(phases[0]?.virtualMs).toBeGreaterThanOrEqual(300_000);
  });

  it('the copies of an evicted broker are replaced at once, and it returns once it is readmitted', () => {
    const phases = run([{ evict: 'b1' }, { readmit: 'b1', afterMs: 1 }, { up: 'b1' }]);
    expect([copies(phases.slice(0, 1)), led(phases[0]), led(phases[2])]).toEqual([
      9,
      [0, 4, 4, 4],
      [3, 3, 3, 3],
    ]);
  });

  it('an unresponsive broker is evicted and replaced, and may return after ten minutes', () => {
    const phases = run([{ unresponsive: 'b1' }, { up: 'b1', afterMs: 600_000 }]);
    expect(phases[0]?.cluster.brokers[0]?.evicted).toBe('unresponsive');
    expect([copies(phases.slice(0, 1)), ...phases.map(led)]).toEqual([9, [0, 4, 4, 4], [3, 3, 3, 3]]);
  });

  it('a forced eviction leaves last copies where they are', () => {
    const [phase] = run([{ evict: { id: 'b1', force: true } }], { replicationFactor: 1 });
    expect(phase?.unplaceable.map(({ reason }) => reason)).toEqual(Array(3).fill('only_copy_unavailable'));
  });

  it.each(['slow', 'failed'])(
    'a broker leads nothing while its disk is %s, and keeps its copies',
    (health) => {
      const phases = run([{ disk: { id: 'b1', health } }, { disk: { id: 'b1', health: 'ok' } }]);
      expect([...phases.map(led), copies(phases)]).toEqual([[0, 4, 4, 4], [3, 3, 3, 3], 0]);
    },
  );

  it('if every disk is slow, every shard keeps a leader', () => {
    const last = run(IDS.map((id) => ({ disk: { id, health: 'slow' } }))).at(-1);
    expect(last).toMatchObject({ settled: true, unplaceable: [] });
  });

  it.each([
    [1, 2],
    [2, 3],
  ])('with minInSync %i, a drain leaves %i copies while one is behind', (minInSync, left) => {
    const brokers = [{ id: 'b1' }, { id: 'b2', drain: true }, { id: 'b3' }];
    const assignments = [
      { shard: 'stream:s/0', leader: 'b1', replicas: ['b1', 'b2', 'b3'], inSync: ['b1', 'b2'] },
    ];
    const [phase] = run(
      [{ placement: 'rebalance' }],
      { shards: 1, replicationFactor: 2, minInSync },
      { brokers, assignments },
    );
    expect(phase?.cluster.assignments[0]?.replicas).toHaveLength(left);
  });

  it.each([
    ['b1 has the last copy in sync of', [{ evict: 'b1' }], { replicationFactor: 1 }],
    [
      'b1 is needed for the minInSync of',
      [{ setResource: { name: 's', minInSync: 3 } }, { evict: 'b1' }],
      {},
    ],
    ['minInSync 4 must be 1 to its replicationFactor 3', [{ setResource: { name: 's', minInSync: 4 } }], {}],
    [
      'minInSync 3 must be 1 to its replicationFactor 2',
      [{ setResource: { name: 's', replicationFactor: 2 } }],
      { minInSync: 3 },
    ],
    ['minInSync 0 must be', [], { minInSync: 0 }],
    ['readmit it first', [{ evict: 'b1' }, { up: 'b1' }], {}],
    ['b1 is evicted: readmit', [{ unresponsive: 'b1' }, { up: 'b1', afterMs: 599_999 }], {}],
    ['not evict b1: b1 has the last copy', [{ unresponsive: 'b1' }], { replicationFactor: 1 }],
    ['b1 is evicted already', [{ unresponsive: 'b1' }, { unresponsive: 'b2' }], {}],
    ['evictUnresponsive is off', [{ setPolicy: { evictUnresponsive: false } }, { unresponsive: 'b1' }], {}],
    ['broker b1 is down', [{ shutdown: 'b1' }, { shutdown: 'b1' }], {}],
    ['no broker named b9', [{ evict: 'b9' }], {}],
    ['health', [{ disk: { id: 'b1', health: 'bad' } }], {}],
  ])('are refused: %s', (message, events, stream) => {
    expect(() => run(events, stream)).toThrow(message);
  });

  it.each([{ evicted: 'operator' }, { shutdown: 'stopped' }, { shutdown: 'stopping', lifecycle: 'down' }])(
    'a cluster file cannot have a broker with %o',
    (fields) => {
      expect(() => run([], {}, { brokers: [{ id: 'b1', ...fields }] })).toThrow(
        /^.*broker b1 (is evicted|cannot be both)/,
      );
    },
  );
});
