import { Worker } from 'node:worker_threads';
import fc from 'fast-check';
import { afterEach, describe, expect, it } from 'vitest';
import { DEFAULT_POLICY, type Snapshot } from '../../../../placement/index.ts';
import type { Command } from '../../../../src/command/index.ts';
import { InlinePlanner, type WorkerPlanner } from '../../../../src/control/index.ts';
import { EmptyPlan } from '../../../../src/control/planner/empty-plan.ts';
import { StateFeeder } from '../../../../src/control/planner/state-feeder.ts';
import { spawnPlanner } from '../../../../src/control/planner/thread.ts';
import { SILENT_LOGGER } from '../../../../src/platform/logger.ts';
import { brokersOf, Fixture, input, plain, wholePlan, workerFor, type Whole } from './fixture.ts';
import { registration, replicated, resource } from '../../../support/rows.ts';

describe('WorkerPlanner', () => {
  let worker: WorkerPlanner | null = null;
  afterEach(async () => {
    await worker?.close();
    worker = null;
  });

  it('makes the same plans as the inline planner, also after each change', async () => {
    const f = new Fixture();
    const ids = brokersOf(6);
    f.importAll(ids, 1_100, (i) => [ids[i % 2]?.id ?? '', ids[2 + (i % 4)]?.id ?? '']);
    worker = workerFor(f);
    const inline = new InlinePlanner(f.state);
    worker.start();
    expect(await wholePlan(worker)).toEqual(await wholePlan(inline));
    f.write({ type: 'createResource', resource: resource('more', 600, { replicationFactor: 3 }) });
    const first = await wholePlan(worker);
    expect(first.steps.length).toBeGreaterThan(600);
    expect(first).toEqual(await wholePlan(inline));
    expect(plain(await worker.fullPlan(input))).toEqual(plain(await inline.fullPlan(input)));
    f.write({ type: 'setPolicy', expectedRevision: null, patch: { paused: true } });
    f.write({ type: 'setDrain', broker: 'b01', drain: true });
    f.write({ type: 'deleteResource', kind: 'stream', name: 'more', expectedRevision: null });
    expect(await wholePlan(worker)).toEqual(await wholePlan(inline));
  });

  it('makes the same plans as the inline planner when the rows of a balanced cluster change', async () => {
    const f = new Fixture();
    const ids = brokersOf(6);
    f.importAll(ids, 600, (i) => [ids[i % 6]?.id ?? '', ids[(i + 1) % 6]?.id ?? '']);
    worker = workerFor(f);
    const inline = new InlinePlanner(f.state);
    worker.start();
    const same = async (): Promise<Whole> => {
      const made = await wholePlan(inline);
      expect(worker && (await wholePlan(worker))).toEqual(made);
      return made;
    };
    expect((await same()).steps).toEqual([]);
    // The broker registers with another store, so its copies are no longer in sync.
    report(f, 1);
    await same();
    f.write({ type: 'setDrain', broker: 'b01', drain: true });
    expect((await same()).steps).not.toEqual([]);
    f.write({ type: 'setDrain', broker: 'b01', drain: false });
    await same();
  });

  it('starts again from the whole state in each leader term, and after a snapshot is installed', async () => {
    const f = new Fixture();
    const ids = brokersOf(3);
    f.importAll(ids, 50, (i) => [ids[i % 2]?.id ?? '', 'b02']);
    worker = workerFor(f);
    const inline = new InlinePlanner(f.state);
    await expect(worker.plan(input)).rejects.toThrow(/does not lead the quorum/);
    worker.start();
    const pending = worker.plan(input);
    worker.stop();
    await expect(pending).rejects.toThrow(/lost its leadership/);
    f.write({ type: 'setDrain', broker: 'b00', drain: true });
    worker.start();
    expect(await wholePlan(worker)).toEqual(await wholePlan(inline));
    f.machine.restore(f.machine.snapshot(), f.state.appliedIndex);
    expect(await wholePlan(worker)).toEqual(await wholePlan(inline));
  });
});

describe('a planner whose thread dies', () => {
  it('starts a new one; after three deaths it logs an error and plans on the main thread', async () => {
    const f = new Fixture();
    f.importAll(brokersOf(3), 20, (i) => [`b0${i % 2}`, 'b02']);
    const lines: string[] = [];
    const log = {
      ...SILENT_LOGGER,
      warn: (_: object, line: string) => void lines.push(`warn ${line}`),
      error: (_: object, line: string) => void lines.push(`error ${line}`),
    };
    const broken = (): Worker => new Worker('throw new Error("no such file")', { eval: true });
    const worker = workerFor(f, { spawn: broken, log });
    worker.start();
    for (let i = 0; i < 3; i++) await expect(worker.plan(input)).rejects.toThrow(/no such file/);
    expect(await wholePlan(worker)).toEqual(await wholePlan(new InlinePlanner(f.state)));
    expect(lines.map((line) => line.split(':')[0])).toEqual([
      "warn the planner's thread died; starting a new one",
      "warn the planner's thread died; starting a new one",
      "error the planner's threads keep dying",
    ]);
    await worker.close();
  });

  it('keeps to threads, however many die, if each of them has made a plan', async () => {
    const f = new Fixture();
    f.importAll(brokersOf(3), 20, (i) => [`b0${i % 2}`, 'b02']);
    const threads: Worker[] = [];
    const spawn = (): Worker => {
      const thread = spawnPlanner();
      threads.push(thread);
      return thread;
    };
    const worker = workerFor(f, { spawn });
    worker.start();
    for (let deaths = 1; deaths < 4; deaths++) {
      await wholePlan(worker);
      await threads.at(-1)?.terminate();
      expect(threads).toHaveLength(deaths + 1);
    }
    await worker.close();
  });
});

describe('EmptyPlan', () => {
  const snapshot = (nowMs: number, leader: string): Snapshot => ({
    nowMs,
    brokers: brokersOf(3),
    resources: [resource('s', 1, { replicationFactor: 1 })],
    assignments: [
      {
        ...{ shard: 'stream:s/0', leader, replicas: [leader], inSync: [leader], generation: 1, epoch: 1 },
        ...{ state: 'active', failedMoves: 0, move: null },
      },
    ],
    policy: DEFAULT_POLICY,
    firstRegisteredAtMs: 0,
    phase: 1,
  });
  const quiet = {
    shards: new Map(),
    leasedUntilMs: new Map(),
    unheard: new Set<string>(),
    unconfirmed: new Map(),
  };

  const ask = (cache: EmptyPlan, { brokers, resources, assignments, ...facts }: Snapshot, reports = quiet) =>
    cache.plan(facts, reports, () => ({ brokers, resources, assignments }));
  const unasked = (): never => {
    throw new Error('the rows are not needed');
  };

  it('reuses the plan of a balanced cluster until a changed row needs a step', () => {
    const cache = new EmptyPlan();
    const { policy, firstRegisteredAtMs, phase, assignments } = snapshot(20_000, 'b00');
    const first = ask(cache, snapshot(20_000, 'b00'));
    const facts = { nowMs: 30_000, policy: { ...policy }, firstRegisteredAtMs, phase };
    expect(cache.plan(facts, quiet, unasked)).toBe(first);
    const leased = { ...quiet, leasedUntilMs: new Map([['b00', 40_000]]) };
    expect(cache.plan(facts, leased, unasked)).toBe(first);
    cache.rowsChanged(assignments.map((row) => ({ ...row, generation: 2, failedMoves: 1 })));
    expect(cache.plan(facts, quiet, unasked)).toBe(first);
    cache.rowsChanged(assignments.map((row) => ({ ...row, generation: 3, inSync: [] })));
    expect(() => cache.plan(facts, quiet, unasked)).toThrow(/not needed/);
  });

  it('plans again after a change of brokers, resources or policy', () => {
    const cache = new EmptyPlan();
    const first = ask(cache, snapshot(20_000, 'b00'));
    const { policy } = snapshot(0, 'b00');
    const other = ask(cache, { ...snapshot(20_000, 'b00'), policy: { ...policy, settleMs: 1 } });
    expect(other).not.toBe(first);
    cache.forget();
    expect(ask(cache, { ...snapshot(20_000, 'b00'), policy: { ...policy, settleMs: 1 } })).not.toBe(other);
  });

  it('plans again in the next phase only if shards that had moved were waiting for it', () => {
    const cache = new EmptyPlan();
    const first = ask(cache, snapshot(20_000, 'b00'));
    expect(ask(cache, { ...snapshot(20_000, 'b00'), phase: 2 })).toBe(first);
    const led = snapshot(20_000, 'b00').assignments.map((row) => ({
      ...row,
      replicas: ['b00', 'b01'],
      inSync: ['b00', 'b01'],
      moved: { phase: 1, leader: true, copies: [] },
    }));
    const held = {
      ...snapshot(20_000, 'b00'),
      resources: [replicated('s', 2)],
      assignments: [...led, ...led.map((row) => ({ ...row, shard: 'stream:s/1' }))],
      brokers: brokersOf(2),
    };
    cache.forget();
    const holding = ask(cache, held);
    expect(holding.steps).toEqual([]);
    expect(ask(cache, held)).toBe(holding);
    expect(ask(cache, { ...held, phase: 2 }).steps).toHaveLength(1);
  });

  it('plans again at the deadline, and whenever the last plan had steps', () => {
    const cache = new EmptyPlan();
    const brokers = brokersOf(3).map((row) =>
      row.id === 'b02' ? { ...row, lifecycle: 'down' as const, downSinceMs: 1_000 } : row,
    );
    const two = { ...snapshot(2_000, 'b00'), brokers, resources: [replicated('s', 1)] };
    const [row] = two.assignments;
    if (row === undefined) throw new Error('no row');
    const lost = { ...two, assignments: [{ ...row, replicas: ['b00', 'b02'], inSync: ['b00'] }] };
    const waiting = ask(cache, lost);
    const deadlineMs = 1_000 + DEFAULT_POLICY.restoreAfterMs;
    expect(waiting.steps).toEqual([]);
    expect(waiting.summary.nextDeadlineMs).toBe(deadlineMs);
    expect(ask(cache, { ...lost, nowMs: deadlineMs - 1 })).toBe(waiting);
    cache.rowsChanged(lost.assignments);
    const again = ask(cache, { ...lost, nowMs: deadlineMs - 1 });
    expect(again).toEqual(waiting);
    expect(again).not.toBe(waiting);
    const due = ask(cache, { ...lost, nowMs: deadlineMs });
    expect(due.steps.map((step) => step.step)).toEqual(['join']);
    expect(ask(cache, { ...lost, nowMs: deadlineMs })).not.toBe(due);
  });
});

describe('StateFeeder', () => {
  it('a reader that has taken every part has the current state, whatever changed meanwhile', () => {
    const write = fc.record({ do: fc.constantFrom('rewrite', 'policy', 'drain', 'take'), n: fc.nat(9) });
    fc.assert(
      fc.property(fc.array(write, { maxLength: 60 }), (actions) => {
        const f = new Fixture();
        const ids = brokersOf(3);
        f.importAll(ids, 2_500, (i) => [ids[i % 3]?.id ?? '']);
        const feeder = new StateFeeder(f.state, f.ring, () => {});
        const rows = new Map<string, number>();
        const brokers = new Map<string, boolean>();
        const take = (): boolean => {
          const part = feeder.next();
          for (const row of part?.assignments ?? []) rows.set(row.shard, row.generation);
          for (const shard of part?.gone.assignments ?? []) rows.delete(shard);
          for (const row of part?.brokers ?? []) brokers.set(row.id, row.drain);
          return part !== null;
        };
        feeder.start(() => rows.clear());
        for (const { do: what, n } of actions) {
          if (what === 'take') take();
          else if (what === 'drain') f.write({ type: 'setDrain', broker: `b0${n % 3}`, drain: n > 4 });
          else if (what === 'policy')
            f.write({ type: 'setPolicy', expectedRevision: null, patch: { settleMs: n } });
          else report(f, n * 250);
        }
        while (take());
        expect(rows).toEqual(
          new Map(f.state.assignments.list().map(({ shard, generation }) => [shard, generation])),
        );
        expect(brokers).toEqual(new Map([...f.state.brokers].map(([id, { drain }]) => [id, drain])));
      }),
      { numRuns: 10 },
    );
  });

  it.each(['before', 'while'])(
    'sends the rows that a half-applied entry has not removed yet, if started %s it is applied',
    (begun) => {
      const f = new Fixture();
      const ids = brokersOf(3);
      f.importAll(ids, 2_500, (i) => [ids[i % 3]?.id ?? '']);
      const rows = new Set<string>();
      const feeder = new StateFeeder(f.state, f.ring, () => {});
      const begin = (): void => {
        feeder.start(() => rows.clear());
        rows.clear();
      };
      const take = (): boolean => {
        const part = feeder.next();
        for (const { shard } of part?.assignments ?? []) rows.add(shard);
        for (const shard of part?.gone.assignments ?? []) rows.delete(shard);
        return part !== null;
      };
      if (begun === 'before') begin();
      const removal: Command = {
        type: 'deleteResource',
        kind: 'stream',
        name: 'big',
        expectedRevision: null,
      };
      const turn = f.begin(removal);
      turn();
      if (begun === 'while') begin();
      take();
      turn();
      while (take());
      expect(f.machine.isPartWay).toBe(true);
      expect(f.state.assignments.size).toBe(2_500);
      expect(rows).toEqual(new Set(f.state.assignments.list().map(({ shard }) => shard)));
      while (f.machine.isPartWay) turn();
      while (take());
      expect(rows).toEqual(new Set());
    },
  );
});

/** Registers a broker, which rewrites every row that names it, or deletes the resource. */
function report(f: Fixture, n: number): void {
  if (n === 2_250 && f.state.resources.has('stream:big')) {
    f.write({ type: 'deleteResource', kind: 'stream', name: 'big', expectedRevision: null });
    return;
  }
  const id = `b0${n % 3}`;
  const { zone } = f.state.brokers.get(id) ?? { zone: null };
  const broker = registration(id, { zone, storeId: 's' });
  f.write({ type: 'registerBroker', broker });
}
