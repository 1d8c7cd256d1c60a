import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { Server } from '../../../../sim/copies/engine.ts';
import { SimRandom } from '../../../../sim/world/random.ts';
import { backupOfDirectory, decodeBackup, restoreDirectory } from '../../../../src/backup/index.ts';
import { sleep } from '../../../../src/platform/waits.ts';
import { scaled } from '../../../support/scale.ts';
import { EngineWorld } from '../../../support/worlds/engine-world.ts';

const THREE = ['h1', 'h2', 'h3'];
const FOUR = [...THREE, 'h4'];
const longestPause = ({ pauses }: EngineWorld) =>
  Math.max(...Array.from(pauses.values(), (each) => each.longestMs));
const followerIn = ({ row }: EngineWorld) => row.replicas.find((id) => id !== row.leader)!;
const asideOn = (world: EngineWorld, host: string) =>
  world
    .filesOf(host)
    .below('data/aside')
    .filter((path) => path.endsWith('/log'));

async function expectWritesToGoOn(world: EngineWorld) {
  const before = world.acknowledged.get(world.row.shard)!.length;
  await world.until('further writes', () => world.acknowledged.get(world.row.shard)!.length > before + 20);
}

describe('under traffic', () => {
  it('a join, a drain and a restart pause no shard for a second', async () => {
    const world = await EngineWorld.open(THREE, { shards: 4 });
    await world.startHost('h4');
    await world.until('copies on h4', () => world.state.copies.get('h4') === 3);
    await world.untilWhole();
    await world.outcome(world.agents.get('h1')!.copies!.leave());
    await world.untilWhole();
    await world.outcome(world.agents.get('h2')!.copies!.close());
    await world.startHost('h2');
    expect(await world.findDamage()).toEqual([]);
    expect(longestPause(world)).toBeLessThan(1_000);
    // A host may have left before it has set its last copy aside. That copy then stays where it is.
    const logs = world
      .filesOf('h1')
      .below('data')
      .filter((path) => path.endsWith('/log'));
    expect([world.warnings, logs.length]).toEqual([[], 4]);
    expect(asideOn(world, 'h1').length).toBeGreaterThanOrEqual(3);
  });

  it('in a hand-over the old leader stands by while its followers still follow', async () => {
    const world = await EngineWorld.open(THREE, { shards: 1 });
    const order: string[] = [];
    const { leader } = world.row;
    for (const host of THREE) {
      const server = world.serverOf(host)!;
      const standBy = server.standBy.bind(server);
      const ms = host === leader ? 300 : 0;
      server.standBy = () =>
        sleep(server.process.clock, ms)
          .then(standBy)
          .then(() => void order.push(host));
    }
    await world.call('move.start', { shard: 'kv/0', role: 'leader', to: followerIn(world) });
    await world.until('the hand-over', () => order.length === 3);
    expect([order[0], await world.findDamage()]).toEqual([leader, []]);
  });

  it('a snapshot that takes longer than moveStallMs is not abandoned', async () => {
    const world = await EngineWorld.open(FOUR, { shards: 1 });
    await world.call('placement.policy.set', { moveStallMs: 4_000 });
    world.snapshotMs = 20_000;
    const leaving = followerIn(world);
    await world.call('broker.drain', { id: leaving });
    await world.until('the drain', () => !world.row.replicas.includes(leaving), 30_000);
    expect([world.row.failures, await world.findDamage()]).toEqual([undefined, []]);
  });

  it.each(['dies', 'hangs', 'loses its files'])('the leadership leaves a server that %s', async (fault) => {
    const world = await EngineWorld.open(THREE);
    const { leader } = world.row;
    if (fault === 'dies') world.serverOf(leader)!.process.kill();
    else if (fault === 'hangs') world.serverOf(leader)!.isHung = true;
    else world.loseFilesOfCopy(leader);
    await world.until('another leader', () => world.row.leader !== leader, fault === 'hangs' ? 7_000 : 1_000);
    await expectWritesToGoOn(world);
    expect(await world.findDamage()).toEqual([]);
    expect(world.pauses.get(world.rows[1]!.shard)!.longestMs).toBeLessThan(1_000);
  });

  it('a follower whose server dies holds writes up for under a second', async () => {
    const world = await EngineWorld.open(THREE, { shards: 1 });
    world.serverOf(followerIn(world))!.process.kill();
    await world.advance(5_000);
    expect(await world.findDamage()).toEqual([]);
    expect(longestPause(world)).toBeLessThan(1_000);
  });

  it('a server that does not start is replaced, and health has its error', async () => {
    const world = await EngineWorld.open(FOUR, { shards: 1 });
    const broken = followerIn(world);
    world.failsToOpen = (host) => (host === broken ? 'bad file format' : null);
    world.serverOf(broken)!.process.kill();
    await world.advance(10_000);
    expect(JSON.stringify(await world.call('cluster.health', {}))).toContain('bad file format');
    await world.until('a replacement', () => !world.row.replicas.includes(broken), 70_000);
    expect([await world.findDamage(), asideOn(world, broken).length]).toEqual([[], 1]);
  });

  it('a frozen agent acknowledges nothing that its successor lacks', async () => {
    const world = await EngineWorld.open(THREE);
    const { leader } = world.row;
    const { process, copies } = world.agents.get(leader)!;
    process.stall();
    await world.until('another leader', () => world.row.leader !== leader);
    await expectWritesToGoOn(world);
    expect(world.serverOf(leader)!.isLeading).toBe(true);
    process.resume(false);
    expect(copies!.shards()).toEqual([]);
    expect(await world.findDamage()).toEqual([]);
  });

  it('a leader stands by without a lease, and leads again with a new one', async () => {
    const world = await EngineWorld.open(THREE);
    const server = world.serverOf(world.row.leader)!;
    for (const { process } of world.nodes) process.stall();
    await world.advance(4_500);
    expect(server.isLeading).toBe(false);
    for (const { process } of world.nodes) process.resume(true);
    expect(await world.findDamage()).toEqual([]);
  });
});

describe('after all hosts have died', () => {
  it('a slow load is nobody’s fault', async () => {
    const world = await EngineWorld.open(THREE);
    for (const host of THREE) world.killHost(host);
    world.loadMs = 50_000;
    for (const host of THREE) await world.startHost(host);
    expect(await world.findDamage()).toEqual([]);
    expect(world.rows.flatMap(({ failures = [] }) => failures)).toEqual([]);
  });

  it.each(['leader', 'follower'])(
    'a %s that returns first on a snapshot of its disk erases nothing',
    async (role) => {
      const world = await EngineWorld.open(THREE, { shards: 1 });
      const first = role === 'leader' ? world.row.leader : followerIn(world);
      const putBack = world.snapshotOf(first);
      await world.advance(3_000);
      for (const host of THREE) world.killHost(host);
      putBack();
      await world.advance(10_000);
      await world.startHost(first);
      await world.advance(20_000);
      expect(world.agents.get(first)!.copies!.shards()).toEqual([]);
      for (const host of THREE) if (host !== first) await world.startHost(host);
      expect(await world.findDamage()).toEqual([]);
    },
  );

  it('a leader on a snapshot of its disk waits for a follower that fails at first', async () => {
    const world = await EngineWorld.open(['h1', 'h2'], { shards: 1, replicationFactor: 2 });
    const [{ leader }, follower] = [world.row, followerIn(world)];
    const putBack = world.snapshotOf(leader);
    await world.advance(3_000);
    for (const host of [leader, follower]) world.killHost(host);
    putBack();
    world.failsToOpen = (host) => (host === follower ? 'the port is in use' : null);
    for (const host of [leader, follower]) await world.startHost(host);
    await world.advance(60_000);
    expect(JSON.stringify(await world.call('cluster.health', {}))).toContain(`with the one on ${follower}`);
    world.failsToOpen = () => null;
    expect(await world.findDamage()).toEqual([]);
  });

  it('a host with an empty disk copies all again', async () => {
    const world = await EngineWorld.open(THREE);
    const { leader } = world.row;
    for (const host of THREE) world.killHost(host);
    world.filesOf(leader).clear();
    await world.startHost(leader);
    await world.advance(10_000);
    for (const host of THREE) if (host !== leader) await world.startHost(host);
    expect(await world.findDamage()).toEqual([]);
  });
});

describe('the last copy in sync', () => {
  /** Returns a shard with two copies, of which only the leader has the latest writes. */
  async function withOneInSync() {
    const world = await EngineWorld.open(['h1', 'h2'], { shards: 1, replicationFactor: 2 });
    const [{ leader }, other] = [world.row, followerIn(world)];
    await world.outcome(world.agents.get(other)!.copies!.close());
    await expectWritesToGoOn(world);
    return { world, leader, other };
  }

  it('serves again once its server has restarted', async () => {
    const { world, leader, other } = await withOneInSync();
    world.serverOf(leader)!.process.kill();
    await expectWritesToGoOn(world);
    await world.startHost(other);
    expect(await world.findDamage()).toEqual([]);
  });

  it('serves nothing without its files, until an operator adopts another', async () => {
    const { world, leader, other } = await withOneInSync();
    world.loseFilesOfCopy(leader);
    await world.startHost(other);
    await world.advance(90_000);
    const { length } = world.serverOf(other)!.log;
    expect([length > 0, world.agents.get(leader)!.copies!.shards()]).toEqual([true, []]);
    expect(JSON.stringify(await world.call('cluster.health', {}))).toContain('lost its files');
    await world.call('shard.adopt', { shard: 'kv/0', from: other });
    await world.untilWhole();
    expect(world.serverOf(leader)!.log.length).toBeGreaterThanOrEqual(length);
  });

  it('is kept for an operator if it returns after an adoption', async () => {
    const { world, leader, other } = await withOneInSync();
    world.killHost(leader);
    await world.startHost(other);
    await world.advance(15_000);
    await world.call('shard.adopt', { shard: 'kv/0', from: other });
    await world.startHost(leader);
    await world.untilWhole();
    await world.advance(2_000);
    expect(asideOn(world, leader)).toEqual([expect.stringContaining('.kept/')]);
    expect(world.state.brokers.get(leader)!.kept).toMatchObject({ copies: 1, shards: ['stream:kv/0'] });
  });
});

describe('an unkind engine', () => {
  function replace(
    method: 'lead' | 'follow',
    by: (server: Server, original: () => Promise<void>) => Promise<void>,
  ) {
    const original = Server.prototype[method];
    const spy = vi.spyOn(Server.prototype, method).mockImplementation(function (this: Server, ...args) {
      return by(this, () => original.apply(this, args));
    });
    onTestFinished(() => spy.mockRestore());
  }

  it.each([1, 2, 3, 4])(
    'erases nothing if it restarts on old data while a follower fails, seed %i',
    async (seed) => {
      const world = await EngineWorld.open(THREE, { shards: 1 }, seed);
      await world.advance(seed * 70);
      const server = world.serverOf(world.row.leader)!;
      world.serverOf(followerIn(world))!.process.kill();
      await world.until('the first failure', () => world.warnings.length > 0);
      server.process.kill();
      server.log = server.log.slice(0, 10);
      await world.advance(15_000);
      expect(await world.findDamage()).toEqual([]);
    },
  );

  it('is restarted if it hangs in a snapshot', async () => {
    const world = await EngineWorld.open(THREE, { shards: 1 });
    const follower = followerIn(world);
    world.snapshotMs = 5_000;
    world.loseFilesOfCopy(follower);
    await world.advance(3_000);
    world.serverOf(follower)!.isHung = true;
    expect(await world.findDamage()).toEqual([]);
    expect(world.warnings).toContainEqual(expect.stringContaining('follow has not called onProgress'));
  });

  it('leads with a copy that was filled again, although its follow has not returned', async () => {
    const world = await EngineWorld.open(['h1', 'h2'], { shards: 1, replicationFactor: 2 });
    const [{ leader }, follower] = [world.row, followerIn(world)];
    replace('follow', (server, follow) => follow().then(() => sleep(server.process.clock, 8_000)));
    world.loseFilesOfCopy(follower);
    await world.until('its exit from the set', () => !world.row.inSync.includes(follower));
    await world.until('its return', () => world.row.inSync.includes(follower));
    world.killHost(leader);
    await world.advance(10_000);
    await expectWritesToGoOn(world);
  });

  it('is not handed a leadership again that it could not take', async () => {
    const world = await EngineWorld.open(THREE, { shards: 3 });
    const { leader: broken } = world.row;
    let tries = 0;
    replace('lead', (server, lead) =>
      server.host === broken ? Promise.reject(new Error(`try ${++tries}`)) : lead(),
    );
    world.writeEveryMs = 500;
    await world.advance(60_000);
    world.serverOf(broken)!.process.kill();
    await world.advance(120_000);
    expect(tries).toBeLessThanOrEqual(world.rows.length);
  });
});

it('a follower is set aside if its leader has restarted alone, perhaps on a snapshot of its disk', async () => {
  const world = await EngineWorld.open(['h1', 'h2'], { shards: 1, replicationFactor: 2 });
  const [{ leader }, follower] = [world.row, followerIn(world)];
  const putBack = world.snapshotOf(leader);
  await world.advance(3_000);
  const { log } = world.serverOf(follower)!;
  await world.outcome(world.agents.get(follower)!.copies!.close());
  await world.advance(500);
  world.killHost(leader);
  putBack();
  await world.startHost(leader);
  await expectWritesToGoOn(world);
  await world.startHost(follower);
  await world.untilWhole();
  expect(world.filesOf(follower).get(asideOn(world, follower)[0]!)).toEqual(expect.arrayContaining(log));
});

it('an abandoned shard begins empty, also on a broker whose copy cannot be opened', async () => {
  const world = await EngineWorld.open(['h1'], { shards: 1, replicationFactor: 1 });
  const hasLog = () =>
    world
      .filesOf('h1')
      .below('data/copies')
      .some((path) => path.endsWith('/log'));
  world.failsToOpen = () => (hasLog() ? 'bad file format' : null);
  world.isWriting = false;
  world.serverOf('h1')!.process.kill();
  await world.advance(10_000);
  await world.call('shard.abandon', { shard: 'kv/0' });
  await world.untilWhole();
  expect([world.serverOf('h1')!.log, asideOn(world, 'h1').length]).toEqual([[], 1]);
});

it('a cluster that is restored from an old backup finds the writes that came later', async () => {
  const world = await EngineWorld.open(THREE);
  const tool = world.process('tool');
  const placeOn = (host: string, directory: string) => {
    const disk = world.disk(host).diskOf(tool);
    return { disk, directory, random: tool.random, snapshotChunkBytes: 65_536, wallMs: tool.clock.wallNow() };
  };
  const stopped = world.nodes.find((life) => life !== world.leader(world.nodes))!;
  world.kill(stopped);
  const file = await world.outcome(backupOfDirectory(placeOn(stopped.process.host, 'data')));
  await world.startHost('h4');
  await world.call('broker.drain', { id: 'h1' });
  await world.until('the drain', () => !world.state.copies.has('h1'));
  await expectWritesToGoOn(world);
  for (const life of world.nodes) world.kill(life);
  const founder = { nodeId: 'n1', address: 'n1:7501' };
  await world.outcome(restoreDirectory(decodeBackup(file, 'backup'), founder, placeOn('n1', 'restored')));
  world.begin('n1', { dataDir: 'restored' }, ['n1']);
  await world.advance(15_000);
  await expectWritesToGoOn(world);
  expect(await world.findDamage()).toEqual([]);
});

it('a join waits for a follower that is always a little behind', async () => {
  const world = await EngineWorld.open(['h1'], { shards: 1, replicationFactor: 1 });
  world.writeEveryMs = 5;
  await world.startHost('h2');
  await world.call('resource.alter', { name: 'kv', replicationFactor: 2 });
  await world.until('the join', () => world.row.inSync.length === 2, 5_000);
  world.killHost('h1');
  await world.until('the failover', () => world.row.leader === 'h2');
  world.writeEveryMs = 50;
  await world.startHost('h1');
  expect(await world.findDamage()).toEqual([]);
});

it.each([
  [{ end: 1, followers: new Map() }, 'the followers of progress must be a plain object'],
  [{ end: NaN, followers: {} }, 'the end of progress must be a whole number from 0, not NaN'],
  [{ end: 0, followers: {} }, 'the offset has gone back'],
])('a wrong answer of progress is a failure of the copy, case %#', async (answer, error) => {
  const world = await EngineWorld.open(THREE, { shards: 1 });
  Object.assign(world.serverOf(world.row.leader)!, { progress: async () => answer });
  await world.advance(2_000);
  expect([world.warnings, await world.findDamage()]).toEqual([[expect.stringContaining(error)], []]);
});

it('a resource that is deleted and created again begins empty, beside another on the same hosts', async () => {
  const world = await EngineWorld.open(THREE, { shards: 1 });
  world.isWriting = false;
  await world.call('resource.create', { name: 'other', shards: 1 });
  await world.call('resource.delete', { name: 'kv' });
  await world.until('the deletion', () => world.rows.every(({ shard }) => !shard.includes('kv')));
  await world.call('resource.create', { name: 'kv', shards: 1 });
  await world.until('both shards', () => world.rows.length === 2);
  await world.untilWhole();
  expect(THREE.map((host) => world.serverOf(host, 'stream:kv/0')!.log)).toEqual([[], [], []]);
  expect(new Set(world.rows.flatMap((row) => row.copyAddresses!.map(({ address }) => address))).size).toBe(6);
});

it.each(Array.from({ length: scaled(6) }, (_, n) => n + 1))(
  'no acknowledged write is lost, seed %i',
  async (seed) => {
    const random = new SimRandom(seed);
    const world = await EngineWorld.open(FOUR, { shards: 3 }, seed);
    const restart = async (host: string) => {
      await world.advance(random.pick([0, 2_000, 10_000]));
      await world.startHost(host);
    };
    const faults: ((host: string, shard: string) => unknown)[] = [
      (host, shard) => world.serverOf(host, shard)?.process.kill(),
      (host, shard) => Object.assign(world.serverOf(host, shard) ?? {}, { isHung: true }),
      (host) => (world.killHost(host), restart(host)),
      (host) => world.outcome(world.agents.get(host)!.copies!.close()).then(() => restart(host)),
      async (host) => {
        world.agents.get(host)!.process.stall();
        await world.advance(random.pick([1_500, 5_000, 12_000]));
        world.agents.get(host)!.process.resume(random.chance(0.5));
      },
      async (id) => {
        await world.call('broker.drain', { id });
        await world.advance(random.below(3_000));
        await world.call('broker.undrain', { id });
      },
      async () => {
        for (const host of FOUR) world.killHost(host);
        for (const host of FOUR) await restart(host);
      },
      // A disk is lost only while the others have all writes.
      (host, shard) =>
        world
          .untilWhole()
          .then(() => world.loseFilesOfCopy(host, shard))
          .then(() => world.advance(3_000)),
      (host) =>
        world.untilWhole().then(() => (world.killHost(host), world.filesOf(host).clear(), restart(host))),
    ];
    for (let round = 0; round < 8; round++) {
      world.loadMs = random.pick([50, 50, 3_000, 15_000]);
      world.snapshotMs = random.pick([100, 3_000]);
      await random.pick(faults)(random.pick(FOUR), `stream:kv/${random.below(3)}`);
      await world.advance(random.pick([0, 300, 4_000]));
    }
    await world.untilWhole(300_000);
    expect(await world.findDamage()).toEqual([]);
    expect(world.acknowledged.get('stream:kv/0')!.length).toBeGreaterThan(30);
  },
);
