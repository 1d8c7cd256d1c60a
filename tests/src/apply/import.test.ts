import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { drained } from '../../support/drained.ts';
import { DEFAULT_POLICY } from '../../../placement/model/index.ts';
import { MAX_IMPORT_PARTS } from '../../../src/command/index.ts';
import { exportCluster } from '../../../src/cluster-file/index.ts';
import { MAX_STAGED_IMPORTS } from '../../../src/state/index.ts';
import { Harness, importOf } from './harness.ts';
import { assignment, decided, importedBroker, replicated, staged } from '../../support/rows.ts';

const rows = () => ({
  brokers: [importedBroker('b1', { incarnation: 1 }), importedBroker('b2', { registeredAtMs: 7_000 })],
  resources: [replicated('s', 2)],
  assignments: [
    assignment('stream:s/0', ['b1', 'b2'], { generation: 9, epoch: 4 }),
    assignment('stream:s/1', ['b2', 'b1'], { inSync: ['b2'] }),
  ],
});

describe('an import', () => {
  it('is invisible until its commit, and then one revision', () => {
    const h = new Harness();
    const [part, commit] = importOf(rows(), { policy: { ...DEFAULT_POLICY, paused: true } });
    const seen: number[] = [];
    h.ring.subscribe(
      0,
      (set) => seen.push(set.changes.length),
      () => undefined,
    );
    h.ok(part);
    expect(h.state.revision).toBe(0);
    expect(h.state.brokers.size).toBe(0);
    expect(h.ok(commit)).toEqual({ brokers: 2, resources: 1, assignments: 2 });
    expect(seen).toEqual([6]);
    expect(drained(exportCluster(h.state, 7))).toEqual({
      version: 1,
      timeMs: 7,
      ...rows(),
      brokers: [rows().brokers[0], { ...rows().brokers[1], registeredAtMs: 0 }],
      policy: { ...DEFAULT_POLICY, paused: true },
    });
    expect(h.state.maxGeneration).toBe(9);
    expect(h.state.firstRegisteredAtMs).toBe(0);
  });

  it('keeps a fenced move when its destination registers for the first time', () => {
    const h = new Harness();
    const move = { ...staged(), step: 'fenced' as const };
    const fenced = assignment('stream:s/0', ['b1', 'b2'], { state: 'draining', move });
    for (const command of importOf({ ...rows(), assignments: [fenced] })) h.ok(command);
    h.register('b2');
    expect(h.assignment()).toMatchObject({
      state: 'draining',
      stagedIncarnation: h.broker('b2').incarnation,
    });
    h.register('b2', { storeId: 'another' });
    expect(h.assignment().stagedIncarnation).toBe(h.broker('b2').incarnation - 1);
  });

  it('refuses a part whose number is too high for a commit', () => {
    const h = new Harness();
    const part = (number: number) => ({ ...importOf(rows())[0], part: number }) as never;
    h.ok(part(MAX_IMPORT_PARTS - 1));
    expect(h.refused(part(MAX_IMPORT_PARTS)).code).toBe('limit_exceeded');
  });

  it('drops the failures of the old cluster', () => {
    const failures = [{ to: 'b2', times: 2, atMs: 1 }];
    const h = new Harness();
    for (const command of importOf({
      ...rows(),
      assignments: [assignment('stream:s/0', ['b1', 'b2'], { failures })],
    }))
      h.ok(command);
    expect(h.assignment()).not.toHaveProperty('failures');
  });

  it('drops the aims of the old cluster, and asks for a layout', () => {
    const h = new Harness();
    const aim = { leader: 'b2', replicas: ['b1', 'b2'], reason: 'balance' } as const;
    for (const command of importOf({
      ...rows(),
      assignments: [assignment('stream:s/0', ['b1', 'b2'], { aim })],
    }))
      h.ok(command);
    expect(h.assignment()).not.toHaveProperty('aim');
    expect(h.state.events).toMatchObject([{ cause: { event: 'imported' } }]);
  });

  it('does not change the cluster time', () => {
    for (const nowMs of [0, 500, 7_000, 30_000]) {
      const h = new Harness();
      h.timeMs = nowMs;
      for (const command of importOf(rows())) h.ok(command);
      expect(h.state.timeMs).toBe(nowMs);
    }
  });

  /** Imports rows with these times into a cluster at `nowMs`. Returns their times there. */
  const dated = (
    times: { registeredAtMs: number; downSinceMs: number; startedAtMs: number; progressAtMs: number },
    { nowMs, timeMs }: { nowMs: number; timeMs: number | null },
  ) => {
    const { registeredAtMs, downSinceMs, ...ofMove } = times;
    const h = new Harness();
    h.timeMs = nowMs;
    const brokers = [
      importedBroker('b1', { registeredAtMs, lifecycle: 'down', downSinceMs }),
      importedBroker('b2'),
    ];
    const move = { ...staged(), ...ofMove };
    const assignments = [assignment('stream:s/0', ['b1', 'b2'], { move })];
    for (const command of importOf({ ...rows(), brokers, assignments }, { timeMs })) h.ok(command);
    const { move: moved } = h.assignment();
    return {
      state: h.state,
      registeredAtMs: h.broker('b1').registeredAtMs,
      downSinceMs: h.broker('b1').downSinceMs,
      startedAtMs: moved?.startedAtMs,
      progressAtMs: moved?.progressAtMs,
    };
  };
  const DAY_MS = 86_400_000;

  it('keeps a missing time of registration at 0', () => {
    const times = { registeredAtMs: 0, downSinceMs: 0, startedAtMs: 0, progressAtMs: 0 };
    expect(dated(times, { nowMs: 2 * DAY_MS, timeMs: DAY_MS }).registeredAtMs).toBe(0);
  });

  it.each([
    ['an older', 30 * DAY_MS, 2 * DAY_MS],
    ['a younger', DAY_MS, 40 * DAY_MS],
  ])('from %s cluster keeps how long ago each event was', (_which, timeMs, nowMs) => {
    const ages = { registeredAtMs: 9_000, downSinceMs: 4_000, startedAtMs: 2_000, progressAtMs: 500 };
    const ago = (at: number) =>
      Object.fromEntries(Object.entries(ages).map(([key, age]) => [key, at - age])) as typeof ages;
    expect(dated(ago(timeMs), { nowMs, timeMs })).toMatchObject(ago(nowMs));
    // Without `timeMs`, the latest time in the rows counts as the time of the export.
    expect(dated(ago(timeMs), { nowMs, timeMs: null })).toMatchObject(ago(nowMs + 500));
  });

  it('gives no row a time below 0 or after now', async () => {
    const time = fc.nat(40 * DAY_MS);
    await fc.assert(
      fc.property(time, time, time, time, time, fc.option(time), (a, b, c, d, nowMs, timeMs) => {
        const given = { registeredAtMs: a, downSinceMs: b, startedAtMs: c, progressAtMs: d };
        const { state, ...found } = dated(given, { nowMs, timeMs });
        expect(state.timeMs).toBe(nowMs);
        const inOrder = (times: object): string[] =>
          Object.entries(times)
            .sort(([, x], [, y]) => x - y)
            .map(([key]) => key);
        for (const ms of Object.values(found)) {
          expect(ms).toBeGreaterThanOrEqual(0);
          expect(ms).toBeLessThanOrEqual(nowMs);
        }
        const ordered = inOrder(given).map((key) => found[key as keyof typeof found] ?? -1);
        if (a > 0) expect(ordered).toEqual([...ordered].sort((x, y) => x - y));
        else expect(found.registeredAtMs).toBe(0);
      }),
    );
  });

  it('in several parts gives the same state as in one', () => {
    const one = new Harness();
    for (const command of importOf(rows())) one.ok(command);
    const parted = new Harness();
    const { brokers, resources, assignments } = rows();
    const empty = { brokers: [], resources: [], assignments: [] };
    parted.ok({ type: 'importPart', importId: 'x', part: 1, ...empty, assignments });
    parted.ok({ type: 'importPart', importId: 'x', part: 0, ...empty, brokers, resources });
    parted.ok({ type: 'importPart', importId: 'x', part: 0, ...empty, brokers, resources });
    parted.ok({
      type: 'importCommit',
      importId: 'x',
      parts: 2,
      timeMs: null,
      policy: DEFAULT_POLICY,
      overwrite: false,
    });
    expect(drained(exportCluster(parted.state, 0))).toEqual(drained(exportCluster(one.state, 0)));
  });

  it('with a missing or an extra part is refused', () => {
    const h = new Harness();
    const [part, commit] = importOf(rows(), { parts: 2 });
    h.ok(part);
    expect(h.refused(commit)).toMatchObject({ code: 'not_found' });
    expect(h.refused({ ...commit, parts: 0 } as typeof commit)).toMatchObject({ code: 'not_found' });
  });

  it('of rows that do not fit together changes nothing', () => {
    const h = new Harness();
    const bad = rows();
    bad.assignments.push(assignment('stream:s/2', ['b1']));
    const [part, commit] = importOf(bad);
    h.ok(part);
    expect(h.refused(commit)).toMatchObject({
      code: 'invalid_argument',
      message: expect.stringMatching(/stream:s\/2: stream:s has 2 shards/),
    });
    expect(h.state.brokers.size + h.state.resources.size + h.state.assignments.size).toBe(0);
  });

  it('into a cluster with resources needs overwrite, even if it has no broker', () => {
    const h = new Harness();
    h.create('kept');
    const [part, commit] = importOf(rows());
    h.ok(part);
    expect(h.refused(commit)).toMatchObject({ code: 'refused' });
    expect([...h.state.resources.keys()]).toEqual(['stream:kept']);
  });

  it('into a cluster in use needs overwrite', () => {
    const h = new Harness();
    h.register('b9');
    const [part, commit] = importOf(rows());
    h.ok(part);
    expect(h.refused(commit)).toMatchObject({ code: 'refused', message: expect.stringMatching(/overwrite/) });
    expect([...h.state.brokers.keys()]).toEqual(['b9']);
  });

  it('over a cluster in use starts every counter above all earlier ones', () => {
    const h = new Harness();
    for (const id of ['b1', 'b2']) h.register(id);
    h.register('b1');
    h.create('s');
    h.place({ next: decided(['b1', 'b2']) });
    h.confirm('b1');
    const { maxGeneration } = h.state;
    for (const command of importOf(rows(), { overwrite: true })) h.ok(command);
    expect(h.broker('b1')).toMatchObject({ incarnation: 3, imported: true, storeId: null });
    expect(h.assignment()).toMatchObject({ generation: maxGeneration + 1, epoch: maxGeneration + 1 });
    expect(h.register('b1')).toMatchObject({ incarnation: 4 });
  });

  it('over a cluster in use gives no broker the incarnation of a running process', () => {
    const h = new Harness();
    const { incarnation } = h.register('b1');
    for (const command of importOf(
      { ...rows(), brokers: [importedBroker('b1'), importedBroker('b2')] },
      { overwrite: true },
    )) {
      h.ok(command);
    }
    expect(h.broker('b1').incarnation).toBe(incarnation + 1);
    expect(h.broker('b2').incarnation).toBe(incarnation + 1);
  });

  it.each(['report', 'confirm'] as const)('refuses a %s of a broker that has not registered yet', (type) => {
    const h = new Harness();
    for (const command of importOf(rows())) h.ok(command);
    const { incarnation } = h.broker('b1');
    const shard = { shard: 'stream:s/0', generation: 9 };
    const command =
      type === 'confirm'
        ? { type, broker: 'b1', incarnation, shards: [shard] }
        : { type, broker: 'b1', incarnation, shards: [{ ...shard, inSync: ['b1'], drained: false }] };
    expect(h.refused(command)).toMatchObject({ code: 'must_register' });
    expect(h.assignment()).toMatchObject({ generation: 9, inSync: ['b1', 'b2'] });
  });

  it('continues the moves of the file, which take up slots', () => {
    const h = new Harness();
    const given = rows();
    const [first] = given.assignments;
    if (first === undefined) throw new Error('no row');
    const move = {
      role: 'leader',
      from: 'b1',
      to: 'b2',
      step: 'staged',
      reason: 'balance',
      copied: false,
      drops: null,
      startedAtMs: 0,
      progressAtMs: 0,
    } as const;
    given.assignments[0] = { ...first, move };
    for (const command of importOf(given)) h.ok(command);
    expect(h.assignment().stagedIncarnation).toBe(0);
    const other = decided(['b2', 'b1'], {
      inSync: ['b2'],
      state: 'active',
      move: { ...move, from: 'b2', to: 'b1' },
    });
    expect(h.place({ shard: 'stream:s/1', step: 'stage', next: other }).result).toBe('limit_exceeded');
    h.register('b2');
    expect(h.assignment()).toMatchObject({ stagedIncarnation: 1, inSync: ['b1', 'b2'] });
  });

  it('that is not committed is dropped when too many others start', () => {
    const h = new Harness();
    const [part, commit] = importOf(rows(), { importId: 'old' });
    h.ok(part);
    for (let i = 0; i < MAX_STAGED_IMPORTS; i++) h.ok(importOf({}, { importId: `new${i}` })[0]);
    expect(h.refused(commit).code).toBe('not_found');
    h.ok(importOf({}, { importId: 'new0' })[1]);
  });
});
