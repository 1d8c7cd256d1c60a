import { describe, expect, it } from 'vitest';
import type { Clock } from '../../../raft/index.ts';
import { createSystemClock } from '../../../src/platform/clock.ts';
import type { StateView } from '../../../src/state/index.ts';
import { findMethod } from '../../../src/wire/index.ts';
import { MAX_LARGE_CALLS } from '../../../src/wire/rpc/limits/answer-memory.ts';
import { Permit } from '../../../src/wire/rpc/limits/permit.ts';
import { Caller } from '../../../src/wire/rpc/call.ts';
import { countSpreads } from '../../../src/views/levels.ts';
import { perRevision } from '../../../src/views/per-revision.ts';
import { HarnessNode } from '../../support/fakes/admin-node.ts';
import { openGuard } from '../../support/fakes/open-guard.ts';
import { Harness, importOf } from '../apply/harness.ts';
import { assignment, importedBroker, replicated, staged } from '../../support/rows.ts';
import { inSlices, mapAwaitedInSlices } from '../../../src/platform/slices.ts';

/** A clock that stands still, and whose turns come only when the test asks for them. */
class Turns {
  readonly #waiting: (() => void)[] = [];
  readonly clock: Clock = {
    ...createSystemClock(),
    now: () => 0,
    defer: (callback) => void this.#waiting.push(callback),
  };

  async next(): Promise<boolean> {
    // Promises first: the work they defer belongs to this turn.
    await new Promise((resolve) => setImmediate(resolve));
    const due = this.#waiting.splice(0);
    for (const callback of due) callback();
    return due.length > 0;
  }
}

function callerOf(node: HarnessNode, clock: Caller['clock']) {
  const onFault = (error: unknown): never => {
    throw error;
  };
  const guard = openGuard(node, clock);
  const client = { authorization: guard.waive(guard.credentialsOf('test')), subscriber: null };
  return { caller: new Caller({ node, clock, guard, onFault }), client };
}

describe('work in slices', () => {
  it('visits a limited number of rows per turn, each once and in order', async () => {
    const turns = new Turns();
    const seen: number[] = [];
    const rows = Array.from({ length: 25 }, (_, i) => i);
    const done = inSlices(rows, turns.clock, (row) => seen.push(row), 10);
    expect(seen).toHaveLength(10);
    expect(await turns.next()).toBe(true);
    await new Promise((resolve) => setImmediate(resolve));
    expect(seen).toHaveLength(20);
    expect(await turns.next()).toBe(true);
    await done;
    expect(seen).toEqual(rows);
    expect(await turns.next()).toBe(false);
  });

  it.each([
    ['inSlices', inSlices],
    ['mapAwaitedInSlices', mapAwaitedInSlices],
  ])('%s ends a slice by time, however few rows it has had', async (_, visit) => {
    const turns = new Turns();
    let now = 0;
    const done = visit([1, 2, 3, 4, 5, 6], { ...turns.clock, now: () => now }, async () => (now += 3));
    const seen = [];
    do {
      await new Promise((resolve) => setImmediate(resolve));
      seen.push(now);
    } while (await turns.next());
    await done;
    expect(seen).toEqual([6, 12, 18]);
  });

  it('runs once per revision for all callers, and again for the next revision', async () => {
    const h = new Harness();
    h.register('b1');
    const turns = new Turns();
    let takings = 0;
    const count = perRevision(async (state: StateView, clock) => {
      takings++;
      let brokers = 0;
      await inSlices([...state.brokers.values()], clock, () => brokers++, 1);
      return brokers;
    });
    const first = count(h.state, turns.clock);
    expect(count(h.state, turns.clock)).toBe(first);
    h.register('b2');
    const second = count(h.state, turns.clock);
    expect(second).not.toBe(first);
    while (await turns.next());
    expect([await first, await second]).toEqual([1, 2]);
    expect(takings).toBe(2);
  });

  it('compares the brokers of a limited number of resources per turn', async () => {
    const h = new Harness();
    h.register('b1');
    h.register('b2');
    for (let i = 0; i < 4_200; i++) h.create(`s${i}`);
    const turns = new Turns();
    const spreads = countSpreads(h.state, turns.clock);
    // The clock stands still, so only the most steps of a slice end it. There are no shards to count first.
    for (let turn = 0; turn < 2; turn++) expect(await turns.next()).toBe(true);
    expect(await turns.next()).toBe(false);
    expect(await spreads).toMatchObject({ unbalancedResources: 0, maxLeaderSpreadPerResource: 0 });
  });

  it.each([
    ['broker.list', {}],
    ['broker.show', { id: 'b1' }],
    ['move.list', {}],
    ['placement.levels', {}],
    ['placement.shares', {}],
    ['placement.replication', {}],
  ])('returns the revision its data belong to: %s', async (name, params) => {
    const h = new Harness();
    const shards = 5_000;
    const assignments = Array.from({ length: shards }, (_, i) =>
      assignment(`stream:s/${i}`, ['b1', 'b2'], { move: staged() }),
    );
    const brokers = [importedBroker('b1'), importedBroker('b2')];
    const rows = { brokers, resources: [replicated('s', shards)], assignments };
    for (const command of importOf(rows)) h.ok(command);
    const turns = new Turns();
    const { caller, client } = callerOf(new HarnessNode(h), turns.clock);
    const { revision } = h.state;
    const answer = caller.call(findMethod(name)!, { ...params, consistency: 'local' }, { client });
    expect(await turns.next()).toBe(true);
    h.create('more');
    while (await turns.next());
    expect(JSON.parse((await answer).pieces.join(''))).toMatchObject({ revision });
    expect(h.state.revision).toBeGreaterThan(revision);
  });

  it.each([
    ['broker.list', {}],
    ['move.list', {}],
    ['placement.levels', {}],
    ['placement.shares', {}],
    ['placement.replication', {}],
    ['resource.list', {}],
    ['shard.list', {}],
  ])('waits while the maximum number of large responses is under way: %s', async (name, params) => {
    const { caller, client } = callerOf(new HarnessNode(), createSystemClock());
    const inside = [];
    for (let i = 0; i < MAX_LARGE_CALLS; i++) inside.push(await new Permit().enter(caller.answers.large));
    let isAnswered = false;
    const answer = caller.call(findMethod(name)!, params, { client }).finally(() => (isAnswered = true));
    for (let turn = 0; turn < 20; turn++) await new Promise((resolve) => setImmediate(resolve));
    expect(isAnswered).toBe(false);
    for (const leave of inside) leave();
    await answer;
  });
});
