import { beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { ProgressLine } from '../../../../../src/cli/framework/output/progress.ts';
import { AdminClient } from '../../../../../src/client/index.ts';
import { CliWorld } from '../../../../support/worlds/cli-world.ts';

let world: CliWorld;
beforeEach(async () => {
  world = await CliWorld.start();
});

describe('--wait', () => {
  it.each([
    ['stream create one --shards 2 --replication-factor 2 --wait', { resource: 'stream:one' }],
    ['apply -f resources.yaml --yes --wait', {}],
  ])('asks for no counts by resource and broker: %s', async (line, filter) => {
    const call = vi.spyOn(AdminClient.prototype, 'call');
    onTestFinished(() => call.mockRestore());
    expect((await world.cli(line)).code).toBe(0);
    const asked = (name: string) =>
      call.mock.calls.filter(([method]) => method === name).map(([, params]) => params);
    expect(asked('placement.replication')).not.toEqual([]);
    for (const params of asked('placement.replication'))
      expect(params).toEqual({ ...filter, omitLeaders: true });
    for (const params of asked('placement.plan')) expect(params).toEqual({ omitZeros: true });
  });

  it('of a move shows the copied records, and ends when the destination serves', async () => {
    await world.cli('placement pause');
    const lines: string[] = [];
    const environment = { status: (line: string) => void lines.push(line) };
    const { code, note } = await world.cli('move start orders/0 --to b3 --wait', { environment });
    expect(code).toBe(0);
    expect(lines).toContainEqual(
      expect.stringMatching(/^█+░+ about .* s to go; .* b3 has \d+ of 30 records$/),
    );
    expect(note).toMatch(/^moving .*\nwaiting until b3 leads stream:orders\/0\nb3 leads stream:orders\/0\n$/);
    expect((await world.cli('shard show orders/0')).out).toMatch(/orders\/0 +b3 .* active/);
  });

  it('of a copy ends when the old copy is gone', async () => {
    await world.cli('placement pause');
    expect((await world.cli('move start orders/0 --role follower --from b2 --to b3 --wait')).code).toBe(0);
    expect((await world.cli('shard show orders/0')).out).toMatch(/b1 +b1,b3 +b1,b3 /);
  });

  it('of a move fails if the move is cancelled, and the error is its only answer', async () => {
    const other = world.process('other');
    const client = new AdminClient({
      net: world.network.netOf(other),
      clock: other.clock,
      endpoints: ['n1:7401'],
    });
    world.after(700, () => {
      client.call('move.cancel', { shard: 'orders/0' }).catch((error: Error) => world.world.fail(error));
    });
    const { code, out } = await world.cli('move start orders/0 --to b3 --wait -o json');
    expect(code).toBe(4);
    expect(JSON.parse(out)).toMatchObject({
      error: { message: expect.stringContaining('b3 is not the leader') },
    });
  });

  it('of a new resource ends at its time limit if no broker can serve it, and says why', async () => {
    for (const id of ['b1', 'b2', 'b3']) world.killHost(id);
    await world.advance(10_000);
    const { code, note } = await world.cli('stream create late --shards 2 --wait-timeout 5s');
    expect(code).toBe(124);
    expect(note).toMatch(/2 waiting, .*\nerror: late: 0 of 2 shards served after 5s/s);
  });

  it('of an undrain does not end while placement is paused', async () => {
    await world.cli('broker drain b3 --wait');
    await world.cli('placement pause');
    expect(await world.cli('broker undrain b3 --wait-timeout 5s')).toMatchObject({
      code: 124,
      note: expect.stringContaining('placement is paused'),
    });
  });

  it('of an undrain outlasts the time in which placement waits for further events', async () => {
    await world.cli('broker drain b3 --wait');
    await world.cli('placement policy settle=10s');
    await world.advance(15_000);
    expect((await world.cli('broker undrain b3 --wait')).note).toMatch(
      /b3 is live with 1 leader, 2 copies\n$/,
    );
  });

  it('that gives up before its first pause still says what is left, and why', async () => {
    await world.cli('placement pause');
    const { code, out, note } = await world.cli('broker drain b3 --wait-timeout 1ms -o json');
    expect(code).toBe(124);
    expect(note).toMatch(/waiting until b3 has no copies\n[^]* {2}placement is paused/);
    expect(JSON.parse(out).error.data).toMatchObject({
      until: 'b3 has no copies',
      undone: expect.stringContaining('b3: 1 leader, 2 copies left'),
      reasons: expect.arrayContaining([expect.stringContaining('placement is paused')]),
      afterwards: 'the drain continues',
    });
  });

  it('that is interrupted says what is left', async () => {
    const { code, note } = await world.cli('broker remove b3 --yes --wait', { interruptAfterMs: 4_000 });
    expect(code).toBe(4);
    expect(note).toContain('b3 is not draining');
    expect(note).toMatch(
      /error: interrupted while waiting until b3 has no copies; b3: 1 leader, 2 copies left/,
    );
  });

  it('looks once, however short its time limit is', async () => {
    expect((await world.cli('cluster health --wait-timeout 1ms')).code).toBe(0);
  });

  it('for health outlasts a node that does not run yet', async () => {
    world.killHost('n1');
    world.after(5_000, () => world.begin('n1', {}, ['n1']));
    const { code, out, note } = await world.cli('cluster health --wait');
    expect(code).toBe(0);
    expect(note).toMatch(/^waiting until the cluster is healthy\nwaiting: .*n1:7401/);
    expect(out).toMatch(/\nhealthy\n$/);
  });

  it('estimates the time left from the progress so far', async () => {
    let line = '';
    const progress = new ProgressLine({
      clock: world.process('cli').clock,
      note() {},
      status: (text) => void (line = text),
    });
    progress.update('8 left', 8);
    expect(line).toBe('░░░░░░░░░░░░░░░░ 8 left');
    await world.advance(30_100);
    progress.update('6 left', 6);
    expect(line).toBe('████░░░░░░░░░░░░ about 1 m 30 s to go; 6 left');
  });
});

describe('placement status', () => {
  it('shows a bar on a terminal only, which fills as the moves finish', async () => {
    const progress = async (terminal: boolean): Promise<string | undefined> =>
      (await world.cli('placement status', { environment: { terminal } })).out.split('\n')[2];
    for (const line of ['placement pause', 'placement policy settle=0s', 'broker drain b1'])
      await world.cli(line);
    await world.cli('broker drain b1 --wait --timeout 1s');
    expect(await progress(false)).toMatch(/^leaderships 0 of [1-9]/);
    expect(await progress(true)).toMatch(/^░{16} leaderships 0 of [1-9]/);
    await world.cli('placement resume');
    await world.cli('broker drain b1 --wait');
    expect(await progress(true)).toMatch(/^█{16} leaderships (\d) of \1, copies (\d) of \2$/);
  });
});
