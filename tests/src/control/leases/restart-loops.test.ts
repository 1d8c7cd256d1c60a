import { describe, expect, it } from 'vitest';
import { RestartLoops } from '../../../../src/control/leases/restart-loops.ts';
import { DEFAULT_BROKER_TIMINGS, silenceUntilFreeMs } from '../../../../src/control/leases/timings.ts';
import type { AssignmentRow, BrokerRow } from '../../../../src/state/index.ts';
import { BrokerWorld } from '../../../support/worlds/broker-world.ts';
import { brokerRow } from '../../../support/fakes/hand-state.ts';
import { RawBroker } from '../../../support/clients/raw-broker.ts';
import { replicated } from '../../../support/rows.ts';

const SHARD = 'stream:s/0';
const FREE_MS = silenceUntilFreeMs(DEFAULT_BROKER_TIMINGS);

describe('a leader that restarts every 3 s and never opens its shard', () => {
  it.each([
    ['with an empty disk each time', { isEmpty: true, isClean: false }, FREE_MS],
    ['with its own disk', { isEmpty: false, isClean: false }, 10_000],
    ['with an empty disk and a clean shutdown', { isEmpty: true, isClean: true }, FREE_MS],
    ['with its own disk and a clean shutdown', { isEmpty: false, isClean: true }, FREE_MS],
  ])('%s, loses it to a copy in sync once its time is up', async (_, { isEmpty, isClean }, dueMs) => {
    const w = new BrokerWorld({ plans: true });
    for (const id of ['n1', 'n2', 'n3']) await w.node(id);
    w.quorum.elect('n1');
    const brokers = new Map(['b1', 'b2'].map((id) => [id, w.broker(id)]));
    await w.write({ type: 'createResource', resource: replicated('s') });
    const { view } = w.quorum.machine;
    const row = () => view.assignments.get(SHARD);
    await w.until('two are in sync', () => row()?.state === 'active' && row()?.inSync.length === 2);
    const leader = row()?.leader ?? '';
    const { storeId, starts } = view.brokers.get(leader)!;
    brokers.get(leader)!.process.kill();
    // Leases are counted in whole milliseconds.
    const begunMs = Math.floor(w.world.nowMs);
    await w.advance(100);
    for (let n = 1; n <= 10 && row()?.leader === leader; n++) {
      const raw = await RawBroker.open(w, 'n1');
      const store = { storeId: isEmpty ? `empty-${n}` : storeId, starts: (starts ?? 0) + n };
      expect(await raw.register(leader, store)).toMatchObject({ incarnation: n + 1 });
      if (isClean) await raw.request('shutdown', { incarnation: n + 1, step: 'stopped' });
      raw.terminate();
      await w.world.run({ untilMs: w.world.nowMs + 3_000, until: () => row()?.leader !== leader });
    }
    expect(w.world.nowMs - begunMs).toBeGreaterThanOrEqual(dueMs);
    expect(w.world.nowMs - begunMs).toBeLessThan(dueMs + 1_000);
  });
});

/** The shard that b1 leads and serves, and what happens to both. */
function led(longLeasesUntilMs = 0) {
  const loops = new RestartLoops({ longLeasesUntilMs }, DEFAULT_BROKER_TIMINGS);
  let broker = brokerRow('b1', { incarnation: 1, registeredAtMs: 0 });
  let row = {
    shard: SHARD,
    leader: 'b1',
    inSync: ['b1', 'b2'],
    served: 'leader',
    generation: 1,
  } as unknown as AssignmentRow;
  let revision = 1;
  const write = (fields: Partial<AssignmentRow>, at = ++revision): void => {
    const previous = row;
    row = { ...row, ...fields, generation: row.generation + 1, revision: at };
    loops.note({ kind: 'assignment', assignment: row, previous });
  };
  const set = (fields: Partial<BrokerRow>): void => {
    const previous = broker;
    broker = { ...broker, ...fields, revision: ++revision };
    loops.note({ kind: 'broker', broker, previous });
  };
  const restart = (registeredAtMs: number): void => {
    set({ incarnation: broker.incarnation + 1, lifecycle: 'live', registeredAtMs });
    write({ state: 'assigning', served: 'before' }, revision);
  };
  const lease = (seen = row) => loops.leases({ assignments: new Map([[SHARD, seen]]) as never }).get(SHARD);
  return { loops, write, set, restart, lease, row: () => row };
}

describe('the lease that a shard waits for', () => {
  it('is that of the last process that served it, however often its leader restarts', () => {
    const { restart, write, lease } = led();
    restart(1_000);
    write({});
    expect(lease()).toBeUndefined();
    for (const atMs of [2_000, 3_000]) restart(atMs);
    write({});
    expect(lease()).toBe(1_000 + FREE_MS);
  });

  it('is a long one if the log has allowed that', () => {
    const { restart, lease } = led(60_000);
    for (const atMs of [1_000, 2_000, 3_000]) restart(atMs);
    expect(lease()).toBe(1_000 + 3 * FREE_MS);
  });

  it('is that of a later process once it has served the shard', () => {
    const { restart, write, lease } = led();
    for (const atMs of [1_000, 2_000]) restart(atMs);
    write({ served: 'leader' });
    expect(lease()).toBeUndefined();
    restart(3_000);
    expect(lease()).toBeUndefined();
    restart(4_000);
    expect(lease()).toBe(3_000 + FREE_MS);
  });

  it("is the broker's own for another leader, a row that was not seen, and after missed changes", () => {
    const [moved, late, missed] = [led(), led(), led()];
    for (const { restart } of [moved, late, missed]) for (const atMs of [1_000, 2_000]) restart(atMs);
    moved.write({ leader: 'b2' });
    missed.loops.clear();
    const newer = { ...late.row(), generation: 99 };
    expect([moved.lease(), late.lease(newer), missed.lease()]).toEqual([undefined, undefined, undefined]);
  });

  it("is the broker's own if the lease before it was over when it came back", () => {
    const { restart, set, lease } = led();
    restart(1_000);
    set({ lifecycle: 'down', downSinceMs: 1_500 });
    restart(60_000);
    expect(lease()).toBeUndefined();
  });
});
