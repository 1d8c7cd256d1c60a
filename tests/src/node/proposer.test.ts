import { beforeEach, describe, expect, it } from 'vitest';
import { FLOOR_CLUSTER_VERSION } from '../../../placement/model/features.ts';
import { RaftError } from '../../../raft/index.ts';
import { decodeCommand, encodeCommand, type Command } from '../../../src/command/index.ts';
import { MAX_LABELS_BYTES, MAX_STATE_BYTES } from '../../../src/command/limits.ts';
import { SILENT_LEADER_MS } from '../../../src/node/silent-leader.ts';
import { EvenkeelError } from '../../../src/errors.ts';
import { assignment, resource } from '../../support/rows.ts';
import { VirtualClock } from '../../support/fakes/virtual-clock.ts';
import { Proposer } from '../../../src/node/proposer.ts';
import { Activity } from '../../../src/node/activity.ts';

const OPEN: Command = { type: 'openSession' };
const applied = { ok: true, revision: 7, value: { session: 7 } };

let clock: VirtualClock;
let leadership: { leaderId: string | null; term: number };
let listeners: Set<() => void>;
let here: { data: Uint8Array; deadlineMs: number }[];
let there: { leaderId: string; deadlineMs: number }[];
let answerHere: () => Promise<unknown>;
let answerThere: (data: Uint8Array, deadlineMs: number) => Promise<Uint8Array>;

function proposerOf(
  nodeId: string,
  clusterTimeMs: () => number = () => 1_234.9,
  { refusal = (): EvenkeelError | null => null, maxStateBytes = MAX_STATE_BYTES } = {},
): Proposer {
  return new Proposer({
    node: {
      nodeId,
      clock,
      maxStateBytes,
      activity: new Activity(),
      state: { clusterVersion: FLOOR_CLUSTER_VERSION },
      leadership: () => leadership,
      onLeadership(listener) {
        listeners.add(listener);
        return () => listeners.delete(listener);
      },
      clusterTimeMs,
    },
    disks: { errorIfQuorumLacksSpace: refusal, errorIfQuorumLostFiles: () => null },
    raft: {
      async propose(data, endMs) {
        here.push({ data, deadlineMs: endMs - clock.now() });
        return { index: 1, term: 1, result: await answerHere() };
      },
    },
    peers: {
      call(leaderId, _method, data, deadlineMs) {
        there.push({ leaderId, deadlineMs });
        return answerThere(data, deadlineMs);
      },
    },
  });
}

function lead(leaderId: string | null, term: number): void {
  leadership = { leaderId, term };
  for (const listener of [...listeners]) listener();
}

beforeEach(() => {
  clock = new VirtualClock({ startMs: 0 });
  leadership = { leaderId: 'n1', term: 3 };
  listeners = new Set();
  here = [];
  there = [];
  answerHere = () => Promise.resolve(applied);
  const leader = proposerOf('n1');
  answerThere = (data, deadlineMs) => leader.accept(data, deadlineMs);
});

const forwarded = (over: object = {}): Uint8Array =>
  encodeCommand({ version: 1, timeMs: 0, request: null, inTerm: null, command: OPEN, ...over });

const codeOf = (promise: Promise<unknown>): Promise<unknown> =>
  promise.then(
    () => 'resolved',
    (error: unknown) => (error instanceof EvenkeelError ? error.code : error),
  );

describe('a proposer on the leader', () => {
  it('appends a command with the leader’s time in whole ms and returns its result', async () => {
    const request = { session: 4, n: 2 };
    await expect(proposerOf('n1').propose(OPEN, { deadlineMs: 500, request })).resolves.toEqual({
      revision: 7,
      value: { session: 7 },
    });
    const [entry] = here;
    expect(entry?.deadlineMs).toBe(500);
    expect(decodeCommand(entry?.data ?? new Uint8Array())).toEqual({
      version: 1,
      timeMs: 1_234,
      wallMs: 0,
      request,
      inTerm: null,
      command: OPEN,
    });
  });

  it('rejects with the code and the revision if applying refuses the command', async () => {
    answerHere = () =>
      Promise.resolve({ ok: false, revision: 9, error: { code: 'conflict', message: 'read again' } });
    const error: unknown = await proposerOf('n1')
      .propose(OPEN, { deadlineMs: 500 })
      .catch((e: unknown) => e);
    expect(error).toMatchObject({ code: 'conflict', message: 'read again', data: { revision: 9 } });
  });

  it.each([
    ['overloaded', 'overloaded', undefined],
    ['tooLarge', 'limit_exceeded', undefined],
    ['deadlineExceeded', 'deadline_exceeded', 'unknown'],
    ['outcomeUnknown', 'outcome_unknown', 'unknown'],
  ] as const)('reports %s as %s and never retries', async (raft, code, outcome) => {
    answerHere = () => Promise.reject(new RaftError(raft, 'told so'));
    const asked = proposerOf('n1').propose(OPEN, { deadlineMs: 5_000 });
    const error: unknown = await asked.catch((e: unknown) => e);
    expect(error).toMatchObject({ code });
    expect((error as EvenkeelError).data['outcome']).toBe(outcome);
    expect(here).toHaveLength(1);
    expect(clock.timers).toBe(0);
  });

  it('refuses an invalid command before it creates an entry', async () => {
    const proposer = proposerOf('n1');
    const create = (over: object): Command => ({
      type: 'createResource',
      resource: resource('s', 1, over),
    });
    await expect(codeOf(proposer.propose(create({ name: 'a b' }), { deadlineMs: 1 }))).resolves.toBe(
      'invalid_argument',
    );
    await expect(codeOf(proposer.propose(create({ shards: 1.5 }), { deadlineMs: 1 }))).resolves.toBe(
      'invalid_argument',
    );
    const alter = (labels: Record<string, string | null>): Command => ({
      type: 'alterResource',
      kind: 'stream',
      name: 's',
      expectedRevision: null,
      labels,
    });
    for (const labels of [{ owner: 'a\nb' }, { 'o\u001b': 'a' }]) {
      const altered = proposer.propose(alter({ ...labels, gone: null }), { deadlineMs: 1 });
      await expect(codeOf(altered)).resolves.toBe('invalid_argument');
    }
    const filler = proposer.propose(alter({ filler: 'x'.repeat(MAX_LABELS_BYTES) }), { deadlineMs: 1 });
    await expect(codeOf(filler)).resolves.toBe('limit_exceeded');
    const assignments = Array.from({ length: 12_000 }, (_, i) => assignment(`stream:s/${i}`, ['b1']));
    const part: Command = {
      type: 'importPart',
      importId: 'i',
      part: 0,
      brokers: [],
      resources: [],
      assignments,
    };
    await expect(codeOf(proposer.propose(part, { deadlineMs: 1 }))).resolves.toBe('limit_exceeded');
    expect(here).toHaveLength(0);
  });
});

describe('a proposer on another member', () => {
  it('forwards a command to the leader, which adds its own time', async () => {
    // A follower's cluster time stands still.
    const asked = proposerOf('n2', () => 99).propose(OPEN, { deadlineMs: 500 });
    await expect(asked).resolves.toMatchObject({ revision: 7 });
    expect(there).toEqual([{ leaderId: 'n1', deadlineMs: 500 }]);
    expect(decodeCommand(here[0]?.data ?? new Uint8Array()).timeMs).toBe(1_234);
  });

  it('has its wall time replaced by that of the leader, which keeps the principal', async () => {
    await clock.advance(70);
    const envelope = { version: 1, timeMs: 1, wallMs: 5, by: 'token:ann', request: null, inTerm: null };
    await proposerOf('n1').accept(encodeCommand({ ...envelope, command: OPEN }), 500);
    expect(decodeCommand(here[0]!.data)).toMatchObject({ wallMs: clock.wallNow(), by: 'token:ann' });
  });

  it('reports a lost response as outcome unknown and sends nothing again', async () => {
    answerThere = () => Promise.reject(new EvenkeelError('outcome_unknown', 'lost', { outcome: 'unknown' }));
    await expect(codeOf(proposerOf('n2').propose(OPEN, { deadlineMs: 500 }))).resolves.toBe(
      'outcome_unknown',
    );
    expect(there).toHaveLength(1);
  });

  it('retries an unreachable leader with growing waits until the deadline', async () => {
    answerThere = () => Promise.reject(new EvenkeelError('unavailable', 'no socket'));
    const asked = codeOf(proposerOf('n2').propose(OPEN, { deadlineMs: 1_000 }));
    await clock.advance(1_000);
    await expect(asked).resolves.toBe('no_leader');
    expect(there.map(({ deadlineMs }) => 1_000 - deadlineMs)).toEqual([0, 50, 150, 350, 750]);
    expect(clock.timers).toBe(0);
    expect(listeners.size).toBe(0);
  });

  it('uses the current time if it becomes the leader while it retries', async () => {
    lead(null, 4);
    const asked = proposerOf('n1', () => 1_000 + clock.now()).propose(OPEN, { deadlineMs: 1_000 });
    await clock.advance(300);
    lead('n1', 5);
    await expect(asked).resolves.toMatchObject({ revision: 7 });
    expect(here.map(({ data }) => decodeCommand(data).timeMs)).toEqual([1_300]);
  });

  it('tries a new leader as soon as it is known', async () => {
    lead(null, 4);
    const asked = proposerOf('n2').propose(OPEN, { deadlineMs: 1_000 });
    await clock.advance(300);
    expect(there).toHaveLength(0);
    lead('n1', 5);
    await expect(asked).resolves.toMatchObject({ revision: 7 });
    expect(there).toEqual([{ leaderId: 'n1', deadlineMs: 700 }]);
    expect(clock.timers).toBe(0);
  });

  it('fails at the deadline without a leader', async () => {
    lead(null, 4);
    const asked = codeOf(proposerOf('n2').propose(OPEN, { deadlineMs: 1_000 }));
    await clock.advance(999);
    await expect(Promise.race([asked, Promise.resolve('waiting')])).resolves.toBe('waiting');
    await clock.advance(1);
    await expect(asked).resolves.toBe('no_leader');
    expect(listeners.size).toBe(0);
  });
});

describe('a leader that does not respond while another takes over', () => {
  const request = { session: 4, n: 2 };
  /** n1 is silent. The others respond with `answer`. */
  function silence(answer: unknown = applied): void {
    const next = proposerOf('n3');
    answerHere = () => Promise.resolve(answer);
    answerThere = (data, deadlineMs) =>
      leadership.leaderId === 'n1' ? new Promise(() => {}) : next.accept(data, deadlineMs);
  }

  it('ends the request, whose outcome is unknown', async () => {
    silence();
    const asked = proposerOf('n2').propose(OPEN, { deadlineMs: 30_000 });
    const error = asked.catch((e: unknown) => e);
    await clock.advance(5_000);
    lead('n3', 4);
    await clock.advance(SILENT_LEADER_MS - 1);
    await expect(Promise.race([error, Promise.resolve('waiting')])).resolves.toBe('waiting');
    await clock.advance(1);
    await expect(error).resolves.toMatchObject({ code: 'outcome_unknown', data: { outcome: 'unknown' } });
    expect([there.length, clock.timers, listeners.size]).toEqual([1, 0, 0]);
  });

  it('gets time to respond if it was only deposed', async () => {
    let respond = (): void => {};
    const accepted = proposerOf('n1').accept(forwarded(), 500);
    answerThere = () => new Promise((resolve) => (respond = () => resolve(accepted)));
    const asked = proposerOf('n2').propose(OPEN, { deadlineMs: 30_000 });
    lead(null, 4);
    await clock.advance(2 * SILENT_LEADER_MS);
    lead('n3', 4);
    await clock.advance(SILENT_LEADER_MS / 2);
    respond();
    await expect(asked).resolves.toMatchObject({ revision: 7 });
    expect([there.length, clock.timers, listeners.size]).toEqual([1, 0, 0]);
  });

  it('loses a request of a session to the next leader, which runs it once', async () => {
    silence();
    const asked = proposerOf('n2').propose(OPEN, { deadlineMs: 30_000, request });
    lead('n3', 4);
    await clock.advance(SILENT_LEADER_MS + 50);
    await expect(asked).resolves.toMatchObject({ revision: 7 });
    expect(there.map(({ leaderId }) => leaderId)).toEqual(['n1', 'n3']);
    expect(here.map(({ data }) => decodeCommand(data).request)).toEqual([request]);
  });

  it.each([
    ['no other leader accepts the request', null],
    ['the session is gone', { ok: false, revision: 9, error: { code: 'session_expired', message: 'late' } }],
  ])('leaves the outcome unknown if %s', async (_, answer) => {
    silence(answer);
    if (answer === null) answerHere = () => Promise.reject(new RaftError('notLeader', 'deposed', null));
    const asked = codeOf(proposerOf('n2').propose(OPEN, { deadlineMs: 5_000, request }));
    lead('n3', 4);
    await clock.advance(5_000);
    await expect(asked).resolves.toBe('outcome_unknown');
    expect(there.length).toBeGreaterThan(1);
  });
});

describe('a command bound to one term', () => {
  it('is proposed only by the leader of that term, with the term in the entry', async () => {
    await proposerOf('n1').propose(OPEN, { deadlineMs: 500, inTerm: 3 });
    expect(decodeCommand(here[0]?.data ?? new Uint8Array()).inTerm).toBe(3);
    await expect(codeOf(proposerOf('n1').propose(OPEN, { deadlineMs: 500, inTerm: 2 }))).resolves.toBe(
      'no_leader',
    );
    await expect(codeOf(proposerOf('n2').propose(OPEN, { deadlineMs: 500, inTerm: 3 }))).resolves.toBe(
      'no_leader',
    );
    expect(here).toHaveLength(1);
    expect(there).toHaveLength(0);
  });

  it('is never retried', async () => {
    answerHere = () => Promise.reject(new RaftError('notLeader', 'deposed', 'n2'));
    await expect(codeOf(proposerOf('n1').propose(OPEN, { deadlineMs: 500, inTerm: 3 }))).resolves.toBe(
      'no_leader',
    );
    expect(here).toHaveLength(1);
  });
});

describe('a forwarded command', () => {
  it('is checked like one of a client', async () => {
    const leader = proposerOf('n1');
    await expect(codeOf(leader.accept(Uint8Array.from([1, 2]), 500))).resolves.toBe('protocol_error');
    // A frame from which a decoder would build a function.
    const record = Uint8Array.from([0xd4, 0x72, 0x40, 0x91, 0xa1, 0x61, 1]);
    await expect(leader.accept(record, 500)).rejects.toThrow(/extension/);
    await expect(codeOf(leader.accept(forwarded({ version: 99 }), 500))).resolves.toBe('newer_format');
    await expect(codeOf(leader.accept(forwarded({ inTerm: 3 }), 500))).resolves.toBe('protocol_error');
    const command = { type: 'abandonShard', shard: 'nonsense', expectedGeneration: null };
    await expect(codeOf(leader.accept(forwarded({ command }), 500))).resolves.toBe('invalid_argument');
    const big = { type: 'removeBroker', broker: 'x'.repeat(2 ** 20), incarnation: null };
    await expect(codeOf(leader.accept(forwarded({ command: big }), 500))).resolves.toBe('limit_exceeded');
    expect(here).toHaveLength(0);
  });

  it('is refused by a member that is not the leader', async () => {
    await expect(codeOf(proposerOf('n2').accept(forwarded(), 500))).resolves.toBe('no_leader');
  });
});

it.each(['notLeader', 'notCommitted', 'stopped', 'refused'] as const)(
  'a command that is in no log after %s is sent again, at least once a second',
  async (code) => {
    answerHere = () => Promise.reject(new RaftError(code, 'told so'));
    const asked = codeOf(proposerOf('n1').propose(OPEN, { deadlineMs: 4_000 }));
    await clock.advance(4_000);
    await expect(asked).resolves.toBe('no_leader');
    expect(here.map(({ deadlineMs }) => 4_000 - deadlineMs).slice(-3)).toEqual([1_550, 2_550, 3_550]);
  },
);

it('a wait between two tries ends with a new term of the same leader, not with other news', async () => {
  answerThere = () => Promise.reject(new EvenkeelError('unavailable', 'no socket'));
  const asked = codeOf(proposerOf('n2').propose(OPEN, { deadlineMs: 30 }));
  const tries: number[] = [];
  for (const [leaderId, term] of [
    ['n1', 3],
    ['n1', 3],
    [null, 4],
    ['n1', 4],
  ] as const) {
    lead(leaderId, term);
    await clock.advance(1);
    tries.push(there.length);
  }
  await clock.advance(26);
  expect([tries, await asked]).toEqual([[1, 1, 1, 2], 'no_leader']);
});

it('a leader that is short of space refuses only commands that can wait, whichever caller sends them', async () => {
  const refusal = () => new EvenkeelError('limit_exceeded', 'full');
  const leader = proposerOf('n1', undefined, { refusal });
  const command: Command = { type: 'createResource', resource: resource('s') };
  const asked = [
    leader.propose(command, { deadlineMs: 1 }),
    leader.accept(forwarded({ command }), 1),
    leader.propose(OPEN, { deadlineMs: 1 }),
    proposerOf('n2', undefined, { refusal }).propose(command, { deadlineMs: 1 }),
  ];
  expect(await Promise.all(asked.map(codeOf))).toEqual([
    'limit_exceeded',
    'limit_exceeded',
    'resolved',
    'resolved',
  ]);
});

it("an entry carries the leader's limit on the state, never that of a follower", async () => {
  const leader = proposerOf('n1', undefined, { maxStateBytes: 7 });
  await leader.propose(OPEN, { deadlineMs: 1, by: 'ann' });
  for (const each of [leader, proposerOf('n1')]) await each.accept(forwarded({ maxStateBytes: 9 }), 1);
  const entries = here.map(({ data }) => decodeCommand(data));
  expect([entries.map(({ maxStateBytes }) => maxStateBytes), entries[0]?.by]).toEqual([
    [7, 7, undefined],
    'ann',
  ]);
});
