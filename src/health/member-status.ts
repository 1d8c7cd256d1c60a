import * as z from 'zod';
import { EvenkeelError } from '../errors.ts';
import type { ControlNode, NodeStatus } from '../node/index.ts';
import { VERSION } from '../version.ts';

/**
 * How long a member, or the leader, may take to report its status, in ms. An unreachable member delays the
 * answer by no more than this.
 */
export const MEMBER_TIMEOUT_MS = 1_000;

const counterSchema = z.int().min(0);
const hashAt = z.object({
  index: counterSchema.describe('the last applied index that is a multiple of 1,000'),
  hash: z.string().describe('the hash of the state at that index'),
});

const nodeStatus = z.object({
  role: z.enum(['leader', 'follower', 'candidate', 'learner']),
  term: counterSchema,
  commitIndex: counterSchema,
  appliedIndex: counterSchema,
  stateHash: z.string(),
  hashAt,
  ready: z.boolean(),
  version: z.string().nullable(),
  standingStill: z.array(z.object({ member: z.string(), forMs: z.number() })).exactOptional(),
}) satisfies z.ZodType<NodeStatus>;

export const memberRowSchema = z.object({
  id: z.string().describe('the id of the member'),
  address: z.string().describe('its peer address'),
  role: z
    .enum(['leader', 'follower', 'candidate', 'learner', 'unreachable'])
    .describe('`unreachable` if it did not reply within a second; its figures are `null` then'),
  voter: z.boolean().describe('whether it counts towards the quorum'),
  term: counterSchema.nullable().describe('its Raft term'),
  commitIndex: counterSchema.nullable().describe('the highest index that it knows to be committed'),
  appliedIndex: counterSchema.nullable().describe('the highest index that it has applied'),
  stateHash: z.string().nullable().describe('equal on all members at equal `appliedIndex`'),
  hashAt: hashAt.nullable().describe('compares members while writes continue'),
  ready: z.boolean().describe('whether it knows a leader and has caught up'),
  version: z.string().nullable().describe('the release of evenkeel that it runs'),
  stillForMs: counterSchema
    .exactOptional()
    .describe('for how long its log has stood still, if it replies but gets no entries'),
});
export type MemberRow = z.output<typeof memberRowSchema>;

/** Registers the service that other members call for their `cluster.status`. */
export function serveNodeStatus(node: ControlNode): void {
  node.serve('node.status', async () => ownStatus(node));
}

function ownStatus(node: ControlNode): NodeStatus {
  const { role, term, commitIndex, ready } = node.raftStatus();
  const standingStill = node.standingStill?.() ?? [];
  const { appliedIndex, stateHash, hashAt: at } = node.state;
  return {
    role,
    term,
    commitIndex,
    appliedIndex,
    stateHash,
    hashAt: at,
    ready,
    version: VERSION,
    ...(standingStill.length > 0 && { standingStill }),
  };
}

/** Returns the status of every member. One that does not answer in time is `unreachable`. */
export async function askMembers(node: ControlNode, timeoutMs: number): Promise<MemberRow[]> {
  const stillForMs = new Map<string, number>();
  const rows = node.raftStatus().members.map(async ({ id, address, voter }): Promise<MemberRow> => {
    try {
      const answer =
        id === node.nodeId ? ownStatus(node) : await node.askMember(id, 'node.status', {}, timeoutMs);
      const { standingStill = [], ...status } = nodeStatus.parse(answer);
      for (const { member, forMs } of standingStill) stillForMs.set(member, forMs);
      return { id, address, voter, ...status };
    } catch (error) {
      if (!(error instanceof EvenkeelError)) throw error;
      const unknown = { term: null, commitIndex: null, appliedIndex: null, stateHash: null, hashAt: null };
      return { id, address, role: 'unreachable', voter, ...unknown, ready: false, version: null };
    }
  });
  return (await Promise.all(rows)).map((row) => {
    const forMs = stillForMs.get(row.id);
    return forMs === undefined ? row : { ...row, stillForMs: forMs };
  });
}
