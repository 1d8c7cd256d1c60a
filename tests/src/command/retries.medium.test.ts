import { Packr } from 'msgpackr';
import { describe, expect, test } from 'vitest';
import type { Entry, StateMachine } from '../../../raft/index.ts';
import { COMMAND_VERSION, type Command } from '../../../src/command/index.ts';
import { EvenkeelError } from '../../../src/errors.ts';
import { SESSION_WINDOW } from '../../../src/state/index.ts';
import { NodeWorld } from '../../support/worlds/node-world.ts';

const IDS = ['n1', 'n2', 'n3'];
const DEADLINE_MS = 8_000;
const UNKNOWN = ['outcome_unknown', 'deadline_exceeded'];

function create(name: string): Command {
  const shape = { shards: 1, replicationFactor: 1, durable: true, zonePolicy: null, labels: {} };
  return { type: 'createResource', resource: { kind: 'stream', name, ...shape } };
}

/** Returns what the client learns: the revision, or the error code. */
async function outcomeOf(
  w: NodeWorld,
  answer: Promise<{ readonly revision: number }>,
): Promise<number | string> {
  try {
    return (await w.outcome(answer)).revision;
  } catch (error) {
    if (!(error instanceof EvenkeelError)) throw error;
    return error.code;
  }
}

describe('a request of a session sent through several nodes', () => {
  let w: NodeWorld;
  const send = (through: string, command: Command, request: { session: number; n: number }) =>
    w.node(through).node.propose(command, { deadlineMs: DEADLINE_MS, request });

  async function opened(): Promise<{ leader: string; first: string; other: string; session: number }> {
    w = new NodeWorld(IDS);
    await w.start(IDS);
    const leader = await w.leader();
    const [first, other] = IDS.filter((id) => id !== leader) as [string, string];
    const open = w.node(first).node.propose({ type: 'openSession' }, { deadlineMs: DEADLINE_MS });
    const { session } = (await w.outcome(open)).value as { session: number };
    return { leader, first, other, session };
  }

  test('hazard 34: a retry through another node gets the same result after the response was lost and the leader died', async () => {
    const { leader, first, other, session } = await opened();
    const request = { session, n: 1 };
    const { raft, node } = w.node(leader);
    const { lastIndex } = raft.status();
    const answer = send(first, create('a'), request);
    answer.catch(() => undefined);
    await w.until('the proposal is in the log', () => raft.status().lastIndex > lastIndex);
    // From here on the leader reaches the node that asked with neither the entry nor the response.
    w.cut(leader, first);
    await w.until('it is applied', () => node.state.resources.has('stream:a'));
    const { revision } = node.state;
    w.kill(leader);
    // The node that was asked notices the silence, and sends the request to the next leader.
    expect(await outcomeOf(w, answer)).toBe(revision);
    expect(await w.leader([first, other])).toBe(other);

    expect(await outcomeOf(w, send(other, create('a'), request))).toBe(revision);
    expect(await outcomeOf(w, send(first, create('a'), request))).toBe(revision);
    w.cut(leader, first, false);
    await w.start([leader]);
    expect(await outcomeOf(w, send(leader, create('a'), request))).toBe(revision);
    await w.until(
      'all have applied the same',
      () => new Set(IDS.map((id) => w.node(id).node.state.appliedIndex)).size === 1,
    );
    for (const id of IDS) expect(w.node(id).node.state.resources.get('stream:a')?.revision).toBe(revision);
    expect(new Set(IDS.map((id) => w.node(id).node.state.stateHash)).size).toBe(1);
  });

  test('hazard 34: a retry runs the request once after it was lost with the leader', async () => {
    const { leader, first, other, session } = await opened();
    const request = { session, n: 1 };
    w.cut(first, leader);
    const answer = send(first, create('a'), request);
    answer.catch(() => undefined);
    await w.advance(100);
    w.kill(leader);
    let retried: number | string = 'unavailable';
    while (typeof retried === 'string') {
      retried = await outcomeOf(w, send(other, create('a'), request));
      if (typeof retried === 'string') await w.advance(100);
    }
    expect([...UNKNOWN, retried]).toContain(await outcomeOf(w, answer));
    expect(await outcomeOf(w, send(first, create('a'), request))).toBe(retried);
    for (const id of [first, other]) {
      expect(w.node(id).node.state.resources.get('stream:a')?.createdRevision).toBe(retried);
    }
  });

  test('hazard 34: a request too old to recognize as a retry fails with session_expired and does not run', async () => {
    const { leader, first, session } = await opened();
    for (let n = 2; n <= SESSION_WINDOW + 2; n += 1) {
      await w.outcome(send(leader, create(`r${n}`), { session, n }));
    }
    const { revision } = w.node(leader).node.state;
    expect(await outcomeOf(w, send(first, create('late'), { session, n: 1 }))).toBe('session_expired');
    expect(await outcomeOf(w, send(first, create('late'), { session: session + 1, n: 1 }))).toBe(
      'session_expired',
    );
    expect(w.node(leader).node.state.revision).toBe(revision);
    expect(w.node(leader).node.state.resources.has('stream:late')).toBe(false);
  });
});

describe('a member that meets a command of a newer version', () => {
  const packr = new Packr({ useRecords: false });
  const later = new Uint8Array(
    packr.pack({
      ...{ version: COMMAND_VERSION, timeMs: 0, request: null, inTerm: null },
      command: { type: 'splitShard', shard: 'stream:s/0' },
    }),
  );

  /** Wraps a member's state machine as the later version would be: there the command has no effect. */
  function upgraded(machine: StateMachine): StateMachine {
    const known = (entry: Entry): Entry =>
      Buffer.from(entry.data).equals(later) ? { ...entry, kind: 'noop', data: new Uint8Array(0) } : entry;
    return {
      apply: (entries: readonly Entry[]) => machine.apply(entries.map(known)),
      snapshot: () => machine.snapshot(),
      restore: (data, index) => machine.restore(data, index),
    };
  }

  test('hazard 36: stops applying with an error, also after a restart, and continues once it is upgraded', async () => {
    const w = new NodeWorld(IDS);
    const old = 'n3';
    const rest = ['n1', 'n2'];
    await w.start(IDS, (id) => (id === old ? {} : { stateMachine: upgraded }));
    const leader = await w.leader();
    if (leader === old) {
      await w.outcome(w.node(leader).raft.transferLeadership('n1', w.clockOf(leader).now() + DEADLINE_MS));
    }
    const through = await w.leader(rest);
    const { raft, node } = w.node(through);
    const { index } = await w.outcome(raft.propose(later, w.clockOf(through).now() + DEADLINE_MS));
    await w.outcome(node.propose(create('after'), { deadlineMs: DEADLINE_MS }));
    await w.until('it stops itself', () => w.fatalOf(old) !== null);
    expect(w.fatalOf(old)?.message).toMatch(/splitShard/);
    expect(w.node(old).node.state.appliedIndex).toBe(index - 1);
    expect(w.node(old).node.state.resources.has('stream:after')).toBe(false);

    w.kill(old);
    await w.start([old]);
    await w.until('it stops itself again', () => w.fatalOf(old) !== null);
    expect(w.node(old).node.state.appliedIndex).toBe(index - 1);

    w.kill(old);
    await w.start([old], () => ({ stateMachine: upgraded }));
    await w.until('it catches up', () => w.node(old).node.state.resources.has('stream:after'));
    expect(w.node(old).node.state.stateHash).toBe(node.state.stateHash);
  });
});
