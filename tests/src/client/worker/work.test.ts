import { describe, expect, it } from 'vitest';
import { EvenkeelError } from '../../../../src/errors.ts';
import { Latch, outcomeOf } from '../../../support/fakes/scripted-net.ts';
import { ServiceWorld } from '../../../support/worlds/service-world.ts';

const resources = { jobs: { shards: 1 } };

/** w1 owns the only shard, whose state is the number of its activation. */
async function owner(more = {}) {
  const world = await ServiceWorld.start();
  const log: string[] = [];
  let activations = 0;
  const w1 = await world.worker('w1', {
    resources,
    onActivate: () => ++activations,
    onDeactivate: ({ state }) => log.push(`${state} ends`),
    ...more,
  });
  await world.until('the shard', () => activations === 1);
  const gate = new Latch();
  gate.block();
  const call = (key: string, name: string, options = {}) =>
    outcomeOf(w1.run('jobs', key, () => (log.push(name), gate.pass()), { ordered: true, ...options }));
  return { world, log, w1, gate, call };
}

describe('work that has begun', () => {
  it.each([
    ['our own refusal', new EvenkeelError('unavailable', 'no', { reason: 'not_owner' }), 'outcome_unknown'],
    ["another library's unavailable", { code: 'unavailable' }, 'outcome_unknown'],
    ['a refused connection', Object.assign(new Error('no'), { code: 'ECONNREFUSED' }), 'ECONNREFUSED'],
    ['a response with status 421', { status: 421, code: 'http' }, 'http'],
  ])('is not repeated after it has thrown %s', async (_, thrown, code) => {
    const { world, w1 } = await owner();
    const router = await world.router();
    let runs = 0;
    const sent = router.send('jobs', 'a', () => w1.run('jobs', 'a', () => (runs++, Promise.reject(thrown))));
    const failure = sent.catch((error: unknown) => error);
    await world.advance(20_000);
    expect([runs, await failure]).toMatchObject([1, { code }]);
  });
});

describe('ordered calls', () => {
  it('take turns for one key, also after a failure, and let other keys pass', async () => {
    const { world, log, w1, gate, call } = await owner();
    call('a', 'a1');
    outcomeOf(w1.run('jobs', 'a', () => Promise.reject(new Error('no')), { ordered: true }));
    call('a', 'a2');
    call('b', 'b1');
    call('a', 'unordered', { ordered: false });
    call('a', 'a3');
    await world.advance(10);
    expect(log).toEqual(['a1', 'b1', 'unordered']);
    gate.release();
    await world.advance(10);
    expect(log.slice(3)).toEqual(['a2', 'a3']);
  });

  it('are refused beyond maxQueued, and accepted again afterwards', async () => {
    const { world, log, w1, gate, call } = await owner();
    for (const name of ['a1', 'a2', 'a3']) call('a', name, { maxQueued: 2 });
    const options = { ordered: true, maxQueued: 2 };
    await expect(w1.run('jobs', 'a', () => 1, options)).rejects.toMatchObject({ code: 'overloaded' });
    gate.release();
    await world.advance(10);
    expect([log, await w1.run('jobs', 'a', () => 1, options)]).toEqual([['a1', 'a2', 'a3'], 1]);
  });

  it('that wait are refused as soon as a hand-over begins', async () => {
    const { world, log, w1, call } = await owner({ moveWaitMs: 0 });
    await world.worker('w2', { resources });
    call('a', 'a1');
    const waiting = w1.run('jobs', 'a', () => 1, { ordered: true }).catch((error: unknown) => error);
    await world.call('move.start', { shard: 'jobs/0', to: 'w2' });
    await world.advance(1_000);
    expect([await waiting, log]).toMatchObject([{ code: 'unavailable' }, ['a1']]);
  });
});

it("the work hears of a hand-over through the shard's own signal, and may still finish", async () => {
  const { world, w1, gate } = await owner();
  await world.worker('w2', { resources });
  const signals: AbortSignal[] = [];
  outcomeOf(w1.run('jobs', 'a', ({ leaving, signal }) => (signals.push(leaving, signal), gate.pass())));
  await world.call('move.start', { shard: 'jobs/0', to: 'w2' });
  await world.advance(1_000);
  expect(signals.map(({ aborted }) => aborted)).toEqual([true, false]);
});

it('reload lets no further work see the state, and loads the shard again once', async () => {
  const { world, log, w1, gate, call } = await owner();
  call('b', 'b1');
  const { reload, epoch } = await w1.run('jobs', 'a', (shard) => (shard.reload(), shard));
  await expect(w1.run('jobs', 'a', () => 1)).rejects.toMatchObject({ code: 'unavailable' });
  await world.advance(100);
  expect(log).toEqual(['b1']);
  gate.release();
  await world.advance(100);
  reload();
  expect([log, await w1.run('jobs', 'a', (shard) => shard)]).toMatchObject([
    ['b1', '1 ends'],
    { state: 2, epoch },
  ]);
});
