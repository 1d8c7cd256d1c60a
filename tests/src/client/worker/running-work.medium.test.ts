import { once } from 'node:events';
import { describe, expect, it } from 'vitest';
import { workerLabel } from '../../../../placement/model/broker/workers.ts';
import { BrokerClient, shardOf, stateByKey } from '../../../../src/client/index.ts';
import { sleep } from '../../../../src/platform/waits.ts';
import { runCli } from '../../../support/worlds/cli.ts';
import { ServiceWorld } from '../../../support/worlds/service-world.ts';

const SHARDS = 8;

function keyIn(shard: number, nth = 0): string {
  for (let n = 0, left = nth; ; n++) if (shardOf(`k${n}`, SHARDS) === shard && left-- === 0) return `k${n}`;
}

/** Starts the workers a and b. `shard` belongs to a, and balancing is paused. */
async function start(options = {}) {
  const world = await ServiceWorld.start();
  const [a, b] = await world.workers(['a', 'b'], options);
  await world.advance(2_000);
  const { shard } = a.shards()[0]!;
  const now = () => world.world.nowMs;
  const clock = world.process('callers').clock;
  /** Runs work on whichever worker owns the key. Returns how long it waited to begin, or `cut`. */
  async function request(key: string, work: number | ((shard) => unknown), how = {}) {
    const sentAtMs = now();
    for (let waitedMs: number | undefined; ; await sleep(clock, 5)) {
      const owner = [...world.joined.values()].find((worker) => worker.owns('jobs', key));
      const run = async (served: { signal: AbortSignal }) => {
        waitedMs = now() - sentAtMs;
        await (typeof work === 'number' ? sleep(clock, work) : work(served));
        return served.signal.aborted;
      };
      const isCut = await owner?.run('jobs', key, run, how).catch(() => true);
      if (waitedMs !== undefined) return isCut === true ? 'cut' : waitedMs;
    }
  }
  /** Sends requests at a steady rate. The returned function stops that, and returns the longest wait, or `cut`. */
  function steadily(everyMs: number, send: (nth: number) => Promise<number | 'cut'>) {
    const sent: Promise<number | 'cut'>[] = [];
    const end = new AbortController();
    void (async () => {
      for (; !end.signal.aborted; await sleep(clock, everyMs)) sent.push(send(sent.length));
    })();
    return async () => {
      end.abort();
      const waits = await world.outcome(Promise.all(sent));
      return waits.includes('cut') ? 'cut' : Math.max(...(waits as number[]));
    };
  }
  const key = keyIn(shard);
  const move = async () => {
    await world.call('placement.pause');
    await world.call('move.start', { shard: `stream:jobs/${shard}`, to: 'b' });
  };
  /** Returns how long it takes from now until b owns the shard. */
  async function movedInMs(boundMs = 400_000) {
    const fromMs = now();
    await world.until('the move', () => b.owns('jobs', key) !== null, boundMs);
    return now() - fromMs;
  }
  const sleepFor = (ms: number) => sleep(clock, ms);
  return { world, a, b, shard, key, now, sleepFor, request, steadily, move, movedInMs };
}

describe('a planned move', () => {
  it('waits for a long request, and holds the other keys of the shard back for a second at most', async () => {
    const { world, shard, key, request, steadily, move, movedInMs } = await start();
    const long = request(key, 60_000);
    const stop = steadily(100, () => request(keyIn(shard, 1), 20));
    await world.advance(1_000);
    await move();

    expect(await movedInMs()).toBeLessThan(59_500);
    expect(await long).toBe(0);
    expect(await stop()).toBeLessThanOrEqual(1_000);
  });

  it.each([
    [{}, 300_000],
    [{ moveWaitMs: 20_000 }, 20_000],
    [{ moveWaitMs: 0 }, 0],
  ])('hands over at its limit, with %o', async (options, limitMs) => {
    const { key, request, move, movedInMs } = await start(options);
    const endless = request(key, ({ signal }) => once(signal, 'abort'));
    await move();

    expect(Math.round((await movedInMs()) / 1_000)).toBe(limitMs / 1_000 + 5);
    expect(await endless).toBe('cut');
  });

  it('takes no longer under steady short requests than one that does not wait', async () => {
    const times = [];
    for (const options of [{}, { moveWaitMs: 0 }]) {
      const { world, shard, request, steadily, move, movedInMs } = await start(options);
      const stop = steadily(10, (nth) => request(keyIn(shard, nth % 5), 200));
      await world.advance(1_000);
      await move();
      times.push(await movedInMs());
      expect(await stop()).toBeLessThan(400);
    }

    expect(times[0]).toBeLessThan(times[1]! + 50);
  });

  it('drains overlapping requests of a few seconds at the second attempt', async () => {
    const { world, key, request, steadily, move, movedInMs } = await start();
    const stop = steadily(200, () => request(key, 3_000));
    await world.advance(4_000);
    await move();

    expect(await movedInMs()).toBeLessThan(6_500);
    expect(await stop()).toBeLessThan(3_500);
  });

  it('counts requests that are queued for a turn as new work', async () => {
    const { world, key, request, move, movedInMs } = await start();
    const queued = Array.from({ length: 50 }, () => request(key, 300, { ordered: true }));
    await move();

    expect(await movedInMs()).toBeLessThan(500);
    expect(await world.outcome(Promise.all(queued))).not.toContain('cut');
  });

  it('lets running work start more work in its own shard', async () => {
    const { world, a, shard, key, sleepFor, request, move, movedInMs } = await start();
    const nested = async () => {
      await sleepFor(100);
      await a.run('jobs', keyIn(shard, 1), () => sleepFor(100));
    };
    const outer = request(key, nested);
    await move();

    expect(await movedInMs()).toBeLessThan(500);
    expect(await world.outcome(outer)).toBe(0);
  });

  it('is not delayed by long polls that end at `leaving`, nor by background work', async () => {
    const onShard = ({ signal }: { signal: AbortSignal }) => once(signal, 'abort');
    const { world, key, request, move, movedInMs } = await start({ onShard });
    const poll = request(key, ({ leaving }) => once(leaving, 'abort'));
    await world.advance(10_000);
    await move();

    expect(await movedInMs()).toBeLessThan(100);
    expect(await poll).toBe(0);
  });

  it('is not delayed by the overlapping runs of background work', async () => {
    let turn = async (_shard: number): Promise<unknown> => new Promise(() => {});
    const armed = Promise.withResolvers<void>();
    const loop = async (shard: number, signal: AbortSignal) => {
      for (await armed.promise; !signal.aborted;) await turn(shard);
    };
    const onShard = ({ shard, signal }) => Promise.all([loop(shard, signal), loop(shard, signal)]);
    const { world, a, sleepFor, move, movedInMs } = await start({ onShard });
    let turns = 0;
    turn = (shard) =>
      a.run('jobs', keyIn(shard), () => sleepFor(90 + (turns++ % 7))).catch(() => sleepFor(90));
    armed.resolve();
    await world.advance(1_000);
    await move();

    expect(await movedInMs()).toBeLessThan(300);
  });

  it('is not delayed by a poll that running work starts during the hold', async () => {
    const { a, key, sleepFor, request, move, movedInMs } = await start();
    const poll = () => a.run('jobs', key, ({ leaving }) => leaving.aborted || once(leaving, 'abort'));
    void request(key, () => sleepFor(200).then(poll));
    await move();

    expect(await movedInMs()).toBeLessThan(500);
  });

  it('is not delayed by a run that `onShard` ends at its own signal', async () => {
    const armed = Promise.withResolvers();
    const onShard = async ({ shard, signal }) => {
      const worker = await armed.promise;
      if (worker.owns('jobs', keyIn(shard)))
        await worker.run('jobs', keyIn(shard), () => once(signal, 'abort'));
    };
    const { world, a, move, movedInMs } = await start({ onShard });
    armed.resolve(a);
    await world.advance(2_000);
    await move();

    expect(await movedInMs()).toBeLessThan(100);
  });

  it('gives a poll that begins during the wait a `leaving` of its own', async () => {
    const { world, key, now, request, move, movedInMs } = await start();
    void request(key, 20_000);
    await move();
    await world.advance(5_000);
    const beganAtMs = now();
    const poll = request(key, ({ leaving }) => once(leaving, 'abort')).then(now);

    expect(await movedInMs()).toBeLessThan(15_100);
    expect((await poll) - beganAtMs).toBeGreaterThan(14_000);
  });

  it('lets idle shards leave at once, however many moves wait', async () => {
    const world = await ServiceWorld.start();
    const resources = { jobs: { shards: 64 } };
    const [a] = await world.workers(['a'], { resources });
    await world.worker('b', { resources });
    await world.until('equal shares', () => a.shards().length === 32);
    const { clock } = world.process('callers');
    const keys = Array.from({ length: 2_000 }, (_, n) => `k${n}`).filter((key) => a.owns('jobs', key));
    const busy = [...new Map(keys.map((key) => [shardOf(key, 64), key])).values()].slice(0, 24);
    for (const key of busy) void a.run('jobs', key, () => sleep(clock, 100_000));
    await world.advance(2_000);
    await world.call('broker.drain', { id: 'a' });
    await world.advance(5_000);

    expect(a.shards()).toHaveLength(24);
  });

  it('does not wait if the owner is evicted', async () => {
    const { world, key, request, movedInMs } = await start();
    void request(key, 100_000);
    await world.call('broker.evict', { id: 'a' });

    expect(await movedInMs()).toBeLessThan(15_000);
  });

  it('ends its wait if the owner is damped', async () => {
    const { world, key, request, move, movedInMs } = await start();
    void request(key, 100_000);
    await move();
    await world.advance(3_000);
    const { node } = world.leader(world.nodes)!.running;
    const { incarnation } = node.state.brokers.get('a')!;
    const verdict = { type: 'judgeWorker', broker: 'a', incarnation, verdict: 'fails' } as const;
    await world.outcome(node.propose(verdict, { deadlineMs: 10_000 }));

    expect(await movedInMs()).toBeLessThan(6_000);
  });

  it('fences a worker that speaks only the protocol at once', async () => {
    const world = await ServiceWorld.start();
    await world.workers(['a']);
    const plain = new BrokerClient({
      ...world.connection(world.process('plain')),
      registration: { id: 'plain', labels: workerLabel('stream:jobs', SHARDS), addresses: {} },
      handlers: { onView: () => void plain.confirm(rowsIn('assigning')).catch(() => {}) },
    });
    const rowsIn = (state: string) =>
      [...plain.view.assignments.values()].filter((row) => row.leader === 'plain' && row.state === state);
    plain.start();
    await world.until('its share', () => rowsIn('active').length === SHARDS / 2);
    await world.call('broker.drain', { id: 'plain' });

    await world.until('the fences', () => rowsIn('draining').length === SHARDS / 2, 3_000);
    expect(rowsIn('active')).toEqual([]);
  });

  it('is named by `move list` and by a command that waits', async () => {
    // This loads the commands' modules, which would otherwise take an unknown amount of virtual time.
    await Promise.all([runCli(['move', 'list', '--help']), runCli(['broker', 'drain', '--help'])]);
    await import('../../../../src/cli/commands/shard/command.ts');
    const { world, key, request } = await start();
    void request(key, 200_000);
    const { endpoints, net, clock } = world.connection(world.process('operator'));
    const options = { env: { EVENKEEL_ENDPOINTS: endpoints.join() }, environment: { net, clock } };
    const cli = (line: string) => world.outcome(runCli(line.split(' '), options));

    expect((await cli('broker drain a --wait-timeout 10s')).note).toContain(
      '1 waiting, running_work: a serves it until its running requests and calls have ended',
    );
    await world.worker('c');
    expect((await cli('broker cordon b --wait-timeout 5s')).note).toMatch(/jobs\/\d waits for running work/);
    expect((await cli('move list')).out).toMatch(/waits for running work, for [\d.]+ s so far/);
  });

  it('serves on when it is cancelled', async () => {
    const { world, a, shard, key, request, move } = await start();
    const long = request(key, 10_000);
    await move();
    await world.advance(300);
    const held = request(keyIn(shard, 1), 0);
    await world.call('move.cancel', { shard: `stream:jobs/${shard}` });

    expect(await world.outcome(held)).toBeLessThan(100);
    expect(await world.outcome(long)).toBe(0);
    await world.advance(5_000);
    expect(a.owns('jobs', key)).not.toBeNull();
  });

  it('goes on under a new Raft leader', async () => {
    const { world, key, request, move, movedInMs } = await start();
    const long = request(key, 30_000);
    await move();
    await world.advance(5_000);
    world.kill(world.leader(world.nodes)!);

    expect(await movedInMs()).toBeLessThan(25_500);
    expect(await long).toBe(0);
  });

  it('begins to wait only once the next owner has prepared', async () => {
    const prepared = Promise.withResolvers<void>();
    let isArmed = false;
    const { world, key, request, move, movedInMs } = await start({
      onPrepare: () => (isArmed ? prepared.promise : null),
    });
    isArmed = true;
    let hasLeft = false;
    void request(key, ({ leaving }) => once(leaving, 'abort').then(() => (hasLeft = true)));
    await move();
    await world.advance(5_000);
    expect(hasLeft).toBe(false);
    prepared.resolve();

    expect(await movedInMs()).toBeLessThan(200);
  });

  it('is shown to an operator, and is no problem of health', async () => {
    const { world, shard, key, request, move } = await start();
    void request(key, 200_000);
    await move();
    await world.call('placement.resume');
    await world.advance(120_000);
    const { place, waiting } = await world.call('shard.explain', { shard: `stream:jobs/${shard}` });

    expect((await world.call('move.list')).items).toMatchObject([{ step: 'staged', awaitsWork: true }]);
    expect(place).toContain('its move to b waits for running work, for 2 m 0 s so far');
    expect(waiting).toMatchObject([{ reason: 'running_work' }]);
    expect((await world.call('placement.plan')).waiting).toMatchObject([{ reason: 'running_work' }]);
    expect((await world.call('cluster.health')).checks.filter(({ ok }) => !ok)).toEqual([]);
  });
});

it("a request's shard works through a copy, a proxy and an heir", async () => {
  const { a, key } = await start();
  const shard = await a.run('jobs', key, (served) => served);

  for (const { sure, leaving } of [{ ...shard }, new Proxy(shard, {}), Object.create(shard)])
    expect([sure, leaving === shard.leaving]).toEqual([true, true]);
});

describe("a release's trial", () => {
  it('takes another shard if its first one is busy, and cuts nothing', async () => {
    const { world, request } = await start({ release: 'v1' });
    const long = Array.from({ length: SHARDS - 1 }, (_, shard) => request(keyIn(shard), 100_000));
    await world.advance(2_000);
    const c = await world.worker('c', { release: 'v2' });
    await world.until('a trial', () => c.shards().length > 0, 5_000);

    expect(c.shards()[0]!.shard).toBe(SHARDS - 1);
    await world.advance(100_000);
    expect(await Promise.all(long)).not.toContain('cut');
  });

  it('keeps waiting for one shard if all are busy, while the cluster does other things', async () => {
    const { world, request } = await start({ release: 'v1', moveWaitMs: 150_000 });
    for (let shard = 0; shard < SHARDS; shard++) void request(keyIn(shard), 1_000_000);
    await world.advance(2_000);
    const c = await world.worker('c', { release: 'v2' });
    for (let n = 0; n < 7; n++) {
      await world.advance(25_000);
      await world.worker(`x${n}`, { resources: { other: { shards: 1 } } });
    }

    expect(c.ready).toBe(true);
  });

  it('is not passed by the time that it has waited', async () => {
    const { world, request } = await start({ release: 'v1' });
    const long = Array.from({ length: SHARDS }, (_, shard) => request(keyIn(shard), 200_000));
    await world.advance(2_000);
    const c = await world.worker('c', { release: 'v2' });
    await world.advance(190_000);

    expect([c.shards(), c.ready]).toEqual([[], false]);
    await world.until('a passed trial', () => c.ready);
    expect(await Promise.all(long)).not.toContain('cut');
  });
});

describe('a stop', () => {
  it('does not wait by default, and ends a wait that is under way', async () => {
    const { world, a, key, now, request, move } = await start();
    const long = request(key, ({ signal }) => once(signal, 'abort'));
    await move();
    await world.advance(3_000);
    const fromMs = now();
    await world.outcome(a.close());

    expect(now() - fromMs).toBeLessThan(5_500);
    expect(await long).toBe('cut');
  });

  it('waits beyond the usual limit of the nodes with `stopWaitMs`, and hands idle shards over at once', async () => {
    const { world, a, shard, key, request, steadily } = await start({ stopWaitMs: 600_000 });
    const long = request(key, 500_000);
    const stop = steadily(1_000, () => request(keyIn(shard, 1), 20));
    const closed = a.close();
    await world.advance(3_000);
    expect(a.shards()).toMatchObject([{ shard }]);
    await world.outcome(closed, 500_000);

    expect(await long).toBe(0);
    expect(await stop()).toBeLessThanOrEqual(1_000);
    expect(a.errors).toEqual([]);
  });

  it('goes on waiting while the nodes are away for a moment, if it has nothing to save', async () => {
    const { world, a, key, request } = await start({ stopWaitMs: 60_000 });
    const long = request(key, 20_000);
    void a.close();
    await world.advance(3_000);
    for (const node of world.nodes) world.kill(node);
    await world.advance(700);
    world.nodes = ['n1', 'n2', 'n3'].map((id) => world.begin(id));

    expect(await world.outcome(long)).toBe(0);
  });

  it('ends its wait without nodes, if its shards are saved only at their end', async () => {
    const saved: boolean[] = [];
    let save = async (_signal: AbortSignal) => {};
    const { world, a, key, sleepFor, request } = await start({
      stopWaitMs: 60_000,
      onDeactivate: ({ signal }: { signal: AbortSignal }) => save(signal),
    });
    save = (signal) => sleepFor(1_000).then(() => void saved.push(!signal.aborted));
    void request(key, 50_000);
    for (const node of world.nodes) world.kill(node);
    await world.outcome(a.close(), 100_000);

    expect(saved.slice(0, 3)).toEqual([true, true, true]);
  });

  it('acknowledges no change that it cannot save while the nodes are away', async () => {
    const world = await ServiceWorld.start();
    const { clock } = world.process('store');
    const [stored, counted] = [new Map<string, number>(), new Map<string, number>()];
    const save = (key: string, { count }) => sleep(clock, 1_000).then(() => stored.set(key, count));
    const [a] = await world.workers(['a'], {
      stopWaitMs: 60_000,
      ...stateByKey({ clock, load: () => ({ count: 0 }), save }),
    });
    void a.run('jobs', keyIn(1), () => sleep(clock, 50_000)).catch(() => {});
    const count = () => {
      const other = keyIn(1, 1);
      const adding = a.run('jobs', other, ({ state }) => state.use(other, (value) => ++value.count));
      adding.then((total) => counted.set(other, total)).catch(() => {});
      clock.setTimeout(count, 50);
    };
    count();
    for (const node of world.nodes) world.kill(node);
    await world.outcome(a.close(), 100_000);

    expect(counted.size).toBe(1);
    expect(stored).toEqual(counted);
  });

  it('lets the background work of a last worker go on, and does not wait for it', async () => {
    const world = await ServiceWorld.start();
    const { clock } = world.process('callers');
    const armed = Promise.withResolvers<void>();
    const refusedWhileOwned: number[] = [];
    const loop = async ({ shard, signal }) => {
      for (await armed.promise; !signal.aborted;)
        await a
          .run('jobs', keyIn((shard + 1) % SHARDS), () => sleep(clock, 70 + shard))
          .catch(() => sleep(clock, 10).then(() => signal.aborted || refusedWhileOwned.push(shard)));
    };
    const [a] = await world.workers(['a'], { stopWaitMs: 60_000, onShard: loop });
    armed.resolve();
    const long = a.run('jobs', keyIn(0), ({ signal }) => sleep(clock, 10_000).then(() => signal.aborted));
    await world.outcome(a.close(), 12_000);

    expect([await long, refusedWhileOwned]).toEqual([false, []]);
  });

  it('refuses new work for the idle shards of a last worker', async () => {
    const world = await ServiceWorld.start();
    const [a] = await world.workers(['a'], { stopWaitMs: 60_000 });
    void a.run('jobs', keyIn(0), () => sleep(world.process('callers').clock, 30_000));
    void a.close();
    await world.advance(3_000);

    await expect(a.run('jobs', keyIn(1), () => 1)).rejects.toMatchObject({ data: { reason: 'not_owner' } });
    expect(await a.run('jobs', keyIn(0), () => 1)).toBe(1);
  });

  it('hands over when `stopWaitMs` has passed', async () => {
    const { world, a, key, now, request } = await start({ stopWaitMs: 30_000 });
    const endless = request(key, ({ signal }) => once(signal, 'abort'));
    const fromMs = now();
    await world.outcome(a.close(), 60_000);

    expect(Math.round((now() - fromMs) / 1_000)).toBe(35);
    expect(await endless).toBe('cut');
  });

  it.each([['a'], ['a', 'b']])(
    'waits on the last workers too, and saves their keys meanwhile: %s %s',
    async (...ids) => {
      const world = await ServiceWorld.start();
      const store = new Map<string, number>();
      const { clock } = world.process('callers');
      const workers = await world.workers(ids, {
        stopWaitMs: 120_000,
        ...stateByKey({
          clock,
          load: () => ({ count: 0 }),
          save: (key: string, { count }: { count: number }) => void store.set(key, count),
        }),
      });
      const owner = workers.find((worker) => worker.owns('jobs', 'k'))!;
      const long = owner.run('jobs', 'k', async ({ state }) => {
        for (let n = 0; n < 6; n++)
          await sleep(clock, 15_000).then(() => state.use('k', (value) => value.count++));
        return 'whole';
      });
      const closed = Promise.all(workers.map((worker) => worker.close()));
      await world.advance(70_000);
      expect(store.get('k')).toBeGreaterThanOrEqual(3);
      await world.outcome(closed, 25_000);

      expect([await long, store.get('k')]).toEqual(['whole', 6]);
    },
  );
});
