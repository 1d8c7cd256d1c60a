import { Counter, Gauge, Registry } from 'prom-client';
import { describe, expect, it } from 'vitest';
import type { Worker, WorkerEvent } from '../../../../src/client/index.ts';
import { sleep } from '../../../../src/platform/waits.ts';
import { Latch, outcomeOf } from '../../../support/fakes/scripted-net.ts';
import { ServiceWorld } from '../../../support/worlds/service-world.ts';

const resources = { jobs: { shards: 1 } };
const NOT_OWNER = { code: 'unavailable', data: { reason: 'not_owner' } };
const metric = (worker: Pick<Worker, 'metrics'>, name: string) =>
  worker.metrics().find((each) => each.name === `evenkeel_worker_${name}`)?.value;

/** w1 owns the only shard, and w2 stands by. The state of a shard is the id of its worker. A move hands over at once. */
async function pair(handOverMs = 5_000) {
  const world = await ServiceWorld.start();
  const log: string[] = [];
  const join = (id: string) =>
    world.worker(id, {
      resources,
      handOverMs,
      moveWaitMs: 0,
      onActivate: () => (log.push(`${id} activates`), id),
      onDeactivate: ({ state, signal }) => log.push(`${state} ${signal.aborted ? 'drops' : 'saves'}`),
    });
  const w1 = await join('w1');
  await world.until('the shard', () => log.length === 1);
  const w2 = await join('w2');
  const gate = new Latch();
  gate.block();
  const signals: AbortSignal[] = [];
  const request = outcomeOf(
    w1.run('jobs', 'a', async ({ state, signal }) => {
      signals.push(signal);
      await gate.pass();
      log.push('request ends');
      return state;
    }),
  );
  return { world, log, w1, w2, gate, request, signal: signals[0]! };
}

describe('run', () => {
  it('finishes before its shard leaves, and is refused from the start of the hand-over', async () => {
    const { world, log, w1, w2, gate, request, signal } = await pair();
    await expect(w2.run('jobs', 'a', () => 1)).rejects.toMatchObject(NOT_OWNER);
    await world.call('move.start', { shard: 'jobs/0', to: 'w2' });
    await world.advance(3_000);
    await expect(w1.run('jobs', 'a', () => 1)).rejects.toMatchObject(NOT_OWNER);
    expect([log, signal.aborted, metric(w1, 'requests_in_flight')]).toEqual([['w1 activates'], false, 1]);
    gate.release();
    await world.until('the new owner', () => log.length === 4);
    expect([request.now, log]).toEqual(['w1', ['w1 activates', 'request ends', 'w1 saves', 'w2 activates']]);
    expect(await w2.run('jobs', 'a', ({ state }) => state)).toBe('w2');
  });

  it('is told, and no longer waited for, after handOverMs; the shard is saved without it', async () => {
    const { world, log, w1, gate, signal, request } = await pair(300);
    await world.outcome(w1.close());
    await world.until('the new owner', () => log.includes('w2 activates'));
    expect([signal.aborted, metric(w1, 'hand_over_timeouts_total')]).toEqual([true, 1]);
    gate.release();
    await world.advance(1);
    expect(log.slice(1)).toEqual(['w1 saves', 'w2 activates', 'request ends']);
    expect([request.now, await w1.stopped]).toMatchObject([{ code: 'outcome_unknown' }, null]);
  });

  it('is told before the lease ends, also in the middle of a hand-over', async () => {
    const { world, w1, signal } = await pair(9_000);
    await world.call('move.start', { shard: 'jobs/0', to: 'w2' });
    await world.until('the fence', () => w1.shards().length === 0);
    for (const { process } of world.nodes) process.stall();
    await world.advance(3_500);
    expect([signal.aborted, w1.state]).toEqual([true, 'withoutLease']);
  });

  it('finishes before the last worker closes', async () => {
    const { world, log, w1, w2, gate, signal } = await pair();
    await world.outcome(w2.close());
    const closed = w1.close();
    await world.advance(2_000);
    expect([w1.state, signal.aborted]).toEqual(['closing', false]);
    gate.release();
    await world.outcome(closed);
    expect([log.slice(1), await w1.stopped]).toEqual([['request ends', 'w1 saves'], null]);
  });

  it('waits for onActivate, is refused if that fails, and passes its own errors on', async () => {
    const world = await ServiceWorld.start();
    const { clock } = world.process('handlers');
    let calls = 0;
    const w1 = await world.worker('w1', {
      resources,
      async onActivate() {
        await sleep(clock, 100);
        if (++calls === 1) throw new Error('no database');
        return calls;
      },
    });
    const ask = async () => {
      await world.until('the shard', () => w1.shards().length === 1);
      return world.outcome(w1.run('jobs', 'a', ({ state }) => state));
    };
    await expect(ask()).rejects.toMatchObject(NOT_OWNER);
    expect(await ask()).toBe(2);
    await expect(w1.run('jobs', 'a', () => Promise.reject(new Error('mine')))).rejects.toThrow('mine');
    expect([w1.shards().length, metric(w1, 'handler_failures_total')]).toEqual([1, 1]);
  });
});

describe('a worker', () => {
  it('starts each shard in a turn of its own, so that heartbeats get through', async () => {
    const world = await ServiceWorld.start();
    const process = world.process('w1');
    const turns: number[] = [];
    let turn = 0;
    const { clock } = process;
    await world.workers(['w1'], {
      clock: {
        now: () => clock.now(),
        wallNow: () => clock.wallNow(),
        setTimeout: (callback, ms) => clock.setTimeout(callback, ms),
        clearTimeout: (timer) => clock.clearTimeout(timer),
        defer: (callback) => clock.defer(() => (turn++, callback())),
      },
      onShard: () => void turns.push(turn),
    });
    expect(new Set(turns).size).toBe(8);
  });

  it('tells of its states and shards, and counts them for prom-client', async () => {
    const world = await ServiceWorld.start();
    const events: WorkerEvent[] = [];
    const w1 = await world.worker('w1', { resources, onEvent: (event) => events.push(event) });
    await world.until('the shard', () => w1.shards().length === 1);
    for (const { process } of world.nodes) process.stall();
    await world.advance(4_000);
    for (const { process } of world.nodes) process.resume(true);
    await world.until('the shard', () => w1.shards().length === 1);
    const registry = new Registry();
    for (const { name, help, type, value } of w1.metrics())
      new (type === 'counter' ? Counter : Gauge)({ name, help, registers: [registry] }).inc(value);
    expect(await registry.metrics()).toMatch(
      /worker_shards 1\n[^]*acquired_total 2\n[^]*leases_lost_total 1\n/,
    );
    await world.outcome(w1.close());
    expect(events.map((event) => (event.type === 'state' ? event.state : event.type)).join(' ')).toBe(
      'serving acquired activated withoutLease released serving acquired activated closing released stopped',
    );
  });

  it('counts the failures and the time of requests, and their wait for a shard that starts', async () => {
    const world = await ServiceWorld.start();
    const activation = new Latch();
    activation.block();
    let isActivating = false;
    const w1 = await world.worker('w1', {
      resources,
      onActivate: () => ((isActivating = true), activation.pass()),
    });
    await world.until('the activation', () => isActivating);
    const slow = w1.run('jobs', 'a', () => sleep(w1.process.clock, 2_000));
    await world.advance(300);
    activation.release();
    await world.outcome(slow);
    await expect(
      world.outcome(w1.run('jobs', 'a', () => Promise.reject(new Error('a bug')))),
    ).rejects.toThrow('a bug');
    expect([metric(w1, 'requests_completed_total'), metric(w1, 'request_failures_total')]).toEqual([2, 1]);
    expect(metric(w1, 'request_duration_seconds_total')).toBeCloseTo(2, 1);
    expect(metric(w1, 'request_wait_seconds_total')).toBeCloseTo(0.3, 1);
  });

  it('has stopped, with the cause, once another process has replaced it', async () => {
    const world = await ServiceWorld.start();
    const first = await world.worker('w1');
    first.process.stall();
    await world.advance(7_000);
    await world.worker('w1');
    first.process.resume(true);
    expect(await world.outcome(first.stopped)).toMatchObject({ code: 'stale_incarnation' });
    expect([first.state, first.shards()]).toEqual(['stopped', []]);
  });
});
