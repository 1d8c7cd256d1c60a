import { describe, expect, it } from 'vitest';
import { AdminClient } from '../../../../src/client/index.ts';
import { AdminWatch } from '../../../../src/client/admin/admin-watch.ts';
import { askForChange, type MemberChange, type MemberChanged } from '../../../../src/node/index.ts';
import { withSentences } from '../../../../src/views/index.ts';
import type { ServerLife } from '../../../support/worlds/server-life.ts';
import { ServerWorld } from '../../../support/worlds/server-world.ts';

const CHANGE_MS = 5_000;

/** Asks any node to change the group, as the admin methods do. */
async function change(w: ServerWorld, at: ServerLife, wanted: MemberChange): Promise<MemberChanged> {
  const { node } = at.running;
  return w.outcome(askForChange({ node, clock: at.process.clock }, wanted, CHANGE_MS));
}

const votersOf = (life: ServerLife): string[] =>
  life.running.node
    .raftStatus()
    .members.filter(({ voter }) => voter)
    .map(({ id }) => id);

/** Starts a node that is new to the group, and adds it. */
async function join(w: ServerWorld, at: ServerLife, id: string, known: string): Promise<ServerLife> {
  const life = w.begin(id, { initialClusterState: 'existing' }, [known, id]);
  await w.until('the applicant', () => applicantsOf(at).includes(id));
  await change(w, at, { action: 'add', id, address: null, promote: true });
  await w.until(`${id} to vote`, () => life.node !== null && votersOf(life).includes(id));
  return life;
}

const applicantsOf = (life: ServerLife): string[] =>
  life.running.node.raftStatus().applicants.map(({ id }) => id);

async function write(w: ServerWorld, at: ServerLife, name: string): Promise<void> {
  const resource = { kind: 'stream', name, shards: 1, replicationFactor: 1 } as const;
  const rest = { durable: true, zonePolicy: null, labels: {} };
  await w.outcome(
    at.running.node.propose(
      { type: 'createResource', resource: { ...resource, ...rest } },
      { deadlineMs: 5_000 },
    ),
  );
}

const has = (life: ServerLife, name: string): boolean =>
  life.node?.node.state.resources.get(`stream:${name}`) !== undefined;

describe('members that come and go', () => {
  it('a new node waits until it is added, and votes once it has the log', async () => {
    const w = new ServerWorld();
    const [n1] = await w.quorum();
    await write(w, n1, 'before');
    const n4 = w.begin('n4', { initialClusterState: 'existing' }, ['n1', 'n4']);
    await w.advance(5_000);
    expect(n4.node).toBeNull();
    expect(n4.logged.join('\n')).toContain('run `evenkeel member add n4`');
    // It was told of one member only, and has found the others.
    const leader = w.leader([...w.lives]);
    expect(leader?.running.node.raftStatus().applicants).toMatchObject([
      { id: 'n4', address: 'n4:7501', isMember: false },
    ]);
    const done = await change(w, n1, { action: 'add', id: 'n4', address: null, promote: true });
    expect(done).toMatchObject({
      changed: true,
      warning: expect.stringContaining('4 voters survive no more'),
    });
    await w.until('n4 to vote', () => n4.node !== null && votersOf(n4).includes('n4'));
    expect(has(n4, 'before')).toBe(true);
    expect(applicantsOf(n1)).toEqual([]);
    const again = await change(w, n1, { action: 'add', id: 'n4', address: null, promote: true });
    expect(again.changed).toBe(false);
  });

  it.each([1_000, 1_050, 1_100, 1_150])(
    'a node that has waited for %i ms has the log within a heartbeat of being added',
    async (waitedMs) => {
      const w = new ServerWorld();
      const [n1] = await w.quorum();
      await write(w, n1, 'before');
      const n4 = w.begin('n4', { initialClusterState: 'existing' }, ['n1', 'n4']);
      await w.advance(waitedMs);
      await change(w, n1, { action: 'add', id: 'n4', address: null, promote: false });
      await w.advance(70);
      expect(has(n4, 'before')).toBe(true);
    },
  );

  it('a new node joins although its options still have a hold that the cluster has passed', async () => {
    const w = new ServerWorld();
    const [n1] = await w.quorum();
    await write(w, n1, 'before');
    const n4 = w.begin('n4', { initialClusterState: 'existing', holdClusterVersion: 7 }, ['n1', 'n4']);
    await w.advance(2_000);
    await change(w, n1, { action: 'add', id: 'n4', address: null, promote: false });
    await w.until('the log', () => has(n4, 'before'));
    expect(n4.refused).toBeNull();
  });

  it('a learner serves reads and watches, and local reads also without a quorum', async () => {
    const w = new ServerWorld();
    const voters = await w.quorum();
    const [n1] = voters;
    const n4 = w.begin('n4', { initialClusterState: 'existing' }, ['n1', 'n4']);
    await w.advance(2_000);
    await change(w, n1, { action: 'add', id: 'n4', address: null, promote: false });
    await w.until('the learner', () => n4.node?.raft.status().caughtUp === true);
    const process = w.process('client');
    const reach = { net: w.network.netOf(process), clock: process.clock, endpoints: ['n4:7401'] };
    const seen: string[] = [];
    const watch = new AdminWatch({
      ...reach,
      onNotification: ({ params }) => void seen.push(JSON.stringify(params)),
    });
    const watching = watch.run();
    await w.advance(100);
    await write(w, n1, 'later');
    await w.until('the change', () => seen.some((text) => text.includes('later')), 1_000);
    watch.stop();
    await w.outcome(watching);
    const client = new AdminClient(reach);
    expect(await w.outcome(client.call('resource.list'))).toMatchObject({ items: [{ name: 'later' }] });
    for (const life of voters) w.kill(life);
    const local = await w.outcome(client.call('resource.list', { consistency: 'local' }));
    expect(local).toMatchObject({ items: [{ name: 'later' }] });
  });

  it('a plain learner becomes a voter once `add` asks for that', async () => {
    const w = new ServerWorld();
    const lives = await w.quorum();
    const [n1] = lives;
    const n4 = w.begin('n4', { initialClusterState: 'existing' }, ['n1', 'n4']);
    await w.until('the applicant', () => lives.every((life) => applicantsOf(life).includes('n4')));
    await change(w, n1, { action: 'add', id: 'n4', address: null, promote: false });
    await w.until('n4', () => n4.node?.node.raftStatus().ready === true);
    await w.advance(5_000);
    expect(votersOf(n1)).not.toContain('n4');
    const promoted = await change(w, n1, { action: 'add', id: 'n4', address: null, promote: true });
    expect(promoted.changed).toBe(true);
    await w.until('n4 to vote', () => votersOf(n1).includes('n4'));
    const plain = await change(w, n1, { action: 'add', id: 'n4', address: null, promote: false });
    expect(plain.changed).toBe(false);
  });

  it('hazard 30: a member that lost its disk waits, and counts again once it was replaced', async () => {
    const w = new ServerWorld();
    const [n1, n2, n3] = await w.quorum();
    await write(w, n1, 'kept');
    w.kill(n3);
    w.disk('n3').wipe();
    const wiped = w.begin('n3');
    await w.advance(10_000);
    expect(wiped.node).toBeNull();
    expect(wiped.logged.join('\n')).toContain('run `evenkeel member replace n3`');
    await expect(
      change(w, n1, { action: 'add', id: 'n3', address: null, promote: true }),
    ).rejects.toMatchObject({
      code: 'refused',
    });
    expect(await change(w, n1, { action: 'replace', id: 'n3' })).toMatchObject({ changed: true });
    // The first answer may be lost.
    expect(await change(w, n1, { action: 'replace', id: 'n3' })).toMatchObject({ changed: false });
    await w.until('n3 to vote', () => wiped.node !== null && votersOf(wiped).includes('n3'));
    // From now on it may lose its disk again, and then this is not a retry.
    await expect(change(w, n1, { action: 'replace', id: 'n3' })).rejects.toMatchObject({ code: 'refused' });
    // The group survives the loss of another member.
    w.kill(n2);
    await write(w, n1, 'later');
    await w.until('the write on n3', () => has(wiped, 'later'));
    expect(has(wiped, 'kept')).toBe(true);
  });

  it('takes a lost member back by itself after a minute, if the policy says so', async () => {
    const w = new ServerWorld();
    const [n1, n2] = await w.quorum();
    w.kill(n2);
    w.disk('n2').wipe();
    const wiped = w.begin('n2');
    await w.advance(90_000);
    expect(wiped.node).toBeNull();
    const patch = { rejoinLost: 'auto' } as const;
    await w.outcome(
      n1.running.node.propose({ type: 'setPolicy', expectedRevision: null, patch }, { deadlineMs: 5_000 }),
    );
    await w.until('n2 to vote', () => wiped.node !== null && votersOf(wiped).includes('n2'), 10_000);
  });

  it('hazard 30: two of three members without their disks wait, and say that the quorum is lost', async () => {
    const w = new ServerWorld();
    const [n1, n2] = await w.quorum();
    const wiped = [n1, n2].map((life) => {
      w.kill(life);
      w.disk(life.process.host).wipe();
      return w.begin(life.process.host);
    });
    await w.advance(30_000);
    for (const life of wiped) {
      expect(life.node).toBeNull();
      expect(life.logged.join('\n')).toMatch(
        /n1 and n2 have lost .* no quorum .* give one of the directories back/,
      );
    }
  });

  it('hazard 9: a member removed while it was cut off is told so and ends, again at each start', async () => {
    const w = new ServerWorld();
    const lives = await w.quorum();
    const leader = w.leader(lives);
    const gone = lives.find((life) => life !== leader);
    if (leader === undefined || gone === undefined) throw new Error('no leader');
    const id = gone.process.host;
    const others = lives.filter((life) => life !== gone);
    for (const { process } of others) {
      w.network.setCut(id, process.host, true);
      w.network.setCut(process.host, id, true);
    }
    await w.advance(3_000);
    await change(w, leader, { action: 'remove', id });
    await w.advance(10_000);
    const { term } = leader.running.node.leadership();
    for (const { process } of others) {
      w.network.setCut(id, process.host, false);
      w.network.setCut(process.host, id, false);
    }
    await w.until('the end', () => gone.fatal !== null);
    expect(gone.fatal).toMatchObject({ code: 'member_removed' });
    w.kill(gone);
    const again = w.begin(id);
    await w.until('the second end', () => again.fatal !== null);
    expect(again.fatal).toMatchObject({ code: 'member_removed' });
    expect(applicantsOf(leader)).toEqual([]);
    expect(leader.running.node.leadership()).toMatchObject({ term, established: true });
  });

  it('hazard 30: a removed id returns with an empty directory, and its old directory stays out', async () => {
    const w = new ServerWorld();
    const [n1, n2, n3] = await w.quorum();
    await change(w, n1, { action: 'remove', id: 'n3' });
    await w.until('the end', () => n3.fatal !== null);
    w.kill(n3);
    await write(w, n1, 'meanwhile');
    await expect(change(w, n1, { action: 'add', id: 'n3', address: null, promote: true })).rejects.toThrow(
      /n3 does not run yet: start it on an empty directory/,
    );

    const old = w.disk('n3').copy();
    w.disk('n3').wipe();
    const empty = w.begin('n3');
    await w.advance(5_000);
    expect([empty.node, empty.refused, votersOf(n1)]).toEqual([null, null, ['n1', 'n2']]);
    expect(empty.logged.join('\n')).toContain('run `evenkeel member add n3`');
    await change(w, n1, { action: 'add', id: 'n3', address: null, promote: true });
    await w.until('n3 to vote', () => empty.node !== null && votersOf(empty).includes('n3'));
    expect(has(empty, 'meanwhile')).toBe(true);

    // Its log has its own removal. It reads past that at a restart, and counts towards the quorum.
    w.kill(empty);
    w.kill(n2);
    const restarted = w.begin('n3');
    await w.until('a leader', () => w.leader([n1, restarted]) !== undefined);
    await write(w, n1, 'after');

    w.kill(restarted);
    w.disk('n3').restore(old);
    const former = w.begin('n3');
    await w.until('the end of the former n3', () => (former.fatal ?? former.refused) !== null);
    await expect(write(w, n1, 'without a quorum')).rejects.toThrow();
  });

  it('a member that was down while an id left and returned follows it', async () => {
    const w = new ServerWorld();
    const [n1, n2, n3] = await w.quorum();
    const n4 = await join(w, w.leader([n1, n2, n3]) ?? n1, 'n4', 'n1');
    await change(w, n1, { action: 'remove', id: 'n4' });
    await w.until('the removal', () => n4.fatal !== null && !votersOf(n3).includes('n4'));
    w.kill(n4);
    w.kill(n3);
    await w.until('a leader', () => w.leader([n1, n2]) !== undefined);
    w.disk('n4').wipe();
    const returned = await join(w, w.leader([n1, n2]) ?? n1, 'n4', 'n1');
    w.kill(n2);
    const late = w.begin('n3');
    await w.until('a leader', () => w.leader([n1, late, returned]) !== undefined);
    await write(w, returned, 'after');
    await w.until('the write on n3', () => has(late, 'after'));
  });

  it('a leader that is removed hands over first', async () => {
    const w = new ServerWorld();
    const lives = await w.quorum();
    const leader = w.leader(lives);
    if (leader === undefined) throw new Error('no leader');
    const { term } = leader.running.node.leadership();
    const id = leader.process.host;
    const asked = lives.find((life) => life !== leader) ?? leader;
    expect(await change(w, asked, { action: 'remove', id })).toMatchObject({ changed: true });
    await w.until('the end', () => leader.fatal !== null);
    const rest = lives.filter((life) => life !== leader);
    expect(w.leader(rest)?.running.node.leadership().term).toBe(term + 1);
    expect(votersOf(asked)).toHaveLength(2);
    expect(await change(w, asked, { action: 'remove', id })).toMatchObject({ changed: false });
  });

  it('a member that was down while all others were exchanged finds the new ones', async () => {
    const w = new ServerWorld();
    const [n1, n2, n3] = await w.quorum();
    w.kill(n3);
    const n4 = await join(w, n1, 'n4', 'n1');
    const n5 = await join(w, n1, 'n5', 'n4');
    await change(w, n4, { action: 'remove', id: 'n1' });
    await change(w, n4, { action: 'remove', id: 'n2' });
    for (const life of [n1, n2]) w.kill(life);
    await write(w, n5, 'new');
    const back = w.begin('n3');
    await w.until('n3 to catch up', () => has(back, 'new'));
    w.kill(n4);
    await w.until('a leader', () => w.leader([n5, back]) !== undefined);
    await write(w, n5, 'newer');
    expect(votersOf(back)).toEqual(['n3', 'n4', 'n5']);
  });

  it("hazard 33: yesterday's copy of a data directory ends the member that uses it", async () => {
    const w = new ServerWorld();
    const [n1, , n3] = await w.quorum();
    const yesterday = w.disk('n3').copy();
    w.kill(n3);
    const n3b = w.begin('n3');
    await w.until('n3', () => n3b.node !== null);
    w.kill(n3b);
    const n3c = w.begin('n3');
    await w.until('n3', () => n3c.node?.node.raftStatus().ready === true);
    await write(w, n1, 'x');
    w.kill(n3c);
    w.disk('n3').restore(yesterday);
    const old = w.begin('n3');
    await w.until('the end', () => old.fatal !== null);
    expect(old.fatal).toMatchObject({ code: 'old_directory' });
    expect(String(old.fatal)).toContain('evenkeel member replace n3');
    // Something that restarts it does not raise its boot count above the newest.
    for (let restarts = 0, last = old; restarts < 4; restarts++) {
      w.kill(last);
      last = w.begin('n3');
      await w.until('the refusal', () => last.refused !== null || last.node !== null);
      expect(last.refused).toMatchObject({ code: 'old_directory', message: old.fatal?.message });
    }
  });

  it.each([0, 5])('two clusters with one id and one wrong address go on, %i entries apart', async (apart) => {
    const w = new ServerWorld();
    const ours = await w.quorum();
    const places = new Map([1, 2, 3].map((n) => [`n${n}`, `m${n}:7501`]));
    const theirs = [...places.keys()].map((nodeId) =>
      w.begin(nodeId.replace('n', 'm'), { nodeId, members: places }),
    );
    await w.until('the other cluster', () => w.leader(theirs) !== undefined);
    const [n1, n2, n3] = ours;
    for (let n = 0; n < apart; n++) {
      await change(w, theirs[0] ?? n1, { action: 'update', id: 'n1', address: `m1:${7_600 + n}` });
    }
    await change(w, n1, { action: 'update', id: 'n3', address: 'm3:7501' });
    // The others look for it at the new address once its connections break.
    w.kill(n3);
    await w.advance(5_000);
    const lives = [n1, n2, w.begin('n3'), ...theirs];
    await w.advance(20_000);
    expect(lives.map(({ fatal }) => fatal)).toEqual(lives.map(() => null));
    expect(lives.flatMap(applicantsOf)).toEqual([]);
    expect(n1.logged.join('\n')).toContain('belongs to another cluster with the id test');
  });

  it('refuses what makes no sense, with what to do', async () => {
    const w = new ServerWorld();
    const [n1] = await w.quorum();
    const refused = (wanted: MemberChange, code: string, text: RegExp): Promise<void> =>
      expect(change(w, n1, wanted)).rejects.toMatchObject({ code, message: expect.stringMatching(text) });
    await refused(
      { action: 'add', id: 'n4', address: null, promote: false },
      'not_found',
      /n4 does not run yet/,
    );
    await refused({ action: 'replace', id: 'n2' }, 'refused', /n2 runs and has its data/);
    await refused(
      { action: 'replace', id: 'n9' },
      'not_found',
      /no member named n9; the members are n1, n2, n3/,
    );
    await refused({ action: 'promote', id: 'n9' }, 'not_found', /no member named n9/);
    await refused({ action: 'update', id: 'n2', address: 'n3:7501' }, 'refused', /is the address of n3/);
    expect(await change(w, n1, { action: 'promote', id: 'n2' })).toMatchObject({ changed: false });
  });

  it('a member moves to another address: first the group is told, then it restarts there', async () => {
    const w = new ServerWorld();
    const [n1, n2, n3] = await w.quorum();
    await change(w, n1, { action: 'update', id: 'n3', address: 'n3:7599' });
    w.kill(n3);
    const moved = w.begin('n3', { peerListen: 'n3:7599' });
    await w.until('n3', () => moved.node?.node.raftStatus().ready === true);
    w.kill(n2);
    await w.until('a leader', () => w.leader([n1, moved]) !== undefined);
    await write(w, n1, 'x');
    await w.until('the write', () => has(moved, 'x'));
  });

  it('all members return at new addresses, find each other, and can have these recorded', async () => {
    const w = new ServerWorld();
    for (const life of await w.quorum()) w.kill(life);
    const members = new Map(['n1', 'n2', 'n3'].map((id) => [id, `${id}:7599`]));
    const lives = [...members].map(([id, peerListen]) => w.begin(id, { members, peerListen }));
    await w.until('a leader', () => w.leader(lives) !== undefined);
    const leader = w.leader(lives)!;
    for (const [id, address] of members) await change(w, leader, { action: 'update', id, address });
    const recorded = leader.running.node.raftStatus().members.map(({ address }) => address);
    expect(recorded).toEqual([...members.values()]);
  });

  it('a member takes the recorded address of another only if it runs there', async () => {
    const w = new ServerWorld();
    const [n1, , n3] = await w.quorum();
    await change(w, n1, { action: 'update', id: 'n2', address: 'n3:7599' });
    const update = () => change(w, n1, { action: 'update', id: 'n3', address: 'n3:7599' });
    await expect(update()).rejects.toThrow('is the address of n2');
    w.kill(n3);
    const members = new Map([['n3', 'n3:7599']]);
    const moved = w.begin('n3', { members, peerListen: 'n3:7599' });
    await w.until('n3', () => moved.node?.node.raftStatus().ready === true);
    await w.advance(2_000);
    expect(await update()).toMatchObject({ changed: true });
  });
});

it('the history and the watch feed have elections and changes of members, and no retry', async () => {
  const w = new ServerWorld();
  const lives = await w.quorum();
  const old = w.leader(lives)!;
  const others = lives.filter((life) => life !== old);
  const { node } = others[0]!.running;
  await w.until('the rise of the version', () => node.state.clusterVersion > 1);
  await write(w, old, 'first');
  await w.advance(500);
  const fed: unknown[] = [];
  node.feed.subscribe(
    node.state.revision,
    ({ history = [] }) => fed.push(...history),
    () => {},
  );
  const id = old.process.host;
  for (const by of ['token:ann', 'token:bob']) await change(w, others[0]!, { action: 'remove', id, by });
  await w.advance(500);
  const { leaderId, term } = node.leadership();
  expect(node.state.history.list().map((row) => withSentences(row))).toMatchObject([
    { event: 'resource_created' },
    { event: 'leader_elected', by: null, detail: `node ${leaderId}, in term ${term}` },
    { event: 'member_removed', by: 'token:ann', detail: `node ${id}, in term ${term}` },
  ]);
  expect(fed).toEqual(node.state.history.list().slice(1));
});
