import { z } from 'zod';
import type { ControlNode, NodeStatus, PlacementStatus } from '../../../node/index.ts';
import { MAX_STATE_BYTES } from '../../../command/index.ts';
import { EvenkeelError } from '../../../errors.ts';
import { counterSchema } from '../schemas.ts';
import { defineRead, type RpcContext } from '../method.ts';
import { applicantSchema } from './member.ts';

/**
 * How long a member, or the leader, may take to report its status, ms. One that cannot be reached then delays nothing.
 */
export const MEMBER_TIMEOUT_MS = 1_000;

const hashAt = z.object({ index: counterSchema, hash: z.string() });
const nodeStatus = z.object({
  role: z.enum(['leader', 'follower', 'candidate', 'learner']),
  term: counterSchema,
  commitIndex: counterSchema,
  appliedIndex: counterSchema,
  stateHash: z.string(),
  hashAt,
  ready: z.boolean(),
}) satisfies z.ZodType<NodeStatus>;

const memberRow = z.object({
  id: z.string(),
  address: z.string(),
  role: z.enum(['leader', 'follower', 'candidate', 'learner', 'unreachable']),
  voter: z.boolean(),
  term: counterSchema.nullable(),
  commitIndex: counterSchema.nullable(),
  appliedIndex: counterSchema.nullable(),
  stateHash: z.string().nullable(),
  hashAt: hashAt.nullable(),
  ready: z.boolean(),
});
export type MemberRow = z.output<typeof memberRow>;

const placementStatus = z.object({
  paused: z.boolean(),
  level: z.boolean().nullable(),
  leaderMovesLeft: counterSchema.nullable(),
  movesInFlight: counterSchema,
}) satisfies z.ZodType<PlacementStatus>;

/** Registers the service that other members call for their `cluster.status`. */
export function serveNodeStatus(node: ControlNode): void {
  node.serve('node.status', async () => ownStatus(node));
}

function ownStatus(node: ControlNode): NodeStatus {
  const { role, term, commitIndex, ready } = node.raftStatus();
  const { appliedIndex, stateHash, hashAt: at } = node.state;
  return { role, term, commitIndex, appliedIndex, stateHash, hashAt: at, ready };
}

export async function askMembers(context: RpcContext): Promise<MemberRow[]> {
  const { node } = context;
  const timeoutMs = Math.min(MEMBER_TIMEOUT_MS, context.remainingMs());
  const rows = node.raftStatus().members.map(async ({ id, address, voter }): Promise<MemberRow> => {
    try {
      const answer =
        id === node.nodeId ? ownStatus(node) : await node.askMember(id, 'node.status', {}, timeoutMs);
      return { id, address, voter, ...nodeStatus.parse(answer) };
    } catch (error) {
      if (!(error instanceof EvenkeelError)) throw error;
      const unknown = { term: null, commitIndex: null, appliedIndex: null, stateHash: null, hashAt: null };
      return { id, address, role: 'unreachable', voter, ...unknown, ready: false };
    }
  });
  return Promise.all(rows);
}

/** Returns the leader's view of placement. Without a leader it comes from this node's state, with `level` unknown. */
async function askPlacement(context: RpcContext): Promise<PlacementStatus> {
  const timeoutMs = Math.min(MEMBER_TIMEOUT_MS, context.remainingMs());
  try {
    return placementStatus.parse(await context.node.askLeader('placement.status', {}, timeoutMs));
  } catch (error) {
    if (!(error instanceof EvenkeelError)) throw error;
    const { policy, moving } = context.node.state;
    return { paused: policy.paused, level: null, leaderMovesLeft: null, movesInFlight: moving.size };
  }
}

const status = defineRead({
  role: 'view',
  name: 'cluster.status',
  summary: 'Returns the state of every member, and how far placement is',
  params: {},
  answer: {
    clusterId: z.string(),
    members: z.array(memberRow),
    applicants: z.array(applicantSchema),
    placement: placementStatus,
    state: z.object({ bytes: counterSchema, maxBytes: counterSchema }),
  },
  http: { verb: 'GET', path: '/cluster/status' },
  async handler(context) {
    const [members, placement] = await Promise.all([askMembers(context), askPlacement(context)]);
    const { clusterId, state } = context.node;
    const { applicants } = context.node.raftStatus();
    return {
      clusterId,
      members,
      applicants,
      placement,
      state: { bytes: state.bytes, maxBytes: MAX_STATE_BYTES },
    };
  },
});

export const CLUSTER_METHODS = [status];
