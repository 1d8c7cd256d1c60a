import { afterEach, describe, expect, test } from 'vitest';
import { encodeConfiguration, type Message, type RaftLimits } from '../../../raft/index.ts';
import { recordOf } from '../support/core-cluster.ts';
import { bytes, NodeCluster } from '../support/node-cluster.ts';
import { outcomeOf } from '../support/outcome.ts';

const ADD_D = [{ type: 'addLearner', id: 'd', record: recordOf('d') }] as const;

let cluster: NodeCluster;
afterEach(() => cluster.stop());

const inMs = (ms: number): number => cluster.clock.now() + ms;

/** A group at rest, at the moment of a heartbeat. */
async function group(ids = ['a', 'b', 'c'], limits: Partial<RaftLimits> = {}) {
  cluster = await NodeCluster.start(ids, limits);
  const id = await cluster.leader();
  await cluster.clock.advance(300);
  cluster
    .node(id)
    .readBarrier(inMs(1_000))
    .catch(() => {});
  await cluster.clock.advance(10);
  return { id, ...cluster.of(id), other: ids.find((each) => each !== id) ?? '' };
}

describe('a request to a node', () => {
  const REQUESTS = ['proposal', 'read', 'transfer', 'change'] as const;

  function request(kind: (typeof REQUESTS)[number], id: string, to: string, deadlineMs: number) {
    const node = cluster.node(id);
    if (kind === 'proposal') return outcomeOf(node.propose(bytes('x'), deadlineMs));
    if (kind === 'read') return outcomeOf(node.readBarrier(deadlineMs));
    return outcomeOf(
      kind === 'transfer'
        ? node.transferLeadership(to, deadlineMs)
        : node.changeConfiguration(ADD_D, deadlineMs),
    );
  }

  test.each(REQUESTS)('is sent at once, and ends exactly at its deadline: a %s', async (kind) => {
    const { id, other } = await group();
    const sent: Message[] = [];
    cluster.filter = (message) => (sent.push(message), false);
    const outcome = request(kind, id, other, inMs(30));
    await cluster.clock.settle();
    expect(sent).not.toEqual([]);
    await cluster.clock.advance(29);
    expect(outcome.now).toBe('open');
    await cluster.clock.advance(1);
    expect(outcome.now).toBe('deadlineExceeded');
  });

  test.each(REQUESTS)('whose deadline is now is refused without any effect: a %s', async (kind) => {
    const { id, node, other } = await group();
    const before = node.status();
    const outcome = request(kind, id, other, inMs(0));
    expect(node.status()).toEqual(before);
    await cluster.clock.settle();
    expect(outcome.now).toBe('deadlineExceeded');
  });

  test.each([
    ['proposal', 'outcomeUnknown'],
    ['read', 'stopped'],
    ['transfer', 'stopped'],
    ['change', 'outcomeUnknown'],
  ] as const)('ends when the node stops: a %s with %s', async (kind, code) => {
    const { id, node, other } = await group();
    cluster.isolate(id);
    const outcome = request(kind, id, other, inMs(5_000));
    await cluster.clock.settle();
    await node.stop();
    const late = request(kind, id, other, inMs(5_000));
    await cluster.clock.settle();
    expect([outcome.now, late.now]).toEqual([code, 'stopped']);
  });

  test('to change the members is refused by a follower, which names the leader', async () => {
    const { id, other } = await group();
    await expect(cluster.node(other).changeConfiguration(ADD_D, inMs(100))).rejects.toMatchObject({
      code: 'notLeader',
      leaderId: id,
    });
  });

  test('to change the members reaches the transport before any other input does', async () => {
    const { node, transport } = await group();
    outcomeOf(node.changeConfiguration(ADD_D, inMs(100)));
    expect(transport.configuration.learners).toEqual(['d']);
  });

  test('is refused if the uncommitted entries of earlier turns leave no room for it', async () => {
    const { id, node } = await group(undefined, { maxEntryBytes: 10, maxUncommittedBytes: 15 });
    cluster.isolate(id);
    const outcomes = [];
    for (const size of [10, 6, 5]) {
      outcomes.push(outcomeOf(node.propose(new Uint8Array(size), inMs(500))));
      await cluster.clock.settle();
    }
    expect(outcomes.map(({ now }) => now)).toEqual(['open', 'overloaded', 'open']);
    expect(node.status()).toMatchObject({ pendingProposals: 2, uncommittedBytes: 15 });
  });

  test('has an unknown outcome as soon as a snapshot of another leader covers its entry', async () => {
    const { id, node } = await group(undefined, { trailingEntries: 0 });
    cluster.isolate(id);
    const outcome = outcomeOf(node.propose(bytes('x'), inMs(60_000)));
    const next = cluster.node(await cluster.leader(['a', 'b', 'c'].filter((each) => each !== id)));
    outcomeOf(next.snapshotNow());
    await cluster.clock.advance(100);
    cluster.heal();
    await cluster.clock.advance(500);
    expect(outcome.now).toBe('outcomeUnknown');
  });
});

describe('the loop of a node', () => {
  test('applies a backlog in successive turns, without waiting for a timer', async () => {
    const { node } = await group(['a'], { maxApplyEntries: 1 });
    const outcomes = Array.from({ length: 20 }, () => outcomeOf(node.propose(bytes('x'), inMs(500))));
    await cluster.clock.settle();
    expect(outcomes.at(-1)?.now).toMatchObject({ result: 'applied x' });
  });

  test('defers one turn for all inputs that arrive together', async () => {
    const { node, process } = await group(['a']);
    let turns = 0;
    const defer = process.defer.bind(process);
    process.defer = (callback) => (turns++, defer(callback));
    for (let time = 0; time < 3; time++) outcomeOf(node.readBarrier(inMs(500)));
    expect(turns).toBe(1);
  });

  test('ignores a message for another member', async () => {
    const { node, transport, other } = await group();
    const { term } = node.state;
    transport.handler?.onMessages([
      { type: 'heartbeat', from: other, to: 'x', term: 9, commit: 0, round: 1 },
    ]);
    expect(node.state).toMatchObject({ role: 'leader', term });
  });

  test.each([
    [1_999, 'leader'],
    [2_000, 'follower'],
  ])('that did not run for %i ms finds its leader a %s', async (ms, role) => {
    const { node, transport } = await group();
    transport.handler?.onMessages([]);
    cluster.clock.jump(ms);
    transport.handler?.onMessages([]);
    expect(node.state.role).toBe(role);
  });

  test('counts a heartbeat of each stall, so that a node which always runs late still campaigns', async () => {
    cluster = await NodeCluster.start(['a', 'b']);
    await cluster.kill('b');
    await cluster.kill('a').then((storage) => cluster.boot('a', storage));
    const roles = [];
    for (let stall = 0; stall < 20; stall++) {
      cluster.clock.jump(201);
      await cluster.clock.advance(0);
      roles.push(cluster.node('a').state.role);
    }
    expect([roles[8], roles[19]]).toEqual(['follower', 'preCandidate']);
  });

  test.each([
    [200, 'preCandidate'],
    [201, 'follower'],
  ])('counts a pause of %i ms at once only if it is within two heartbeats', async (ms, role) => {
    const { id, other } = await group(undefined, { failoverJitterMs: 1 });
    cluster.cut(id, other, true);
    cluster.clock.jump(ms);
    cluster.of(other).transport.handler?.onMessages([]);
    expect(cluster.node(other).state.role).toBe(role);
  });

  test('tells the transport the members before it starts', async () => {
    cluster = await NodeCluster.start(['a']);
    expect(cluster.of('a').transport.configuration.voters).toEqual(['a']);
  });

  test('answers a request for a snapshot at once after a restart, if nothing was applied since', async () => {
    const { id, node } = await group();
    const taken = outcomeOf(node.snapshotNow());
    await cluster.clock.settle();
    const again = outcomeOf((await cluster.boot(id, await cluster.kill(id))).node.snapshotNow());
    await cluster.clock.settle();
    expect([taken.now, again.now]).toEqual([2, 2]);
  });
});

describe('a node that ends', () => {
  test('closes its storage once, after the write under way', async () => {
    const { node, storage } = await group(['a']);
    let closes = 0;
    storage.close = async () => void closes++;
    storage.held = true;
    outcomeOf(node.propose(bytes('x'), inMs(500)));
    await cluster.clock.settle();
    const stops = [node.stop(), node.stop()];
    await cluster.clock.settle();
    expect(closes).toBe(0);
    storage.release();
    await Promise.all(stops);
    expect([closes, node.status().commitIndex]).toEqual([1, 2]);
  });

  test('cancels its timer, runs no turn that was due, and rejects those who wait for a snapshot', async () => {
    const { node, storage, process } = await group(['a']);
    let cancelled = 0;
    process.clearTimeout = () => void cancelled++;
    const { writes } = storage;
    const taken = outcomeOf(node.snapshotNow());
    await node.stop();
    await cluster.clock.advance(500);
    expect([cancelled, storage.writes, taken.now]).toEqual([1, writes, 'stopped']);
  });

  test('by an error closes its transport once, and tells that error to present and later listeners', async () => {
    const { node, transport, other } = await group();
    let stops = 0;
    transport.stop = async () => void stops++;
    const heard: string[] = [];
    node.onFatal(() => heard.push('unsubscribed'))();
    node.onFatal(({ message }) => heard.push(message));
    const rival: Message = {
      type: 'heartbeat',
      from: other,
      to: node.status().id,
      term: node.state.term,
      commit: 0,
      round: 1,
    };
    for (let time = 0; time < 2; time++) transport.handler?.onMessages([rival]);
    expect(stops).toBe(1);
    node.onFatal(({ message }) => heard.push(message));
    await node.stop();
    expect([stops, heard]).toEqual([1, [1, 2].map(() => expect.stringContaining('are leaders of term'))]);
  });

  test('does not report a write that fails after it was stopped', async () => {
    const { node, storage } = await group(['a']);
    const heard: Error[] = [];
    node.onFatal((error) => heard.push(error));
    storage.write = () =>
      new Promise((_, reject) => cluster.clock.setTimeout(() => reject(new Error('gone')), 10));
    outcomeOf(node.propose(bytes('x'), inMs(500)));
    await cluster.clock.settle();
    await Promise.all([node.stop(), cluster.clock.advance(10)]);
    expect(heard).toEqual([]);
  });
});

test('a follower whose leader has died campaigns within the jitter, not at its next heartbeat', async () => {
  const { id, other } = await group(undefined, { failoverJitterMs: 1 });
  cluster.isolate(other);
  cluster.cut(id, other, true);
  await cluster.clock.advance(1);
  expect(cluster.node(other).state.role).toBe('preCandidate');
});

test('a leader is ready exactly when it has applied the first entry of its term', async () => {
  const { id } = await group(['a']);
  const { node } = await cluster.boot(id, await cluster.kill(id));
  const seen: unknown[] = [];
  node.onState(({ role, noopApplied }) => seen.push([role, noopApplied, node.status().appliedIndex]));
  await cluster.clock.advance(10);
  expect(seen.at(-1)).toEqual(['leader', true, 3]);
});

test('a new leader is not ready while the first entry of its term is not committed', async () => {
  cluster = await NodeCluster.start(['a', 'b']);
  cluster.filter = ({ type }) => type !== 'append';
  await cluster.clock.advance(2_500);
  const states = ['a', 'b'].map((id) => cluster.node(id).state);
  expect(states.filter(({ role }) => role === 'leader')).toMatchObject([{ noopApplied: false }]);
});

test("a follower's transport learns of new members with the message that has them, and is stopped with its node", async () => {
  const { id, other } = await group();
  const { node, transport } = cluster.of(other);
  const { term, lastIndex, configuration } = node.status();
  const entries = [
    {
      index: lastIndex + 1,
      term,
      kind: 'config',
      data: encodeConfiguration({ ...configuration, learners: ['d'] }),
    },
  ] as const;
  transport.handler?.onMessages([
    { type: 'append', from: id, to: other, term, prevIndex: lastIndex, prevTerm: term, commit: 0, entries },
  ]);
  expect(transport.configuration.learners).toEqual(['d']);
  let stops = 0;
  transport.stop = async () => void stops++;
  await node.stop();
  transport.handler?.onMessages([{ type: 'heartbeat', from: id, to: other, term: 9, commit: 0, round: 1 }]);
  expect([stops, node.state.term]).toEqual([1, term]);
});
