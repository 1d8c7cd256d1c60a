import { Packr } from 'msgpackr';
import { expect, it } from 'vitest';
import { FLOOR_CLUSTER_VERSION } from '../../../placement/model/features.ts';
import type { Command } from '../../../src/command/index.ts';
import { resource } from '../../support/rows.ts';
import { VirtualClock } from '../../support/fakes/virtual-clock.ts';
import { Proposer, type ProposerParts } from '../../../src/node/proposer.ts';
import { Activity } from '../../../src/node/activity.ts';
import { MAX_STATE_BYTES } from '../../../src/command/limits.ts';

/** Proposes through n1 while `leaderId` leads. Nothing may be sent unless `parts` say how. */
function proposed(
  leaderId: string,
  parts: Partial<ProposerParts>,
  command: Command = { type: 'openSession' },
) {
  const proposer = new Proposer({
    node: {
      nodeId: 'n1',
      clock: new VirtualClock({ startMs: 0 }),
      maxStateBytes: MAX_STATE_BYTES,
      activity: new Activity(),
      state: { clusterVersion: FLOOR_CLUSTER_VERSION },
      leadership: () => ({ leaderId, term: 1 }),
      onLeadership: () => () => undefined,
      clusterTimeMs: () => 0,
    },
    disks: { errorIfQuorumLacksSpace: () => null, errorIfQuorumLostFiles: () => null },
    raft: { propose: () => expect.unreachable() },
    peers: { call: () => expect.unreachable() },
    ...parts,
  });
  return proposer.propose(command, { deadlineMs: 1 });
}

it('an internal error reaches the caller of a proposal as it is', async () => {
  const error = new Error('a bug');
  await expect(proposed('n1', { raft: { propose: () => Promise.reject(error) } })).rejects.toBe(error);
});

it('a session that has expired before the first attempt is reported as such', async () => {
  const result = { ok: false, revision: 1, error: { code: 'session_expired', message: '' } };
  await expect(
    proposed('n1', { raft: { propose: () => Promise.resolve({ index: 1, term: 1, result }) } }),
  ).rejects.toMatchObject({
    code: 'session_expired',
  });
});

it("a leader's response with an extension of MessagePack is not decoded", async () => {
  const response = new Packr({ useRecords: false }).pack({ ok: true, revision: 1, value: new Date(0) });
  await expect(proposed('n2', { peers: { call: () => Promise.resolve(response) } })).rejects.toThrow(
    'extension',
  );
});

it('a follower refuses an invalid command itself', async () => {
  const command = { type: 'createResource', resource: resource('a b') } as const;
  await expect(proposed('n2', {}, command)).rejects.toMatchObject({ code: 'invalid_argument' });
});

it('a command with a token in a label is not proposed', async () => {
  const labels = { note: `evk_${'0'.repeat(16)}_${'0'.repeat(64)}` };
  const command = { type: 'createResource', resource: resource('s', 1, { labels }) } as const;
  await expect(proposed('n1', {}, command)).rejects.toThrow('contains a token');
});
