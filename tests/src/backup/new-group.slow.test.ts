import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { decodeBackup, recoverDirectory, restoreDirectory } from '../../../src/backup/index.ts';
import { longestSilenceUntilFreeMs } from '../../../src/control/leases/long-leases.ts';
import { DEFAULT_BROKER_TIMINGS } from '../../../src/control/leases/timings.ts';
import { Conditions } from '../../../src/views/index.ts';
import { shardChecks } from '../../../src/health/shards.ts';
import { checkWatchStart } from '../../../src/wire/watch-start.ts';
import { positionAt } from '../../../src/state/index.ts';
import { temporaryDirectory } from '../../support/data-directories.ts';
import { readFixture, RELEASES, SCENES, unpack } from '../../support/fixtures.ts';
import { runCli } from '../../support/worlds/cli.ts';
import { resource } from '../../support/rows.ts';
import { RestoredWorld } from './restored-world.ts';

const OLD = 'stream:old/0';

/** After the backup, the only copy of `old` has gone from b1 to a broker that the backup does not know. */
async function movedAway() {
  const w = await RestoredWorld.start(['b1']);
  await w.create('old', 1);
  await w.append();
  const backup = await w.backup();
  w.startBroker('b2');
  await w.drain('b1');
  await w.append();
  return { w, backup };
}

/** After the backup, the leader has written without its follower, which the backup calls in sync. */
async function staleFollower({ returns } = { returns: 'stale' }) {
  const w = await RestoredWorld.start(['b1', 'b2']);
  await w.create('old', 1, 2);
  await w.append();
  const backup = await w.backup();
  const { leader: stale, replicas } = w.state.assignments.get(OLD)!;
  const newer = replicas.find((id) => id !== stale)!;
  await w.stopBrokers(stale);
  await w.until('a failover', () => w.state.assignments.get(OLD)?.leader === newer);
  await w.calm();
  await w.append();
  await w.stopBrokers(newer);
  await w.restore(backup);
  w.startBroker(returns === 'stale' ? stale : newer);
  return { w, stale, newer };
}

function adopt(w: RestoredWorld, shard: string, from: string) {
  const params = { shard, from, dryRun: false, expectedGeneration: null, request: null, by: 'ann' };
  return w.outcome(w.node.askLeader('shard.adopt', params, 10_000));
}

describe('a restored cluster', () => {
  it.each(['restore', 'recover'])(
    'takes appends within seconds of the end of the old leases, after %s',
    async (how) => {
      const w = await RestoredWorld.start(['b1', 'b2', 'b3']);
      await w.create('old', 4, 2);
      await w.append();
      const backup = await w.backup();
      const { epoch } = w.state.assignments.get(OLD)!;
      const lostAtMs = w.world.nowMs;
      await (how === 'restore' ? w.restore(backup) : w.recover());
      await w.until('new leaders', () =>
        w.state.assignments.list().every((row) => row.state === 'active' && row.epoch > epoch),
      );
      await w.append();
      const waitMs = longestSilenceUntilFreeMs(DEFAULT_BROKER_TIMINGS);
      expect(w.world.nowMs - lostAtMs).toBeGreaterThan(waitMs);
      expect(w.world.nowMs - lostAtMs).toBeLessThan(waitMs + 5_000);
    },
  );

  it('keeps the loads and sizes of its backup', async () => {
    const w = await RestoredWorld.start(['b1']);
    await w.create('old', 1);
    const measured = { shard: OLD, load: 2.5, sizeBytes: 4_096 };
    await w.write({ type: 'setMeasures', shards: [measured], last: true });
    await w.restore(await w.backup());
    await w.calm();
    expect(w.state.assignments.get(OLD)).toMatchObject({ ...measured, state: 'active' });
  });

  it.each(['run', 'restart'])('gets moves, growth and new streams from brokers that %s', async (how) => {
    const w = await RestoredWorld.start(['b1', 'b2', 'b3']);
    await w.create('old', 4, 2);
    await w.create('again', 3);
    await w.append();
    const backup = await w.backup();
    w.startBroker('b4');
    await w.drain('b1');
    const named = { kind: 'stream', expectedRevision: null } as const;
    await w.write({ type: 'alterResource', ...named, name: 'old', shards: 6 });
    await w.write({ type: 'deleteResource', ...named, name: 'again' });
    for (const n of [0, 1, 2]) w.acknowledged.delete(`stream:again/${n}`);
    await w.create('again', 2);
    await w.append();
    await w.create('sparse', 7, 2);
    await w.write({ type: 'renameResource', ...named, name: 'sparse', to: 'renamed' });
    await w.calm();
    await w.append(['stream:renamed/1']);
    const ids = [...w.brokers.keys()];
    if (how === 'restart') await w.stopBrokers(...ids);
    await w.restore(backup);
    if (how === 'restart') for (const id of ids) w.startBroker(id);
    await w.calm();
    expect(await w.read()).toEqual(w.acknowledged);
    const shapes = [...w.state.resources.values()].map((row) => [
      row.name,
      row.shards,
      row.replicationFactor,
    ]);
    expect(shapes.sort((a, b) => (String(a) < String(b) ? -1 : 1))).toEqual([
      ['again', 2, 1],
      ['old', 6, 2],
      ['renamed', 7, 2],
    ]);
    await w.append();
    expect(w.waiting).toBe('');
    expect(decodeBackup(await w.backup(), 'the file').state.stateHash).toBe(w.state.stateHash);
  });

  it('serves no copy while a broker with a newer one may be away, also under a new Raft leader', async () => {
    const { w, stale, newer } = await staleFollower();
    await w.advance(200_000);
    expect(w.brokers.get(stale)!.serving).toEqual([]);
    expect(w.waiting).toContain(`(${OLD}): ${newer} may have newer copies`);
    w.kill(w.life);
    await w.startNode();
    w.startBroker(newer);
    await w.calm();
    expect(await w.read()).toEqual(w.acknowledged);
  });

  it.each(['before', 'after'])('waits for a last copy whose broker has left %s the backup', async (when) => {
    const w = await RestoredWorld.start(['b1']);
    const early = await w.backup();
    w.startBroker('b2');
    await w.until('b2', () => w.state.brokers.has('b2'));
    await w.create('old', 1, 2);
    await w.append();
    await w.stopBrokers('b1');
    await w.until('a failover', () => w.state.assignments.get(OLD)!.inSync.join() === 'b2');
    await w.calm();
    await w.append();
    await w.leave('b2');
    w.startBroker('b1');
    await w.advance(5_000);
    expect(w.state.brokers.get('b2')!.lifecycle).toBe('left');
    await w.restore(when === 'before' ? await w.backup() : early);
    await w.advance(30_000);
    expect(w.waiting).toContain('b2 may have newer copies');
    w.startBroker('b2');
    await w.calm();
    expect(await w.read()).toEqual(w.acknowledged);
  });

  it('gives no advice to abandon a shard that waits for a broker', async () => {
    const { w } = await staleFollower();
    await w.advance(30_000);
    const concerns = await w.outcome(w.node.askLeader('cluster.concerns', {}));
    const checks = await w.outcome(shardChecks(Conditions.byRows(w.state), w.life.process.clock, concerns));
    const placement = checks.find(({ name }) => name === 'placement');
    expect(placement).toMatchObject({ ok: false, detail: expect.stringContaining('see the check restore') });
    expect(JSON.stringify(checks)).not.toContain('abandon');
    // `shard explain` and `placement status` quote the planner, which does not know of the restore.
    expect(concerns.blocked?.example).toContain('after a restore, first wait');
  });

  it('waits for a broker that has returned and left again', async () => {
    const { w, stale, newer } = await staleFollower({ returns: 'newer' });
    await w.advance(10_000);
    await w.leave(newer);
    w.startBroker(stale);
    await w.advance(30_000);
    w.startBroker(newer);
    await w.calm();
    expect(await w.read()).toEqual(w.acknowledged);
  });

  it('learns a stream from a broker that was away for two restores', async () => {
    const w = await RestoredWorld.start(['b1']);
    const backup = await w.backup();
    await w.create('new', 1);
    await w.append();
    await w.stopBrokers('b1');
    await w.restore(backup);
    await w.recover();
    w.startBroker('b1');
    await w.advance(22_000);
    expect([...w.state.resources.keys()]).toEqual(['stream:new']);
    await w.calm();
    expect(await w.read()).toEqual(w.acknowledged);
  });

  it('waits for a broker that only the other brokers know', async () => {
    const { w, backup } = await movedAway();
    await w.stopBrokers('b1', 'b2');
    await w.restore(backup);
    w.startBroker('b1');
    await w.advance(30_000);
    expect(w.waiting).toContain('b2 may have newer copies');
    w.startBroker('b2');
    await w.calm();
    expect(await w.read()).toEqual(w.acknowledged);
  });

  it.each(['evicted', 'empty'])(
    'goes on with the best copy left once the newer broker is %s',
    async (how) => {
      const { w, newer } = await staleFollower();
      if (how === 'empty') w.startBroker(newer, { dataDir: 'new' });
      else
        await w.write({ type: 'evictBroker', broker: newer, unresponsive: null, force: false, unheard: [] });
      await w.calm();
      expect((await w.read()).get(OLD)).toEqual(w.acknowledged.get(OLD)!.slice(0, 1));
    },
  );

  it('does not serve a shard empty whose records were on a lost broker, and adopts the copy set aside', async () => {
    const { w, backup } = await movedAway();
    await w.stopBrokers('b2');
    await w.restore(backup);
    w.startBroker('b2', { dataDir: 'new' });
    await w.advance(30_000);
    expect(w.waiting).toContain(`(${OLD})`);
    await adopt(w, OLD, 'b1');
    await w.calm();
    expect((await w.read()).get(OLD)).toEqual(w.acknowledged.get(OLD)!.slice(0, 1));
  });

  it('never deletes a newer copy that returns after an adoption', async () => {
    const { w, stale, newer } = await staleFollower();
    await w.advance(2_000);
    // Nobody can register while an old lease may run.
    await expect(adopt(w, OLD, stale)).rejects.toThrow('is not running');
    await w.advance(27_000);
    await adopt(w, OLD, stale);
    w.startBroker(newer, { keepDroppedMs: 1_000 });
    await w.advance(30_000);
    await w.stopBrokers(newer);
    expect((await w.contentOf(newer)).dropped).toMatchObject([{ shard: OLD, end: 2 }]);
    expect(w.state.history.list().filter(({ event }) => event === 'copy_kept')).toMatchObject([
      { brokers: [newer] },
    ]);
  });

  it('can be restored again from the same backup', async () => {
    const { w, backup } = await movedAway();
    for (const name of ['first', 'second']) {
      await w.restore(backup);
      await w.calm();
      await w.create(name, 2);
      await w.append();
    }
    expect(await w.read()).toEqual(w.acknowledged);
  });

  it('does not bring back a stream that was deleted before the backup', async () => {
    const w = await RestoredWorld.start(['b1']);
    await w.create('gone', 1);
    await w.append();
    await w.stopBrokers('b1');
    await w.write({ type: 'deleteResource', kind: 'stream', name: 'gone', expectedRevision: null });
    await w.restore(await w.backup());
    w.startBroker('b1');
    await w.until('b1', () => w.brokers.get('b1')!.hasLease);
    expect(w.state.resources.size).toBe(0);
  });

  it('holds a stream that was not placed at the backup until its records are found', async () => {
    const w = await RestoredWorld.start([]);
    await w.write({ type: 'createResource', resource: resource('old', 2) });
    const backup = await w.backup();
    for (const id of ['b1', 'b2']) w.startBroker(id);
    await w.calm();
    await w.append();
    await w.restore(backup);
    await w.calm();
    expect(await w.read()).toEqual(w.acknowledged);
  });

  it('lets nothing that a client remembers pass for current, and keeps the history', async () => {
    const { w, backup } = await movedAway();
    const { session } = (await w.write({ type: 'openSession' })).value as { session: number };
    const before = { ...positionAt(w.state, w.state.revision), row: w.state.assignments.get(OLD)! };
    await w.restore(backup);
    await w.calm();
    expect(w.state.assignments.get(OLD)!.epoch).toBeGreaterThan(before.row.generation + 1e5);
    expect(w.state.revision).toBeGreaterThan(before.revision + 1e9);
    await expect(w.outcome(checkWatchStart(w.node, before, 1_000))).rejects.toMatchObject({
      code: 'wrong_cluster',
    });
    const retried = w.node.propose({ type: 'rebalance' }, { deadlineMs: 1_000, request: { session, n: 1 } });
    await expect(w.outcome(retried)).rejects.toMatchObject({ code: 'session_expired' });
    expect(w.state.history.list().map(({ event }) => event)).toEqual(
      expect.arrayContaining(['resource_created', 'restored']),
    );
  });

  it('refuses a used directory', async () => {
    const w = await RestoredWorld.start([]);
    const backup = decodeBackup(await w.backup(), 'the file');
    const restored = restoreDirectory(backup, { nodeId: 'n1', address: 'n1:7501' }, w.place('n1'));
    await expect(w.outcome(restored)).rejects.toMatchObject({ code: 'already_exists' });
  });
});

describe('a recovered node', () => {
  it('has all that its log had, and the brokers return', async () => {
    const { w } = await movedAway();
    await w.recover();
    await w.calm();
    expect(w.state.brokers.get('b1')!.drain).toBe(true);
    expect(await w.read()).toEqual(w.acknowledged);
  });

  it('refuses the old members, even if they have a quorum, and takes new ones', async () => {
    const w = new RestoredWorld();
    const [first, ...others] = await w.quorum();
    await w.advance(2_000);
    w.kill(first);
    await w.outcome(recoverDirectory('n1:7501', w.place('n1')));
    await w.startNode();
    await w.advance(10_000);
    expect(w.node.raftStatus()).toMatchObject({ role: 'leader', members: [{ id: 'n1' }], applicants: [] });
    for (const old of others) expect(old.running.node.state.origin.restore).toBeUndefined();
    for (const old of others) w.kill(old);
    const joined = w.begin('n2', { dataDir: 'new' });
    await w.until('an applicant', () => w.node.raftStatus().applicants.length > 0);
    await w.outcome(
      w.node.askLeader(
        'member.change',
        { action: 'add', id: 'n2', address: null, promote: true, deadlineMs: 10_000 },
        10_000,
      ),
    );
    await w.until('the state on n2', () => joined.node?.node.state.stateHash === w.state.stateHash);
  });
});

it.each(RELEASES.flatMap((release) => SCENES.map((scene) => [release, scene])))(
  'a node of %s (%s) can be backed up and recovered',
  async (release, scene) => {
    const fixture = readFixture(release, scene);
    const { path, remove } = await temporaryDirectory();
    onTestFinished(remove);
    unpack(fixture, path);
    const [directory, file] = [join(path, 'n1'), join(path, 'backup')];
    const countsOfBackup = async () => {
      expect(await runCli(['backup', file, '--data-dir', directory])).toMatchObject({ code: 0 });
      return JSON.parse((await runCli(['backup', 'verify', file, '-o', 'json'])).out);
    };
    const counts = { brokers: fixture.brokers.length, resources: fixture.resources.length };
    expect(await countsOfBackup()).toMatchObject(counts);
    expect(await runCli(['recover', '--data-dir', directory, '--force'])).toMatchObject({ code: 0 });
    expect(await countsOfBackup()).toMatchObject({ ...counts, revision: expect.toSatisfy((n) => n > 1e12) });
  },
);
