import { expect, it } from 'vitest';
import { listFailedCopies } from '../../../src/health/failed-copies.ts';
import * as views from '../../../src/views/index.ts';
import { runningCount } from '../../../src/views/running-count.ts';
import { dice } from '../../placement/support/random-cluster.ts';
import { HandState } from '../../support/fakes/hand-state.ts';
import { VirtualClock } from '../../support/fakes/virtual-clock.ts';
import { scaled } from '../../support/scale.ts';

const clock = new VirtualClock();
const BROKERS = Array.from({ length: 24 }, (_, b) => `b${b}`);
const NAMES = ['p', 'q', 'r', 's', 't'];
const SHARDS = 6;

/** Returns a function that makes one random write. A team has three brokers, which makes its pool narrow. */
function writer(state, seed) {
  const roll = dice(seed);
  const pick = (values) => values[roll(values.length)];
  const sometimes = (fields) => (roll(4) === 0 ? fields : {});
  const broker = (id) =>
    state.broker(id, {
      zone: pick(['x', 'x', 'y', 'z', null]),
      labels: { team: `${BROKERS.indexOf(id) % 8}` },
      ...sometimes({ weight: 3 }),
      ...sometimes({ maxShards: 2 }),
      ...(seed % 2 === 0 &&
        sometimes(pick([{ lifecycle: 'down' }, { lifecycle: 'draining' }, { cordon: {} }]))),
    });
  const stream = (name) =>
    state.stream(name, SHARDS, {
      replicationFactor: 3,
      ...sometimes({ minInSync: 2 }),
      ...sometimes({ zonePolicy: pick(['zone', 'majority']) }),
      ...sometimes({ leaderZones: ['x'] }),
      ...(roll(2) === 0 && { constraints: { brokers: { team: `${roll(3)}` } } }),
    });
  const anyShard = () => `stream:${pick(NAMES)}/${roll(SHARDS)}`;
  const shard = () => {
    const team = roll(3);
    const replicas = [...new Set([0, 1, 2].map(() => pick([pick(BROKERS), `b${team + 8 * roll(3)}`])))];
    state.shard(anyShard(), replicas, {
      ...sometimes({ inSync: replicas.slice(0, 1) }),
      ...sometimes({ state: 'assigning' }),
      ...sometimes({ failedCopies: [{ broker: replicas.at(-1), atMs: roll(1_000), error: 'lost' }] }),
      ...(roll(2) === 0 && { load: roll(100), sizeBytes: roll(1_000) }),
    });
  };
  BROKERS.forEach(broker);
  NAMES.forEach(stream);
  const writes = [
    ...Array(12).fill(shard),
    () => broker(pick(BROKERS)),
    () => stream(pick(NAMES)),
    () => state.write((view) => view.deleteAssignment(anyShard())),
    () => roll(4) === 0 && state.write((view) => view.deleteResource(`stream:${pick(NAMES)}`)),
    () => roll(4) === 0 && state.policy({ zonePolicy: pick(['broker', 'zone']) }),
  ];
  return () => pick(writes)();
}

async function readAll(state) {
  const counts = [
    views.countLevels,
    views.countSpreads,
    views.countReplication,
    views.countBelowMinInSync,
    views.countRules,
    views.findZoneBreaches,
    views.countZoneFigures,
    views.sumShardLoad,
    views.countLoads,
  ];
  return {
    counts: await Promise.all(counts.map((count) => count(state, clock))),
    causes: await views.countCauses(views.Conditions.byRows(state), clock),
    failed: await listFailedCopies(state, clock),
    shares: await views.withShares(state, clock, async (table) =>
      [null, ...table.resources].flatMap((key) => [table.row('leaders', key), table.row('copies', key)]),
    ),
  };
}

/** Counts are kept for each state object, so this one is counted from nothing. */
const unseen = (view) => new Proxy(view, { get: (target, key) => target[key] });

it.each(Array.from({ length: scaled(40) }, (_, n) => n + 1))(
  'counts that are kept up to date equal counts from nothing, in seed %i',
  async (seed) => {
    const state = new HandState();
    const write = writer(state, seed);
    for (let round = 0; round < 25; round++) {
      for (let n = 0; n <= round % 7; n++) write();
      expect(await readAll(state.view)).toEqual(await readAll(unseen(state.view)));
    }
  },
);

it('counts only the shards that a write concerns', async () => {
  const state = new HandState('b1', 'b2', 'b3');
  state.shards(100, ['b1', 'b2']);
  state.stream('t', 1);
  state.shard('stream:t/0', ['b3']);
  const running = runningCount(() => ({
    calls: [],
    count({ shard }, by) {
      this.calls.push(`${by} ${shard}`);
    },
  }));
  const calls = () => running(state.view, clock, (kept) => kept.calls.splice(0));
  expect(await calls()).toHaveLength(101);
  state.shard('stream:s/7', ['b2', 'b1']);
  expect(await calls()).toEqual(['-1 stream:s/7', '1 stream:s/7']);
  state.stream('t', 1, { labels: { team: 'a' } });
  expect(await calls()).toEqual(['-1 stream:t/0', '1 stream:t/0']);
  state.broker('b3', { zone: 'z' });
  expect(await calls()).toEqual(['-1 stream:t/0', '1 stream:t/0']);
  state.write((view) => view.deleteAssignment('stream:s/50'));
  expect(await calls()).toEqual(['-1 stream:s/50']);
  state.broker('b4');
  expect(await calls()).toEqual([]);
});
