import { describe, expect, it } from 'vitest';
import { planFile, type Broker, type ClusterFile } from '../../../placement/index.ts';
import { scaled } from '../../support/scale.ts';
import { changesOfPart2 } from '../support/judge.ts';
import { assignment, broker, brokers, clusterOf, resource } from '../support/rows.ts';
import { copiesOf, objectiveAt, rowsAlone, runToRest, sameFromHalfWay, trial } from '../support/trials.ts';
import rings from './rings-of-full-brokers.json' with { type: 'json' };

/** A replication factor, and for each shard the numbers of its brokers with the leader first; `-`: it is new. */
type Stream = readonly [factor: number, shards: string];

function cluster(rows: readonly Broker[], ...streams: Stream[]): ClusterFile {
  const ids = (set: string): string[] => set.split('').map((digit) => `b${digit}`);
  return clusterOf({
    brokers: rows,
    resources: streams.map(([replicationFactor, sets], r) =>
      resource(`r${r}`, sets.split(' ').length, { replicationFactor }),
    ),
    assignments: streams.flatMap(([, sets], r) =>
      sets.split(' ').flatMap((set, n) => (set === '-' ? [] : assignment(`stream:r${r}/${n}`, ids(set)))),
    ),
  });
}

const capped = (...caps: (number | null)[]): Broker[] =>
  caps.map((maxShards, i) => broker(`b${i}`, { maxShards }));
const zoned = (zones: string): Broker[] => zones.split('').map((zone, i) => broker(`b${i}`, { zone }));
const endOf = (file: ClusterFile): string => objectiveAt(file, runToRest(file).cluster).join('');

describe('where leaders and copies compete, a layout', () => {
  it('makes leaders uneven to give a shard its missing copy', () => {
    const file = cluster(capped(1, null), [1, '0 1'], [2, '1']);
    expect(endOf(file)).toMatch(/^0/);
    expect(changesOfPart2(file, runToRest(file))).toContain(2);
  });

  it('moves leaderships off a full broker so that new shards fit', () => {
    expect(endOf(cluster(capped(2, null), [1, '0 0 1 1'], [2, '- -']))).toMatch(/^0/);
  });

  it('moves a new single copy on to a broker that had only part of the capacity', () => {
    expect(endOf(cluster(capped(3, null), [1, '0 0'], [1, '- - - -']))).toBe('0000000');
  });

  it('moves a new single copy on to a full broker that gives copies up anyway', () => {
    expect(endOf(cluster(capped(2, null), [1, '0 0'], [1, '- -']))).toBe('0000000');
  });

  it('keeps leaders even at the cost of zones where caps do not allow both', () => {
    const rows = capped(4, null, 5).map((row, i) => ({ ...row, zone: i === 0 ? 'x' : 'y' }));
    expect(endOf(cluster(rows, [2, '- - -'], [1, '- - - - - - - - - -']))).toMatch(/^000/);
  });

  it('gives a small broker the leaderships of the resources whose copies it should have', () => {
    const rows = capped(3, null, null, null, null, 0, null).map((row, i) => ({
      ...row,
      zone: 'xyyyxyx'[i]!,
    }));
    const file = cluster(rows, [2, '- - - - - - - - - -'], [1, '-']);
    const resources = [...file.resources, resource('r2', 7, { kind: 'cache' })];
    expect(endOf({ ...file, resources, policy: { ...file.policy, zonePolicy: 'zone' } })).toBe('0000000');
  });

  it('drops that one of two stale copies which costs no zone', () => {
    const stale = assignment('stream:r0/0', ['b0', 'b2', 'b1'], { inSync: ['b0'] });
    const file = { ...cluster(zoned('xxy'), [2, '-']), assignments: [stale] };
    expect(runToRest(file).steps).toMatchObject([{ step: 'drop', drops: 'b1' }]);
  });

  it.each(Object.entries(rings).slice(0, scaled(3)))(
    'places no new copy where it would close a ring of full brokers (seed %s)',
    async (seed, given) => {
      await trial(
        Number(seed),
        (start) => {
          const phase = runToRest(start);
          expect(copiesOf(start, phase).inVain).toBe(0);
          return phase.cluster;
        },
        given as ClusterFile,
      );
    },
  );

  it('moves those leaderships that let the copies end balanced too', () => {
    const rows = zoned('xxyyzx').with(2, broker('b2', { zone: 'y', weight: 3 }));
    const file = cluster(
      rows,
      [1, '2 5 1 0'],
      [4, '5034 3145 2345 5134 2014 0245 4023 1245 3014 0234 4125'],
      [2, '25 14 40 03'],
    );
    expect(endOf({ ...file, policy: { ...file.policy, zonePolicy: 'zone' } })).toBe('0000000');
  });

  it('keeps the zone of a down broker whose copy gives way to a new leader', () => {
    const rows = zoned('xxyy').with(3, broker('b3', { zone: 'y', lifecycle: 'down', downSinceMs: 0 }));
    const sets = runToRest(cluster(rows, [2, '03 03 03']), 1).cluster.assignments.map(
      ({ aim }) => aim?.replicas,
    );
    expect(sets).toContainEqual(['b1', 'b2']);
  });

  it('chooses the surplus copy itself while a hand-over is in flight', () => {
    const file = cluster(capped(null, null, null), [2, '012 12 21']);
    const times = { startedAtMs: 0, progressAtMs: 0 };
    const move = {
      role: 'leader',
      from: 'b0',
      to: 'b1',
      step: 'staged',
      reason: 'balance',
      copied: false,
      drops: null,
      ...times,
    } as const;
    const { steps } = planFile({
      ...file,
      assignments: file.assignments.with(0, { ...file.assignments[0]!, move }),
    });
    expect(steps[0]).toMatchObject({ step: 'fence', next: { move: { drops: null } } });
  });
});

describe('the known limits (docs/internals/solver.md)', () => {
  it('a new single copy reaches a full broker only with the next layout', () => {
    const file = cluster(capped(1, null), [1, '0'], [1, '- -']);
    expect(endOf(file)).toMatch(/^02/);
    expect(endOf(rowsAlone(runToRest(file).cluster))).toBe('0000000');
  });

  it('a new shard gets all its copies or none', () => {
    expect(runToRest(cluster(capped(0, null, null), [3, '-'])).unplaceable).toMatchObject([
      { reason: 'no_room' },
    ]);
  });

  it('a stale surplus copy is dropped and made again', () => {
    const stale = assignment('stream:r0/0', ['b0', 'b1', 'b2'], { inSync: ['b0', 'b1'] });
    const file = { ...cluster(zoned('xxy'), [2, '-']), assignments: [stale] };
    expect(copiesOf(file, runToRest(file))).toEqual({ made: 1, inVain: 1 });
  });

  it('a copy that is made already changes which leader is cheapest half-way', () => {
    const file = cluster(brokers('b0', 'b1', 'b2', 'b3', 'b4'), [2, '23 32 23 23 23 23']);
    const starts = [1, 2, 3, 4].flatMap((maxConcurrentMoves) =>
      [null, 1, 2].map((maxMovesPerBroker) => ({
        ...file,
        policy: { ...file.policy, maxConcurrentMoves, maxMovesPerBroker },
      })),
    );
    const again = starts.map((start) => sameFromHalfWay(start, runToRest(start)));
    expect(again.map(({ leaders }) => leaders)).toContain(false);
    expect(again.map(({ leaderMoves }) => leaderMoves)).not.toContain(false);
  });
});
