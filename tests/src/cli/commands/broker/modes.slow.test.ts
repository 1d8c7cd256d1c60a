import { beforeEach, describe, expect, it } from 'vitest';
import type { ClusterFile } from '../../../../../placement/index.ts';
import { CliWorld } from '../../../../support/worlds/cli-world.ts';

let world: CliWorld;
beforeEach(async () => {
  world = await CliWorld.start();
});

/** Returns what a command prints. It must exit with this code. */
async function run(line: string, exitCode = 0): Promise<string> {
  const { code, out, note } = await world.cli(line);
  expect(code, note + out).toBe(exitCode);
  return note + out;
}

async function shown(id: string): Promise<object> {
  return (JSON.parse(await run(`broker show ${id} -o json`)) as { broker: object }).broker;
}

it('maintenance keeps the copies of a broker that is down, and off --wait waits for its return', async () => {
  const { leaders } = (await shown('b2')) as { leaders: number };
  await run('placement policy restoreAfter=1s');
  await run('broker maintenance b2 on --for 10m --reason kernel --wait');
  expect(await shown('b2')).toMatchObject({ leaders: 0, copies: 3 });
  expect(await run('cluster health')).toMatch(/modes: b2 is in maintenance for 9 m .* more \(kernel\)/);
  expect(await run('shard explain orders/1')).toMatch(/b2 .* is to get the leadership back/);
  world.killHost('b2');
  await world.advance(20_000);
  expect(await run('broker list')).toMatch(/^b2 .* maintenance +0 +3 .* copies replaced in 9 m/m);
  expect(await run('cluster health', 10)).toMatch(/its 3 copies are replaced in 9 m/);
  await run('placement policy restoreAfter=5m');
  world.after(3_000, () => world.startBroker('b2'));
  expect(await run('broker maintenance b2 off --wait')).toMatch(
    /b2 is down with 0 leaders, 3 copies, 3 out of sync/,
  );
  expect(await shown('b2')).toMatchObject({ leaders, copies: 3, outOfSync: 0 });
  expect(await run('shard explain orders/1')).toMatch(
    /comes home[^]*b2 leads and has confirmed|b2 leads and has confirmed[^]*comes home/,
  );
  expect(await run('export')).not.toMatch('home');
});

it('a shard without another copy is named, and a wait for it fails at once', async () => {
  await run('resource create solo --shards 3 --replication-factor 1 --wait');
  const named = /b2 still leads stream:solo\/\d, because no other copy is in sync/;
  expect(await run('broker maintenance b2 on')).toMatch(named);
  expect(await run('cluster health', 10)).toMatch(named);
  const { code, note } = await world.cli('broker maintenance b2 on --wait');
  expect([code > 0, note]).toEqual([true, expect.stringContaining('has the only copy of stream:solo/')]);
});

it('an export tells how much of a mode is left', async () => {
  await world.advance(30_000);
  await run('broker cordon b1 --for 10s');
  const { timeMs = 0, brokers } = JSON.parse(await run('export')) as ClusterFile;
  expect(brokers[0]!.cordon!.untilMs - timeMs).toBeLessThanOrEqual(10_000);
  expect(await run('resource create wide --shards 1 --replication-factor 3')).toMatch(
    /lack copies .* b1 \(cordon\)/,
  );
});

it('a change of a broker is priced first, and a dry run writes nothing', async () => {
  await run('resource alter orders --replication-factor 3 --wait');
  const conflict = /conflict: b2: it keeps 3 copies, above its maxShards 1/;
  expect(await run('broker set b2 --max-shards 1 --dry-run')).toMatch(conflict);
  expect(await shown('b2')).toMatchObject({ maxShards: null });
  expect(await run('broker set b2 --max-shards 1')).toMatch(conflict);
  expect(await run('resource create wide --shards 5 --replication-factor 3 --dry-run')).toMatch(
    /unplaceable: stream:wide\/0 and 4 more: no_room/,
  );
});

it('a wait fails once maintenance has run out', async () => {
  await run('placement pause --broker b2');
  expect(await run('broker maintenance b2 on')).toMatch(/warning: .*paused/);
  const { code, note } = await world.cli('broker maintenance b2 on --for 5s --wait');
  expect([code > 0, note]).toEqual([true, expect.stringContaining('ended during the wait')]);
});

it('cordon --wait waits for a move that is on its way', async () => {
  await run('placement pause');
  await run('move start orders/0 --to b3');
  expect(await run('broker cordon b3 --wait')).toMatch(/1 move to it\n.*2 leaders, 0 moves to it/);
});

it('a new Raft leader does not start the time of a mode again', async () => {
  await run('broker cordon b2 --for 90s');
  await world.advance(70_000);
  world.killHost('n1');
  world.begin('n1', {}, ['n1']);
  await world.advance(20_000);
  expect(await shown('b2')).toHaveProperty('cordon');
  await world.advance(20_000);
  expect(await shown('b2')).not.toHaveProperty('cordon');
});

it('a broker that went down twice says how long it is damped, and leads again after undamp', async () => {
  const crash = async (): Promise<void> => {
    world.killHost('b2');
    await world.advance(10_000);
    world.startBroker('b2');
    await world.advance(20_000);
  };
  await crash();
  // Its share of the stream. Any broker may lead the cache's only shard.
  expect((await run('shard list --leader b2')).match(/orders\/\d/g)).toHaveLength(1);
  expect(await shown('b2')).toMatchObject({ outOfSync: 0 });
  for (const quiet of [
    /1 m \d+ s more \(it went down 2 times\)/,
    /3 m \d+ s more \(it went down 3 times\)/,
  ]) {
    await crash();
    expect(await shown('b2')).toMatchObject({ leaders: 0, outOfSync: 0 });
    for (const line of ['broker show b2', 'shard explain orders/1', 'cluster health'])
      expect(await run(line)).toMatch(quiet);
  }
  expect(await run('broker undamp b2 --wait')).toMatch(/b2 is live with 1 leader, 3 copies\n$/);
});

it('a broker above its cap is listed until its copies have somewhere to go', async () => {
  await run('broker set b3 --max-shards 2');
  await run('broker set b1 --max-shards 3');
  const { note } = await world.cli('broker set b2 --max-shards 2 --wait-timeout 5s');
  expect(note).toMatch(/1 above its cap after 5s/);
  expect(await run('broker list')).toMatch(/^b2 .* over-cap,set /m);
  expect(await run('cluster health', 10)).toMatch(/\[-\] settings: b2 has 3 of maxShards 2/);
  await run('broker set b3 --no-max-shards --wait');
  expect(await run('cluster health')).toMatch(/settings: an operator has set maxShards of b1/);
});

it('a worker can stop if another one can take its shards', async () => {
  await run('stream create jobs --shards 2 --workers');
  await run('broker drain b1 --wait');
  await run('broker set b1 --label evenkeel/worker/stream:jobs=2');
  await run('broker undrain b1');
  await world.advance(20_000);
  expect(await run('broker can-stop b1', 10)).toContain(
    'b1 is the last usable worker for stream:jobs/0, stream:jobs/1: start another',
  );
  await run('placement pause');
  await run('broker set b2 --label evenkeel/worker/stream:jobs=2');
  expect(await run('broker can-stop b1')).toMatch(/^b1 can stop; it leads 2 shards/);
});

describe('with three copies and minInSync 2', () => {
  beforeEach(async () => {
    for (const name of ['orders', 'cache:kv'])
      await run(`resource alter ${name} --replication-factor 3 --min-in-sync 1 --wait`);
    await run('resource alter orders --min-in-sync 2');
  });

  it('a broker cannot stop from the moment another dies until that is in sync again', async () => {
    expect(await run('broker can-stop b2')).toMatch(/^b2 can stop; it leads 1 shard/);
    world.killHost('b1');
    await world.advance(100);
    expect(await run('broker can-stop b2', 10)).toMatch(/orders\/0, .* minInSync .*: b1 does not answer/);
    await world.advance(10_000);
    expect(await run('broker maintenance b2 on')).toMatch(/warning: do not stop b2 yet: .*b1 is down/);
    expect(await run('broker maintenance b2 on --wait-timeout 5s', 124)).toMatch(
      /minInSync[^]*needed by 3 shards after 5s.*do not stop it yet/,
    );
    world.after(3_000, () => world.startBroker('b1'));
    expect(await run('broker can-stop b2 --wait')).toMatch(/needed by 3 shards\n[^]*b2 can stop\n$/);
    expect(await shown('b1')).toMatchObject({ outOfSync: 0 });
  });

  it('a shard with one copy ends a wait only once the other shards no longer need the broker', async () => {
    await run('stream create scratch --shards 3 --replication-factor 1 --wait');
    world.killHost('b1');
    await world.advance(10_000);
    expect(await run('broker can-stop b2 --wait-timeout 5s', 4)).toContain('b2 is needed by');
    world.after(3_000, () => world.startBroker('b1'));
    await run('broker can-stop b2 --wait-timeout 1m', 4);
    expect(await shown('b1')).toMatchObject({ outOfSync: 0 });
  });

  it('only the first of two brokers in maintenance gets the all-clear', async () => {
    await run('broker maintenance b1 on --wait');
    expect(await run('broker maintenance b2 on --wait-timeout 5s', 124)).toContain('b1 is in maintenance');
  });

  it('a wait fails at once if minInSync needs every copy', async () => {
    await run('resource alter orders --min-in-sync 3');
    for (const line of ['broker can-stop b2 --wait', 'broker maintenance b2 on --wait'])
      expect(await run(line, 4)).toContain('the replication factor leaves no copy to spare');
  });
});
