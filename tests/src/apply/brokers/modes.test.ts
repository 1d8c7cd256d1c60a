import { beforeEach, describe, expect, it } from 'vitest';
import type { Mode, Override, ClusterFile } from '../../../../placement/model/index.ts';
import { exportCluster } from '../../../../src/cluster-file/index.ts';
import type { Command } from '../../../../src/command/index.ts';
import { brokersToForget } from '../../../../src/control/upkeep/forget.ts';
import { DEFAULT_BROKER_TIMINGS } from '../../../../src/control/index.ts';
import { broker } from '../../../support/rows.ts';
import { Harness, importOf } from '../harness.ts';

const MINUTE = 60_000;
const YEAR = 365 * 24 * 60 * MINUTE;

let h: Harness;
beforeEach(() => {
  h = new Harness();
  for (const id of ['b1', 'b2']) h.register(id, { zone: 'a', labels: { disk: 'hdd', rack: '7' } });
});

const mode = (name: Mode, forMs: number | null, over = {}): Command => ({
  type: 'setMode',
  broker: 'b1',
  mode: name,
  forMs,
  reason: '',
  ...over,
});
const set = (change: Override): Command => ({ type: 'overrideBroker', broker: 'b1', change });
const lastEvent = () => h.state.events.at(-1)?.cause.event;

function down(unplanned = true): void {
  const { incarnation } = h.broker('b1');
  h.ok({
    type: 'setLifecycle',
    broker: 'b1',
    incarnation,
    lifecycle: 'down',
    silentSinceMs: h.timeMs,
    unplanned,
  });
}

function pass(ms: number): void {
  h.timeMs += ms;
  h.ok({ type: 'endModes' });
}

/** Returns the minutes of quiet time that b1 has after it went down and came back. */
function flap(afterMs = MINUTE, unplanned = true): number {
  pass(afterMs);
  down(unplanned);
  h.register('b1');
  return ((h.broker('b1').damping?.untilMs ?? h.timeMs) - h.timeMs) / MINUTE;
}

describe.each(['maintenance', 'cordon'] as const)('%s', (name) => {
  it('outlasts a registration, can be prolonged, and ends at its time', () => {
    expect(h.ok(mode(name, 100, { reason: 'kernel' }))).toEqual({ wasOn: false });
    expect(lastEvent()).toBe(`${name}_began`);
    h.register('b1', { storeId: 'another' });
    pass(50);
    expect(h.ok(mode(name, 100))).toEqual({ wasOn: true });
    pass(99);
    expect(h.broker('b1')[name]).toEqual({ untilMs: 150, reason: 'kernel' });
    pass(1);
    expect(h.broker('b1')).not.toHaveProperty(name);
    expect(lastEvent()).toBe(`${name}_ended`);
    const { revision } = h.state;
    expect(h.do(mode(name, null))).toEqual({ ok: true, revision, value: { wasOn: false } });
  });

  it('cannot begin on the last broker that takes shards, but can be prolonged and ended there', () => {
    h.ok(mode(name, 100));
    expect(h.refused(mode(name, 100, { broker: 'b2' })).code).toBe('refused');
    h.ok({ type: 'setDrain', broker: 'b2', drain: true });
    h.ok(mode(name, 200));
    h.ok(mode(name, null));
    expect(h.refused(mode(name, 100)).message).toMatch(/no broker could take a shard/);
  });

  it('has limits for its time and its reason', () => {
    h.ok(mode(name, YEAR, { reason: 'é'.repeat(128) }));
    for (const over of [{ forMs: 0 }, { forMs: YEAR + 1 }, { reason: `${'é'.repeat(128)}x` }])
      expect(h.refused(mode(name, 1, over)).code).toBe('limit_exceeded');
    expect(h.refused(mode(name, 1, { reason: 'a\nb' })).code).toBe('invalid_argument');
  });

  it('is neither exported nor imported once its time is over', () => {
    h.ok(mode(name, 100));
    const exported = (nowMs: number): ClusterFile => {
      const steps = exportCluster(h.state, nowMs);
      for (let step = steps.next(); ; step = steps.next()) if (step.done === true) return step.value;
    };
    expect(exported(100).brokers[0]).not.toHaveProperty(name);
    const commands = importOf({ brokers: exported(99).brokers }, { timeMs: 100, overwrite: true });
    for (const command of commands.slice(0, -1)) h.ok(command);
    expect(h.refused(commands.at(-1)!).message).toMatch(`its ${name} ended at 100 ms`);
  });

  it('has the same time left after an import, and at most a year', () => {
    h.timeMs = 50;
    const brokers = [9_100, 9 * YEAR].map((untilMs, i) =>
      broker(`b${i}`, { [name]: { untilMs, reason: '' } }),
    );
    for (const command of importOf({ brokers }, { timeMs: 9_000, overwrite: true })) h.ok(command);
    expect(brokers.map(({ id }) => h.broker(id)[name]?.untilMs)).toEqual([150, YEAR + 50]);
  });
});

it.each([mode('maintenance', YEAR), mode('cordon', YEAR), set({ weight: 2 })])(
  'a broker is not forgotten after %j',
  (command) => {
    const forgotten = () => brokersToForget(h.state, YEAR / 2, DEFAULT_BROKER_TIMINGS).length;
    down();
    expect(forgotten()).toBe(1);
    h.ok(command);
    expect(forgotten()).toBe(0);
  },
);

describe('damping', () => {
  it('begins with the first down, and doubles up to its limit', () => {
    const quiet = Array.from({ length: 20 }, () => flap());
    expect(quiet.slice(0, 8)).toEqual([2, 4, 8, 16, 32, 64, 64, 64]);
    expect(h.broker('b1').downsAtMs).toHaveLength(16);
    expect([flap(63 * MINUTE), flap(64 * MINUTE)]).toEqual([64, 2]);
  });

  it('counts only the downs within the window', () => {
    expect([flap(), flap(30 * MINUTE), flap(30 * MINUTE - 1)]).toEqual([2, 2, 4]);
  });

  it('ignores planned stops and downs in maintenance', () => {
    expect([flap(), flap(), flap(4 * MINUTE, false)]).toEqual([2, 4, 0]);
    h.ok(mode('maintenance', YEAR));
    expect(flap()).toBe(0);
  });

  it.each([
    [8, [0, 0, 0]],
    [9, [0, 2, 4]],
  ])('at cluster version %i follows the ends of a time as unreachable with %j minutes', (to, quiet) => {
    h.ok({ type: 'raiseVersion', to });
    h.ok({ type: 'setPolicy', expectedRevision: null, patch: { dampAfterDowns: 1 } });
    const { incarnation } = h.broker('b1');
    const cut = (): number => {
      pass(MINUTE);
      for (const unreachable of [true, false, false])
        h.ok({ type: 'setCondition', broker: 'b1', incarnation, unreachable });
      return ((h.broker('b1').damping?.untilMs ?? h.timeMs) - h.timeMs) / MINUTE;
    };
    expect([cut(), cut(), cut()]).toEqual(quiet);
  });

  it('starts from zero after an operator has ended it', () => {
    expect([flap(), flap()]).toEqual([2, 4]);
    h.ok(mode('damping', null));
    expect(flap()).toBe(2);
  });

  it.each([
    [{ dampForMs: 0 }, [0, 0, 0]],
    [{ dampForMs: MINUTE }, [1, 2, 4]],
    [{ dampAfterDowns: 2 }, [0, 0, 2]],
    [{ dampAfterDowns: 1, dampWindowMs: MINUTE }, [0, 0, 0]],
    [{ restoreAfterMs: 0 }, [0, 4, 8]],
  ])('follows the policy %j', (patch, quiet) => {
    h.ok({ type: 'setPolicy', expectedRevision: null, patch });
    expect([flap(), flap(), flap()]).toEqual(quiet);
  });
});

describe('an override', () => {
  it('outlasts registrations, and gives way to the last one when it is unset', () => {
    h.ok(set({ weight: 2, zone: null }));
    h.ok(set({ weight: 3 }));
    expect(h.broker('b1').registered).toEqual({ weight: 1, zone: 'a' });
    h.register('b1', { weight: 5, zone: 'b', maxShards: 9 });
    expect(h.broker('b1')).toMatchObject({ weight: 3, zone: null, maxShards: 9 });
    h.ok(set({ unset: ['weight', 'maxShards'] }));
    expect(h.broker('b1')).toMatchObject({ weight: 5, zone: null, maxShards: 9 });
    h.ok(set({ unset: ['zone'] }));
    expect(h.broker('b1').zone).toBe('b');
    expect(h.broker('b1')).not.toHaveProperty('registered');
  });

  it('of labels changes those in force, and is an event', () => {
    h.ok(set({ labels: { rack: null, tier: '1' } }));
    expect(lastEvent()).toBe('broker_changed');
    h.register('b1', { labels: { disk: 'ssd' } });
    expect(h.broker('b1').labels).toEqual({ disk: 'hdd', tier: '1' });
    h.ok(set({ unset: ['labels'] }));
    expect(h.broker('b1').labels).toEqual({ disk: 'ssd' });
  });

  it('cannot pass the limit of labels in two steps', () => {
    h.ok(set({ labels: { a: 'x'.repeat(3_000) } }));
    expect(h.refused(set({ weight: 2, labels: { b: 'x'.repeat(3_000) } })).code).toBe('limit_exceeded');
    expect(h.broker('b1').weight).toBe(1);
  });
});
