import { describe, expect, it } from 'vitest';
import { workerLabel } from '../../../placement/model/broker/workers.ts';
import { splitShard, type AimRow } from '../../../placement/model/index.ts';
import { byRule, Cluster, handOverForShutdown, Pass } from '../../../placement/walk/index.ts';
import { startMove } from '../../../placement/walk/moves.ts';
import { staged } from '../../support/rows.ts';
import { assignment, broker, NO_REPORTS, resource, snapshot } from '../support/rows.ts';
import { aimAt, joining, MODE, other, passOver, paused, SHARD, type Scene } from '../support/scene.ts';

const THREE = ['b1', 'b2', 'b3'];
const STOPPING = { shutdown: 'stopping' } as const;

/** The successors that b1 chooses as it stops. */
function successors(scene: Scene, aims: AimRow[] = []): (string | null)[] {
  const { pass } = passOver({
    ...scene,
    row: { replicas: THREE, ...scene.row },
    brokers: { b1: STOPPING, ...scene.brokers },
  });
  handOverForShutdown(pass, 'brokers', aims);
  return pass.steps.map(({ to }) => to);
}

const TO_B2 = aimAt(['b2', 'b1', 'b3']);
const TO_B3 = aimAt(['b3', 'b1', 'b2']);

it.each<[string, Scene, string[]]>([
  ['to the first by id among equals', { row: { replicas: ['b1', 'b3', 'b2'] } }, ['b2']],
  ['during a pause', { policy: { paused: true }, facts: { stops: [paused('broker', 'b1')] } }, ['b2']],
  ['to the broker that leads the fewest', { others: [other(1, ['b2'])] }, ['b3']],
  [
    'to the broker that leads the fewest for its weight',
    { others: [other(1, ['b2']), other(2, ['b3'])], brokers: { b3: { weight: 2 } } },
    ['b3'],
  ],
  [
    'as if moves in flight had finished',
    { others: [other(1, ['b3', 'b2'], { move: staged({ from: 'b3' }) })] },
    ['b3'],
  ],
  ['to its copies in turn', { others: [other(1, THREE), other(2, THREE)] }, ['b2', 'b3', 'b2']],
  ['to the aim before load', { row: { aim: TO_B3 }, others: [other(1, ['b3'])] }, ['b3']],
  [
    'to a damped broker last, even if it is the aim',
    { row: { aim: TO_B2 }, brokers: { b2: { damping: MODE } } },
    ['b3'],
  ],
  [
    'to a cordoned broker rather than one that failed',
    { row: { failures: [{ to: 'b2', times: 1, atMs: 0 }] }, brokers: { b3: { cordon: MODE } } },
    ['b3'],
  ],
  ['only its own shards', { others: [other(1, ['b4', 'b5'])] }, ['b2']],
  ['to no silent broker', { unheard: ['b2'] }, ['b3']],
  ['the next shard if one has no successor', { row: { inSync: ['b1'] }, others: [other(1, THREE)] }, ['b2']],
  ['nothing while it is silent itself', { unheard: ['b1'] }, []],
  ['no shard that it has not confirmed', { row: { state: 'assigning' } }, []],
])('a stopping broker hands over %s', (_, scene, ids) => {
  expect(successors(scene)).toEqual(ids);
});

it('a stopping broker follows the aim of a layout made in the same pass', () => {
  expect(successors({ row: { aim: TO_B2 } }, [{ shard: SHARD, ...TO_B3 }])).toEqual(['b3']);
});

it('a stopping broker leaves a shard alone that already has a step in the pass', () => {
  const { pass, row } = passOver({ brokers: { b1: STOPPING } });
  startMove(pass, row, joining(), byRule('test', ''));
  handOverForShutdown(pass, 'brokers');
  expect(pass.steps).toHaveLength(1);
});

it('a stopping broker starts its hand-overs in shard order, up to 500 in flight', () => {
  const others = Array.from({ length: 510 }, (_, n) => other(510 - n, ['b1', 'b2']));
  const { pass } = passOver({ row: { move: staged() }, others, brokers: { b1: STOPPING } });
  handOverForShutdown(pass, 'brokers');
  expect(pass.steps).toHaveLength(499);
  expect(pass.steps.at(-1)).toMatchObject({ shard: 'stream:s/499', reason: 'shutdown', copies: false });
});

describe('stopping workers', () => {
  const labels = { ...workerLabel('stream:a', 8), ...workerLabel('stream:b', 8) };

  /** Each of four old workers has two shards of each resource. Returns the hand-overs, as `shard from to`. */
  function handOvers(stopping: number, fresh: number, aims: AimRow[] = []): string[][] {
    const cluster = new Cluster(
      snapshot({
        brokers: [
          ...[0, 1, 2, 3].map((n) => broker(`old${n}`, { labels, ...(n < stopping && STOPPING) })),
          ...Array.from({ length: fresh }, (_, n) => broker(`new${n}`, { labels })),
        ],
        resources: ['a', 'b'].map((name) =>
          resource(name, 8, { durable: false, constraints: { brokers: workerLabel(`stream:${name}`, 8) } }),
        ),
        assignments: ['a', 'b'].flatMap((name) =>
          Array.from({ length: 8 }, (_, n) => assignment(`stream:${name}/${n}`, [`old${n % 4}`])),
        ),
      }),
    );
    const pass = new Pass(cluster, 0, NO_REPORTS);
    handOverForShutdown(pass, 'workers', aims);
    return pass.steps.map(({ shard, from, to }) => [shard, from!, to!]);
  }

  it('each pass their shards of a resource to one new worker', () => {
    const pairs = new Set(
      handOvers(4, 4).map(([shard, from, to]) => `${splitShard(shard!).resource} ${from} ${to}`),
    );
    expect(pairs.size).toBe(8);
  });

  it('count the shards that have followed their aims', () => {
    const aims = [0, 4].map((n) => ({ shard: `stream:a/${n}`, ...aimAt(['new0']) }));
    const ofA = handOvers(2, 2, aims).filter(([shard]) => shard!.startsWith('stream:a'));
    expect(ofA.map(([, , to]) => to)).toEqual(['new0', 'new0', 'new1', 'new1']);
  });

  it('leave each resource level', () => {
    const given = handOvers(2, 0).map(([shard, , to]) => `${splitShard(shard!).resource} ${to}`);
    const each = ['stream:a old2', 'stream:a old3', 'stream:b old2', 'stream:b old3'];
    expect(given.sort()).toEqual(each.flatMap((one) => [one, one]));
  });
});
