import { describe, expect, it } from 'vitest';
import { AdminClient } from '../../src/client/index.ts';
import { resource } from '../support/rows.ts';
import type { ServerLife } from '../support/worlds/server-life.ts';
import { ServerWorld } from '../support/worlds/server-world.ts';

describe('startNode', () => {
  it('closes everything if it cannot start', async () => {
    const w = new ServerWorld();
    const blocker = w.begin('n1', { dataDir: 'other' });
    await w.advance(1_000);
    const second = w.begin('n1');
    await w.until('the refusal', () => second.refused !== null);
    expect(second.refused).toMatchObject({ code: 'address_in_use' });
    w.kill(blocker);
    // The directory's lock was released: a third start can take it.
    const third = w.begin('n1', {}, ['n1']);
    await w.until('a leader', () => third.node?.node.leadership().established === true);
  });

  it('refuses a directory that another node uses', async () => {
    const w = new ServerWorld();
    w.begin('n1');
    await w.advance(1_000);
    const second = w.begin('n1', { listen: 'n1:7402', peerListen: 'n1:7502' });
    await w.until('the refusal', () => second.refused !== null);
    expect(second.refused).toMatchObject({ code: 'directory_in_use' });
  });

  it('transfers the leadership when the node stops, so that writes continue at once', async () => {
    const w = new ServerWorld();
    const lives = await w.quorum();
    const leader = w.leader(lives);
    if (leader === undefined) throw new Error('no leader');
    const { term } = leader.running.node.leadership();
    const rest = lives.filter((life) => life !== leader);
    const beganMs = w.world.nowMs;
    const stopped = leader.running.stop();
    await w.until('another leader', () => w.leader(rest) !== undefined);
    // No election timeout passed: the leadership was transferred, not found missing.
    expect(w.world.nowMs - beganMs).toBeLessThan(1_000);
    expect(w.leader(rest)?.running.node.leadership().term).toBe(term + 1);
    await w.outcome(stopped);
    expect(leader.logged.some((line) => line.startsWith('handed the leadership over'))).toBe(true);
  });

  it('reports a transfer that it gives up, unless the other nodes have stopped too', async () => {
    for (const othersStop of [false, true]) {
      const w = new ServerWorld();
      const lives = await w.quorum();
      const leader = w.leader(lives);
      await w.advance(1_000);
      for (const life of lives.filter((each) => each !== leader)) {
        if (othersStop) w.kill(life);
        w.network.setCut(leader.process.host, life.process.host, !othersStop);
        w.network.setCut(life.process.host, leader.process.host, !othersStop);
      }
      await w.outcome(leader.running.stop());
      expect(leader.running.gaveUp?.code).toBe(othersStop ? undefined : 'deadline_exceeded');
      expect(leader.logged.join('\n')).toContain('gave up waiting until another member leads');
    }
  });

  it('transfers the leadership to the next candidate if the best one does not take over', async () => {
    const w = new ServerWorld();
    const lives = await w.quorum();
    const leader = w.leader(lives);
    if (leader === undefined) throw new Error('no leader');
    const [first, second] = lives.filter((life) => life !== leader);
    if (first === undefined || second === undefined) throw new Error('no quorum');
    // Both have the whole log, so the leader first tries the one with the lower id, which receives nothing.
    const progress = () => Object.values(leader.running.raft.status().progress).map(({ match }) => match);
    await w.until('both to hold the whole log', () => new Set(progress()).size === 1);
    w.network.setCut(leader.process.host, first.process.host, true);
    const { term } = leader.running.node.leadership();
    await w.outcome(leader.running.stop());
    const said = leader.logged.map((line) => line.split(' {')[0] ?? '');
    expect(said.filter((line) => line.includes('hand'))).toEqual([
      'could not hand the leadership over',
      'handed the leadership over',
    ]);
    await w.until('another leader', () => w.leader([second]) !== undefined);
    expect(second.running.node.leadership().term).toBe(term + 1);
  });

  it('stops the node at its first failed write and reports it, while the others continue', async () => {
    const w = new ServerWorld();
    const lives = await w.quorum();
    const leader = w.leader(lives);
    if (leader === undefined) throw new Error('no leader');
    w.disk(leader.process.host).failNextWrite();
    const doomed = leader.running.node.propose({ type: 'openSession' }, { deadlineMs: 1_000 });
    doomed.catch(() => {});
    await w.until('the end of the node', () => leader.fatal !== null);
    expect(leader.logged.some((line) => line.startsWith('the node stops because of a fatal error'))).toBe(
      true,
    );
    w.kill(leader);
    const rest = lives.filter((life) => life !== leader);
    await w.until('another leader', () => w.leader(rest) !== undefined);
  });
});

it('hazard 32: a node stops if a file of its store turns bad while it runs', async () => {
  const w = new ServerWorld();
  const lives = await w.quorum();
  const [life] = lives;
  await w.advance(60_000);
  w.disk('n1').faults.rotten = true;
  await w.until('the end of the node', () => life.fatal !== null, 15 * 60_000);
  expect(life.fatal).toMatchObject({
    code: 'corrupt',
    message: expect.stringMatching(/data\/store is damaged.*The other members have everything/),
  });
  expect(lives[1].fatal).toBeNull();
});

describe('raft.snapshot', () => {
  it('stores a snapshot on the member asked, through any node, and a restart begins there', async () => {
    const w = new ServerWorld();
    const lives = await w.quorum();
    const leader = w.leader(lives);
    const [asked, through] = lives.filter((life) => life !== leader);
    if (leader === undefined || asked === undefined || through === undefined) throw new Error('no quorum');
    for (let n = 0; n < 5; n++) {
      await w.outcome(leader.running.node.propose({ type: 'openSession' }, { deadlineMs: 1_000 }));
    }
    const { appliedIndex } = leader.running.node.state;
    await w.until('all applied', () =>
      lives.every(({ running }) => running.node.state.appliedIndex >= appliedIndex),
    );
    const id = asked.process.host;
    const answer = await w.outcome(through.running.node.askMember(id, 'raft.snapshot', {}, 5_000));
    expect(answer).toEqual({ id, index: asked.running.raft.status().snapshotIndex });
    expect(asked.running.raft.status().snapshotIndex).toBeGreaterThanOrEqual(appliedIndex);
    expect(through.running.raft.status().snapshotIndex).toBe(0);
    w.kill(asked);
    const again = w.begin(id);
    await w.until('it runs again', () => again.node !== null);
    expect(again.running.raft.status().snapshotIndex).toBeGreaterThanOrEqual(appliedIndex);
  });
});

describe('raft.transfer', () => {
  const DEADLINE_MS = 5_000;

  /** Returns a quorum, its leader, the two others, and a function that asks a node for a transfer. */
  async function three() {
    const w = new ServerWorld();
    const lives = await w.quorum();
    const leader = w.leader(lives);
    const [a, b] = lives.filter((life) => life !== leader);
    if (leader === undefined || a === undefined || b === undefined) throw new Error('no quorum');
    await w.until('one view', () =>
      lives.every(({ node }) => node?.node.leadership().leaderId === host(leader)),
    );
    const ask = (at: ServerLife, to: string | null, deadlineMs = DEADLINE_MS): Promise<unknown> =>
      at.running.node.askLeader('raft.transfer', { to, deadlineMs }, DEADLINE_MS);
    return { w, leader, a, b, ask };
  }
  const host = (life: ServerLife): string => life.process.host;

  it('transfers the leadership to the named voter within an election timeout, through any node', async () => {
    const { w, leader, a, b, ask } = await three();
    const { term } = leader.running.node.leadership();
    const beganMs = w.world.nowMs;
    const answer = await w.outcome(ask(a, host(b)));
    expect(answer).toEqual({ from: host(leader), to: host(b), term: term + 1 });
    expect(w.world.nowMs - beganMs).toBeLessThan(1_000);
    await w.until('it leads', () => w.leader([b]) !== undefined);
  });

  it('without a name transfers it to the voter with the longest log', async () => {
    const { w, leader, a, b, ask } = await three();
    w.network.setCut(host(leader), host(a), true);
    await w.outcome(leader.running.node.propose({ type: 'openSession' }, { deadlineMs: 1_000 }));
    await w.until(
      'b has it',
      () => b.running.node.state.appliedIndex === leader.running.node.state.appliedIndex,
    );
    w.network.setCut(host(leader), host(a), false);
    expect(await w.outcome(ask(b, null))).toMatchObject({ to: host(b) });
  });

  it('hazard 28: fails for a voter that receives nothing, and waiting writes succeed', async () => {
    const { w, leader, a, b, ask } = await three();
    w.network.setCut(host(leader), host(a), true);
    const { term } = leader.running.node.leadership();
    const asked = ask(b, host(a));
    asked.catch(() => undefined);
    await w.advance(100);
    const write = b.running.node.propose({ type: 'openSession' }, { deadlineMs: 5_000 });
    const second = ask(b, host(b));
    await expect(w.outcome(second)).rejects.toMatchObject({
      code: 'refused',
      message: expect.stringMatching(`a transfer to ${host(a)} is under way`),
    });
    await expect(w.outcome(asked)).rejects.toMatchObject({
      code: 'refused',
      message: `${host(a)} did not take over within an election timeout: the leader has not changed`,
    });
    await w.outcome(write);
    expect(leader.running.node.leadership()).toMatchObject({ term, established: true });
  });

  it('fails at its deadline if that comes first, and writes succeed', async () => {
    const { w, leader, a, b, ask } = await three();
    w.network.setCut(host(leader), host(a), true);
    await expect(w.outcome(ask(b, host(a), 200))).rejects.toMatchObject({ code: 'deadline_exceeded' });
    const beganMs = w.world.nowMs;
    await w.outcome(leader.running.node.propose({ type: 'openSession' }, { deadlineMs: 5_000 }));
    expect(w.world.nowMs - beganMs).toBeLessThan(500);
  });

  it('explains why it refuses a stranger, the leader itself and a stopped node', async () => {
    const { w, leader, a, b, ask } = await three();
    await expect(w.outcome(ask(a, 'n9'))).rejects.toMatchObject({
      code: 'not_found',
      message: 'no member named n9; the members are n1, n2, n3',
    });
    await expect(w.outcome(ask(a, host(leader)))).rejects.toMatchObject({
      code: 'refused',
      message: `${host(leader)} is already the leader`,
    });
    w.kill(a);
    await w.advance(1_000);
    await expect(w.outcome(ask(b, host(a)))).rejects.toMatchObject({
      code: 'refused',
      message: expect.stringMatching(`${host(a)} is not connected`),
    });
  });

  it('fails with no_leader without a quorum', async () => {
    const { w, leader, a, b, ask } = await three();
    w.kill(a);
    w.kill(b);
    await w.until('the end of leadership', () => leader.running.node.leadership().leaderId === null);
    await expect(w.outcome(ask(leader, host(a)))).rejects.toMatchObject({ code: 'no_leader' });
  });
});

it('local reads may be old, never go back while their node runs, and catch up after a restart', async () => {
  const w = new ServerWorld();
  const lives = await w.quorum();
  const leader = w.leader(lives)!;
  const follower = lives.find((life) => life !== leader)!;
  const { host } = follower.process;
  const process = w.process('admin');
  const { clock, random } = process;
  const admin = new AdminClient({
    net: w.network.netOf(process),
    clock,
    random,
    endpoints: [`${host}:7401`],
  });
  const count = async () =>
    (await w.outcome(admin.call('resource.list', { consistency: 'local' }))).items.length;
  const create = (name: string) =>
    w.outcome(
      leader.running.node.propose(
        { type: 'createResource', resource: resource(name, 1) },
        { deadlineMs: 5_000 },
      ),
    );
  const expectRiseTo = async (last: number) => {
    const counts: number[] = [];
    for (; counts.length < 20; await w.advance(250)) counts.push(await count());
    expect([counts, counts.at(-1)]).toEqual([counts.toSorted((a, b) => a - b), last]);
  };
  await create('a');
  await expectRiseTo(1);
  for (const other of lives) w.network.setCut(other.process.host, host, true);
  await create('b');
  await expectRiseTo(1);
  w.kill(follower);
  w.begin(host);
  expect(await count()).toBeLessThanOrEqual(1);
  for (const other of lives) w.network.setCut(other.process.host, host, false);
  await expectRiseTo(2);
});
