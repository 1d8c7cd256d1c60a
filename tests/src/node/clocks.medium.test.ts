import { describe, expect, it } from 'vitest';
import { decodeBackup } from '../../../src/backup/index.ts';
import { AdminClient, joinCluster } from '../../../src/client/index.ts';
import { worldOf } from '../upgrade/fixture-world.ts';
import { ServerWorld } from '../../support/worlds/server-world.ts';

const DAY_MS = 86_400_000;

/** Nodes whose clocks are ahead by these days. n1 leads, and takes the calls. */
async function cluster(aheadDays: number[], w = new ServerWorld()) {
  const ids = aheadDays.map((_, n) => `n${n + 1}`);
  const lives = ids.map((id) => w.begin(id, {}, ids));
  const jump = (n: number, days: number) => lives[n]!.process.clock.jumpWall(days * DAY_MS);
  aheadDays.forEach((days, n) => jump(n, days));
  await w.advance(8_000);
  const connecting = (host: string) => {
    const process = w.process(host);
    return { net: w.network.netOf(process), clock: process.clock, endpoints: ['n1:7401'] };
  };
  const client = new AdminClient(connecting('client'));
  const call: AdminClient['call'] = (method, ...params) => w.outcome(client.call(method, ...params));
  if (w.leader(lives) !== lives[0]) await call('raft.transfer', { to: 'n1' });
  const check = async (name: string) =>
    (await call('cluster.health')).checks.find((each) => each.name === name);
  const join = async () => {
    const options = { id: 'w1', resources: { jobs: { shards: 2 } }, random: w.process('dice').random };
    const worker = await w.outcome(joinCluster({ ...options, ...connecting('w1') }));
    await w.until('the shards', () => worker.shards().length === 2);
    return {
      epochs: () => worker.shards().map(({ epoch }) => epoch),
      close: () => w.outcome(worker.close()),
    };
  };
  return { w, lives, jump, call, check, join, trueMs: () => w.process('true').clock.wallNow() };
}

describe('a node whose clock is wrong', () => {
  it('is named by health, a metric and the log until it is corrected', async () => {
    const { w, lives, jump, check } = await cluster([0, -400, 0]);
    expect(await check('clocks')).toMatchObject({
      ok: false,
      detail: expect.stringMatching(/^the clock of n2 is 400.* behind the others/),
      findings: [{ code: 'clock_differs' }],
    });
    const differs = async (n: number) =>
      /^evenkeel_clock_differs\S* (\d)/m.exec(await w.outcome(lives[n]!.running.metricsText!()))?.[1];
    expect([await differs(0), await differs(1)]).toEqual(['0', '1']);
    expect(lives[0]!.logged.join()).toContain('the wall clocks of the nodes differ {"wrong":["n2"]');
    jump(1, 400);
    await w.advance(6_000);
    expect(await check('clocks')).toBeUndefined();
  });

  it('is outvoted after its restart, also by a member that it cannot reach', async () => {
    const { w, lives, check } = await cluster([0, 0, 0]);
    for (const n of [0, 2]) w.kill(lives[n]!);
    w.begin('n1').process.clock.jumpWall(400 * DAY_MS);
    await w.advance(8_000);
    expect((await check('clocks'))?.detail).toMatch(/^the clock of n1 is .* ahead of the others/);
  });

  it('is named with all others if no majority agrees', async () => {
    const { check } = await cluster([0, 1_000, -20_000]);
    expect((await check('clocks'))?.detail).toMatch(
      /n2 is .* ahead of n1, .* n3 is .* behind n1; no majority/,
    );
  });

  it('gives epochs, events and backups the time of the others while it leads', async () => {
    const { call, join, trueMs } = await cluster([400, 0, 0]);
    const [epoch] = (await join()).epochs();
    const { member, backupId } = await call('backup.begin');
    const { data } = await call('backup.read', { member, backupId, chunk: 0 });
    const { header, state } = decodeBackup(Buffer.from(data, 'base64'), 'the file');
    for (const ms of [epoch! / 200, header.createdAtMs, ...state.history.list().map(({ wallMs }) => wallMs)])
      expect(Math.abs(ms - trueMs())).toBeLessThan(60_000);
  });

  it.each([
    ['is outvoted', [400, 0, 0], ['new', 'old']],
    ['is alone', [400], ['new', 'old']],
    ['has no majority', [400, 0, -400], ['new', 'old']],
    ['is confirmed', [400, 400, 400], ['new']],
  ])('deletes a token that seems expired only with a second clock: one that %s', async (_, days, left) => {
    const { w, call, jump } = await cluster(days.map(() => 0));
    await call('security.token.create', { name: 'old', role: 'view', expiresInMs: 90 * DAY_MS });
    days.forEach((by, n) => jump(n, by));
    await w.advance(6_000);
    await call('security.token.create', { name: 'new', role: 'view' });
    expect((await call('security.token.list')).items.map(({ name }) => name)).toEqual(left);
  });
});

describe('a cluster that has handed out small epochs', () => {
  async function upgraded() {
    const c = await cluster([0, 0, 0], await worldOf('0.3.0', 'log-only'));
    await c.call('resource.delete', { name: 'orders' });
    await c.call('resource.delete', { kind: 'cache', name: 'web/carts' });
    return c;
  }

  it('keeps them after its version has risen, until an operator agrees', async () => {
    const { call, check, join } = await upgraded();
    const worker = await join();
    expect(Math.max(...worker.epochs())).toBeLessThan(100);
    expect(await check('epochs')).toMatchObject({
      ok: true,
      detail: expect.stringContaining('epochs widen'),
    });
    await worker.close();
    await call('cluster.epochs.widen');
    expect(Math.min(...(await join()).epochs())).toBeGreaterThan(1e14);
    expect([await check('epochs'), await call('cluster.epochs')]).toMatchObject([
      undefined,
      { source: 'clock' },
    ]);
  });

  it('raises them just above a given one, and only once', async () => {
    const { w, call, join } = await upgraded();
    const worker = await join();
    expect(await call('cluster.epochs.raise', { above: 5_000 })).toMatchObject({ shards: 2 });
    await w.advance(1_000);
    expect(worker.epochs()).toEqual([5_001, 5_001]);
    expect(await call('cluster.epochs.raise', { above: 5_000 })).toMatchObject({ shards: 0 });
    await expect(call('cluster.epochs.raise', { above: 2 ** 52 })).rejects.toMatchObject({
      code: 'invalid_argument',
    });
  });
});
