import { Worker } from 'node:worker_threads';
import * as fc from 'fast-check';
import { afterEach, describe, expect, it } from 'vitest';
import type { Command } from '../../../../src/command/index.ts';
import { InlinePlanner, type WorkerPlanner } from '../../../../src/control/index.ts';
import { StateFeeder } from '../../../../src/control/planner/state-feeder.ts';
import { spawnPlanner } from '../../../../src/control/planner/thread.ts';
import { SILENT_LOGGER } from '../../../../src/platform/logging/logger.ts';
import {
  about,
  brokersOf,
  Fixture,
  input,
  plain,
  readAll,
  wholePlan,
  workerFor,
  type Whole,
} from './fixture.ts';
import { registration, resource } from '../../../support/rows.ts';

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
    expect(plain(await worker.call('fullPlan', input))).toEqual(plain(await inline.call('fullPlan', input)));
    f.write({ type: 'setPolicy', expectedRevision: null, patch: { paused: true } });
    f.write({ type: 'setDrain', broker: 'b01', drain: true });
    f.write({ type: 'deleteResource', kind: 'stream', name: 'more', expectedRevision: null });
    expect(await wholePlan(worker)).toEqual(await wholePlan(inline));
  });

  it('warns of the zones whose loss would stop more shards after the plan', async () => {
    const f = new Fixture();
    const ids = brokersOf(6).map((row, i) => ({ ...row, zone: 'AAAABC'[i]! }));
    f.importAll(ids, 24, (i) => [ids[i % 4]!.id, 'b04', 'b05'], { replicationFactor: 3, minInSync: 2 });
    worker = workerFor(f);
    worker.start();
    expect((await worker.call('fullPlan', input)).zoneRisks).toEqual([{ zone: 'A', before: 0, after: 24 }]);
  });

  it('decides the same pass beside a late layout as the inline planner, and shows the same stored plan', async () => {
    const f = new Fixture();
    const ids = brokersOf(6);
    f.importAll(ids, 1_100, (i) => [ids[i % 2]?.id ?? '', ids[2 + (i % 4)]?.id ?? '']);
    f.write({ type: 'createResource', resource: resource('more', 6, { replicationFactor: 3 }) });
    const host = (worker = workerFor(f));
    const inline = new InlinePlanner(f.state);
    const late = () => ({ ...input(), layouts: { last: null, delay: 'late' as const } });
    host.start();
    const pass = await readAll(await host.call('plan', late));
    expect(pass.steps.map(({ step }) => step)).toEqual(Array(6).fill('place'));
    expect(pass).toEqual(await readAll(await inline.call('plan', late)));
    expect(plain(await host.call('standingPlan', input))).toEqual(
      plain(await inline.call('standingPlan', input)),
    );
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

  it('makes the plan of a pass before the prices that wait, and then answers them in order', async () => {
    const f = new Fixture();
    f.importAll(brokersOf(3), 20, (i) => [`b0${i % 2}`, 'b02']);
    const host = (worker = workerFor(f));
    host.start();
    const order: string[] = [];
    const prices = ['a', 'b', 'c'].map((name) =>
      host.call('preview', about({})).then(() => order.push(name)),
    );
    await Promise.all([...prices, host.call('plan', input).then(() => order.push('pass'))]);
    expect(order).toEqual(['pass', 'a', 'b', 'c']);
  });

  it('starts again from the whole state in each leader term, and after a snapshot is installed', async () => {
    const f = new Fixture();
    const ids = brokersOf(3);
    f.importAll(ids, 50, (i) => [ids[i % 2]?.id ?? '', 'b02']);
    worker = workerFor(f);
    const inline = new InlinePlanner(f.state);
    await expect(worker.call('plan', input)).rejects.toThrow(/does not lead the quorum/);
    worker.start();
    const pending = worker.call('plan', input);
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
    for (let i = 0; i < 3; i++) await expect(worker.call('plan', input)).rejects.toThrow(/no such file/);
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

describe('StateFeeder', () => {
  it('a reader that has taken every part has the current state, whatever changed meanwhile', async () => {
    const write = fc.record({ do: fc.constantFrom('rewrite', 'policy', 'drain', 'take'), n: fc.nat(9) });
    await fc.assert(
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
