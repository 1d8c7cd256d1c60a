import { expect, it } from 'vitest';
import { workerLabel } from '../../../placement/model/broker/workers.ts';
import { shardChecks } from '../../../src/health/shards.ts';
import { Conditions } from '../../../src/views/index.ts';
import { HandState, NO_CONCERNS } from '../../support/fakes/hand-state.ts';

const SHARDS = 20_000;

/** Runs the checks, and returns the most rows that they have asked for by key in one turn. */
async function mostReadsInATurn(view, absent = []) {
  let [reads, most] = [0, 0];
  const get = (shard) => {
    most = Math.max(most, ++reads);
    return view.assignments.get(shard);
  };
  const assignments = { get, list: () => view.assignments.list(), size: view.assignments.size };
  const bound = (value) => (typeof value === 'function' ? value.bind(view) : value);
  const state = new Proxy(view, {
    get: (_, key) => (key === 'assignments' ? assignments : bound(view[key])),
  });
  const clock = {
    now: () => 0,
    defer(callback: () => void) {
      reads = 0;
      setImmediate(callback);
    },
  };
  const observed = { nowMs: NO_CONCERNS.nowMs, absent, reports: [], waits: [] };
  const checks = await shardChecks(new Conditions(state, observed), clock, NO_CONCERNS);
  return { most, unserved: checks.find(({ name }) => name === 'leaders').shards };
}

it.each(['down', 'silent'])('reads the rows in slices while all brokers are %s', async (how) => {
  const ids = ['b1', 'b2', 'b3'];
  const state = new HandState(...ids);
  state.shards(SHARDS, ids);
  if (how === 'down') for (const id of ids) state.broker(id, { lifecycle: 'down', downSinceMs: 0 });
  const absent = how === 'down' ? [] : ids.map((broker) => ({ broker, presence: 'silent', forMs: 5_000 }));
  const { most, unserved } = await mostReadsInATurn(state.view, absent);
  expect(unserved).toBe(SHARDS);
  expect(most).toBeLessThan(SHARDS / 2);
});

it('visits the workers once, however many services have lost theirs', () => {
  const names = Array.from({ length: 50 }, (_, n) => `s${n}`);
  const state = new HandState();
  for (const name of names) {
    const labels = workerLabel(`stream:${name}`, 1);
    state.broker(name, { labels, lifecycle: 'down', downSinceMs: 0 });
    state.stream(name, 1, { constraints: { brokers: labels } });
    state.shard(`stream:${name}/0`, [name]);
  }
  const { brokers } = state.view;
  const values = brokers.values.bind(brokers);
  let visits = 0;
  brokers.values = () => (visits++, values());
  const conditions = Conditions.byRows(state.view);
  expect(names.map((name) => conditions.of(`stream:${name}/0`).cause)).toEqual(names.map(() => 'no_worker'));
  expect(visits).toBe(1);
});
