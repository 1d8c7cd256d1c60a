import * as z from 'zod';
import { compareStrings } from '../../../../placement/model/index.ts';
import type { PlacementStatus } from '../../../node/index.ts';
import { EvenkeelError } from '../../../errors.ts';
import type { StateView } from '../../../state/index.ts';
import { isMissing } from '../../../views/broker-modes.ts';
import { deploysNow, leaderHint } from '../leader-hint.ts';
import { counterSchema, onlyServicesSchema } from '../schemas/common.ts';
import { defineRead, type RpcContext } from '../method.ts';
import { postponedSchema } from '../schemas/plan.ts';
import { deploysSchema } from '../schemas/conditions.ts';
import { askMembers, MEMBER_TIMEOUT_MS, memberRowSchema } from '../../../health/index.ts';
import { applicantSchema } from './member.ts';
import { servicesField } from '../../../views/services.ts';

const placementStatus = z.object({
  paused: z.boolean().describe('whether placement is paused'),
  level: z.boolean().nullable().describe('whether nothing is left to move; `null` if unknown'),
  leaderMovesLeft: counterSchema
    .nullable()
    .describe('the minimum of leadership moves still needed; `null` if unknown'),
  movesInFlight: counterSchema.describe('moves that have started and not ended'),
  stops: counterSchema
    .exactOptional()
    .describe('how many pauses of brokers and resources, and cancellations, there are, if any'),
  planningForMs: counterSchema
    .exactOptional()
    .describe('for how long a layout has been computed, if that is two seconds or more'),
  postponed: postponedSchema,
}) satisfies z.ZodType<PlacementStatus>;

const missingBroker = z.object({
  id: z.string().describe('the id of the broker'),
  lifecycle: z.enum(['down', 'left']).describe('`left` if it has shut down in order'),
});
export type MissingBroker = z.output<typeof missingBroker>;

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

/** Lists the brokers that a balanced placement has to do without. One that has left no copy behind is not missed. */
function listMissingBrokers({ brokers, copies }: StateView): MissingBroker[] {
  return [...brokers.values()]
    .filter((row) => isMissing(row) && (row.lifecycle === 'down' || (copies.get(row.id) ?? 0) > 0))
    .map(({ id, lifecycle }): MissingBroker => ({ id, lifecycle: lifecycle === 'down' ? 'down' : 'left' }))
    .sort((a, b) => compareStrings(a.id, b.id));
}

const status = defineRead({
  role: 'view',
  name: 'cluster.status',
  summary: 'Returns the state of every member, and how far placement is',
  params: {},
  answer: {
    clusterId: z.string().describe('the id of the cluster'),
    members: z.array(memberRowSchema).describe('sorted by id'),
    applicants: z.array(applicantSchema).describe('nodes that wait to become members'),
    placement: placementStatus.describe('the progress of placement'),
    missingBrokers: z
      .array(missingBroker)
      .exactOptional()
      .describe('the brokers that are down, or have left and still have copies, if there are any'),
    deploys: deploysSchema.describe('the deploys under way, if there are any'),
    onlyServices: onlyServicesSchema,
    lease: z
      .object({
        leaseMs: z.number().describe('how long a lease lasts now'),
        failoverMs: z.number().describe('how long the shards of a silent owner wait'),
      })
      .optional()
      .describe('the lease in force, if the Raft leader answers'),
    state: z
      .object({
        bytes: counterSchema.describe('the size of its rows'),
        maxBytes: counterSchema.describe('the size at which writes that add something are refused'),
      })
      .describe('the size of the replicated state'),
  },
  http: { verb: 'GET', path: '/cluster/status' },
  async handler(context) {
    const [members, placement, deploys, lease] = await Promise.all([
      askMembers(context.node, Math.min(MEMBER_TIMEOUT_MS, context.remainingMs())),
      askPlacement(context),
      deploysNow(context),
      leaderHint(context, 'cluster.lease'),
    ]);
    const { clusterId, state } = context.node;
    const { applicants } = context.node.raftStatus();
    const missingBrokers = listMissingBrokers(state);
    return {
      clusterId,
      members,
      applicants,
      placement,
      ...(missingBrokers.length > 0 && { missingBrokers }),
      ...deploys,
      ...servicesField(state),
      ...(lease && { lease }),
      state: { bytes: state.bytes - state.history.bytes, maxBytes: context.node.maxStateBytes },
    };
  },
});

export const CLUSTER_METHODS = [status];
