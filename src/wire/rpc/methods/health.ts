import * as z from 'zod';
import type { Concerns, ControlNode, DiskStatus } from '../../../node/index.ts';
import { EvenkeelError } from '../../../errors.ts';
import { bytesText } from '../../../platform/byte-sizes.ts';
import { countRules, durationText } from '../../../views/index.ts';
import { askMembers, MEMBER_TIMEOUT_MS, type MemberRow } from './cluster.ts';
import { concernsSchema, shardChecks } from '../health-shards.ts';
import { certificateChecks } from '../health-certificates.ts';
import { rulesChecks } from '../health-rules.ts';
import { tokenChecks } from '../health-tokens.ts';
import { defineRead, type RpcContext } from '../method.ts';

/** The check of the state's size fails above this, %. */
const MAX_STATE_PERCENT = 80;

const checkRow = z.object({
  name: z.string().describe('a stable name of the check'),
  ok: z.boolean().describe('whether it passed'),
  detail: z.string().describe('for people: the finding, and what to do'),
});
export type HealthCheck = z.output<typeof checkRow>;

const diskStatus = z.object({
  freeBytes: z.number().nullable(),
  reserveBytes: z.number(),
  nearlyFull: z.boolean(),
  syncMs: z.number(),
  slow: z.boolean(),
}) satisfies z.ZodType<DiskStatus>;

const health = defineRead({
  role: 'view',
  name: 'cluster.health',
  summary:
    'Checks whether an operator has to act: Raft leader, members, their disks, state hashes, shards without leader or copies, missing brokers, failing moves, paused or blocked placement',
  params: {},
  answer: {
    healthy: z.boolean().describe('whether every check passed'),
    checks: z.array(checkRow).describe('every check, passed or not'),
  },
  http: { verb: 'GET', path: '/cluster/health' },
  async handler(context) {
    const [members, disks, certificates, concerns] = await Promise.all([
      askMembers(context),
      askDisks(context),
      certificateChecks(context.node, Math.min(MEMBER_TIMEOUT_MS, context.remainingMs())),
      askConcerns(context),
    ]);
    const checks = [
      leaderCheck(context.node),
      membersCheck(members),
      applicantsCheck(context.node),
      disksCheck(disks),
      hashesCheck(members),
      sizeCheck(context.node),
      ...certificates,
      ...tokenChecks(context.node.state, context.clock.wallNow()),
      ...(await shardChecks(context.node.state, context.clock, concerns)),
      ...rulesChecks(await countRules(context.node.state, context.clock)),
    ];
    return { healthy: checks.every(({ ok }) => ok), checks };
  },
});

/** Returns the facts that only the Raft leader knows, or a text that says why there are none. */
async function askConcerns(context: RpcContext): Promise<Concerns | string> {
  const timeoutMs = Math.min(MEMBER_TIMEOUT_MS, context.remainingMs());
  try {
    return concernsSchema.parse(await context.node.askLeader('cluster.concerns', {}, timeoutMs));
  } catch (error) {
    if (!(error instanceof EvenkeelError)) throw error;
    return error.message;
  }
}

/** Returns the disk of each member that can be reached, by id. */
async function askDisks(context: RpcContext): Promise<ReadonlyMap<string, DiskStatus>> {
  const { node } = context;
  const disks = new Map<string, DiskStatus>();
  const timeoutMs = Math.min(MEMBER_TIMEOUT_MS, context.remainingMs());
  const asked = node.raftStatus().members.map(async ({ id }) => {
    try {
      disks.set(id, diskStatus.parse(await node.askMember(id, 'node.disk', {}, timeoutMs)));
    } catch (error) {
      if (!(error instanceof EvenkeelError)) throw error;
    }
  });
  await Promise.all(asked);
  return disks;
}

function leaderCheck(node: ControlNode): HealthCheck {
  const { leaderId, term } = node.leadership();
  const detail =
    leaderId === null
      ? `no Raft leader in term ${term}; start or reconnect members until a majority runs`
      : `${leaderId} leads term ${term}`;
  return { name: 'leader', ok: leaderId !== null, detail };
}

function membersCheck(members: readonly MemberRow[]): HealthCheck {
  const lacking = members.filter(({ ready }) => !ready);
  const detail =
    lacking.length === 0
      ? 'every member is ready'
      : lacking
          .map(({ id, address, role }) =>
            role === 'unreachable'
              ? `${id} cannot be reached at ${address}; start it or check the network`
              : `${id} is still catching up`,
          )
          .join('; ');
  return { name: 'members', ok: lacking.length === 0, detail };
}

/** A member without its data directory protects nothing until an operator takes it back. */
function applicantsCheck(node: ControlNode): HealthCheck {
  const lost = node.raftStatus().applicants.filter(({ isMember }) => isMember);
  const detail =
    lost.length === 0
      ? 'every member has its data directory'
      : lost
          .map(({ id }) => `${id} has lost its data directory: run \`evenkeel member replace ${id}\``)
          .join('; ');
  return { name: 'directories', ok: lost.length === 0, detail };
}

/** A member stops when its disk is full, so an operator has to make room before that. */
function disksCheck(disks: ReadonlyMap<string, DiskStatus>): HealthCheck {
  const problems = [...disks].flatMap(([id, { freeBytes, reserveBytes, nearlyFull, syncMs, slow }]) => {
    const free = `${id} has ${bytesText(freeBytes ?? 0)} free, less than its reserve of ${bytesText(reserveBytes)}`;
    return [
      ...(nearlyFull ? [`${free}; free some space or enlarge its disk`] : []),
      ...(slow ? [`a sync of ${id} took ${durationText(syncMs)}; check its disk`] : []),
    ];
  });
  const ok = problems.length === 0;
  return {
    name: 'disks',
    ok,
    detail: ok ? 'disks have free space and sync in time' : problems.sort().join('; '),
  };
}

/** A full state takes nothing new, so an operator has to make it smaller before that. */
function sizeCheck({ state, maxStateBytes }: ControlNode): HealthCheck {
  const percent = Math.ceil((100 * (state.bytes - state.history.bytes)) / maxStateBytes);
  const ok = percent <= MAX_STATE_PERCENT;
  const advice = ok ? '' : '; delete resources, shorten labels or abort imports before it is full';
  return {
    name: 'stateSize',
    ok,
    detail: `the state fills ${percent} % of its ${maxStateBytes} bytes${advice}`,
  };
}

/** Members must have the same state at the same index. A difference is an internal error that no retry repairs. */
function hashesCheck(members: readonly MemberRow[]): HealthCheck {
  const byIndex = new Map<string, string>();
  for (const member of members) {
    const points = [
      member.hashAt === null ? null : { at: `mark ${member.hashAt.index}`, hash: member.hashAt.hash },
      member.stateHash === null ? null : { at: `index ${member.appliedIndex}`, hash: member.stateHash },
    ];
    for (const point of points) {
      if (point === null) continue;
      const other = byIndex.get(point.at) ?? point.hash;
      if (other !== point.hash) {
        const detail =
          `${member.id} has another state than a member at the same ${point.at}; ` +
          'compare their hashes with evenkeel cluster status, and stop the member that differs from the others';
        return { name: 'hashes', ok: false, detail };
      }
      byIndex.set(point.at, point.hash);
    }
  }
  return { name: 'hashes', ok: true, detail: 'members have the same state at the same index' };
}

export const HEALTH_METHODS = [health];
