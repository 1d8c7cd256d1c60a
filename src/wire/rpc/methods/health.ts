import * as z from 'zod';
import type { Concerns, ControlNode, DiskStatus } from '../../../node/index.ts';
import { EvenkeelError } from '../../../errors.ts';
import { bytesText } from '../../../platform/text/byte-sizes.ts';
import { countRules, durationText, findZoneBreaches, sumShardLoad } from '../../../views/index.ts';
import { askMembers, MEMBER_TIMEOUT_MS, type MemberRow } from './cluster.ts';
import { concernsSchema, shardChecks } from '../health/shards.ts';
import { certificateChecks } from '../health/certificates.ts';
import { withGuide } from '../health/guides.ts';
import { historyChecks } from '../health/history.ts';
import { loadChecks } from '../health/load.ts';
import { rulesChecks, zoneChecks } from '../health/rules.ts';
import { tokenChecks } from '../health/tokens.ts';
import { versionChecks } from '../health/versions.ts';
import { defineRead, type RpcContext } from '../method.ts';

/** The check of the state's size fails above this, %. */
const MAX_STATE_PERCENT = 80;

/** The checks of the replicated state that every cluster has. */
const STATE_CHECKS = ['leaders', 'copies', 'brokers', 'moves', 'paused', 'placement'];

const checkRow = z.object({
  name: z.string().describe('a stable name of the check'),
  ok: z.boolean().describe('whether it passed'),
  unknown: z.literal(true).optional().describe('present if this node cannot tell; `ok` is false then'),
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
    'Checks whether an operator has to act: Raft leader, members, their disks, state hashes, shards without leader or copies, zone policies, missing brokers, failing moves, paused or blocked placement',
  params: {},
  answer: {
    healthy: z.boolean().describe('whether every check passed'),
    checks: z.array(checkRow).describe('every check, passed or not'),
  },
  http: { verb: 'GET', path: '/cluster/health' },
  async handler(context) {
    const isFile = context.node.file !== undefined;
    const checks = await (isFile ? stateChecks(context, await askConcerns(context)) : clusterChecks(context));
    return { healthy: checks.every(({ ok }) => ok), checks: checks.map(withGuide) };
  },
});

async function clusterChecks(context: RpcContext): Promise<HealthCheck[]> {
  const [members, disks, certificates, history, versions, concerns] = await Promise.all([
    askMembers(context),
    askDisks(context),
    certificateChecks(context.node, Math.min(MEMBER_TIMEOUT_MS, context.remainingMs())),
    historyChecks(context.node, Math.min(MEMBER_TIMEOUT_MS, context.remainingMs())),
    versionChecks(context.node, Math.min(MEMBER_TIMEOUT_MS, context.remainingMs())),
    askConcerns(context),
  ]);
  const { node } = context;
  const noQuorum = whyNoQuorum(node, members);
  return [
    leaderCheck(node, noQuorum),
    membersCheck(members, noQuorum === null),
    applicantsCheck(node, members, noQuorum === null),
    disksCheck(disks, members),
    hashesCheck(members),
    sizeCheck(node),
    ...certificates,
    ...history,
    ...versions,
    ...tokenChecks(node.state, context.clock.wallNow()),
    ...(unknownChecks(node, noQuorum === null) ?? (await stateChecks(context, concerns))),
  ];
}

/** Judges shards and brokers by this node's state, which must be current. */
async function stateChecks(
  { node: { state }, clock }: RpcContext,
  concerns: Concerns | string,
): Promise<HealthCheck[]> {
  return [
    ...(await shardChecks(state, clock, concerns)),
    ...zoneChecks(await findZoneBreaches(state, clock)),
    ...rulesChecks(await countRules(state, clock)),
    ...loadChecks(await sumShardLoad(state, clock)),
  ];
}

/** Stands in for `stateChecks` if this node's state may be out of date. Returns null if it is current. */
function unknownChecks(node: ControlNode, hasQuorum: boolean): HealthCheck[] | null {
  if (hasQuorum && node.raftStatus().ready) return null;
  const why = hasQuorum ? `unknown until ${node.nodeId} has caught up` : 'unknown without a quorum';
  return STATE_CHECKS.map((name) => ({
    name,
    ok: false,
    unknown: true,
    detail: name === 'leaders' && !hasQuorum ? `${why}: brokers stop serving when their leases end` : why,
  }));
}

/** A Raft leader that has lost its majority does not know so at once, so the voters that answer count too. */
function whyNoQuorum(node: ControlNode, members: readonly MemberRow[]): string | null {
  const { leaderId, term } = node.leadership();
  const voters = members.filter(({ voter }) => voter);
  const reached = voters.filter(({ role }) => role !== 'unreachable').length;
  const needed = Math.floor(voters.length / 2) + 1;
  const noLeader = `no Raft leader in term ${term}`;
  if (reached >= needed)
    return leaderId === null ? `${noLeader}; if no election ends soon, read the logs of the members` : null;
  return (
    `${leaderId === null ? noLeader : 'no quorum'}: ${node.nodeId} reaches ${reached} of ${voters.length} voters, and a quorum is ${needed}; ` +
    'start or reconnect the others with their data directories; if those are lost, follow docs/guides/backup.md'
  );
}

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

function leaderCheck(node: ControlNode, noQuorum: string | null): HealthCheck {
  const { leaderId, term } = node.leadership();
  return { name: 'leader', ok: noQuorum === null, detail: noQuorum ?? `${leaderId} leads term ${term}` };
}

function membersCheck(members: readonly MemberRow[], hasQuorum: boolean): HealthCheck {
  const lacking = members.filter(({ ready }) => !ready);
  const detail =
    lacking.length === 0
      ? 'every member is ready'
      : lacking
          .map(({ id, address, role }) =>
            role === 'unreachable'
              ? `${id} cannot be reached at ${address}; start it or check the network`
              : `${id} ${hasQuorum ? 'is still catching up' : 'waits for a Raft leader'}`,
          )
          .join('; ');
  return { name: 'members', ok: lacking.length === 0, detail };
}

/** Limits a finding about the members to those that have answered. */
function exceptUnreached(finding: string, members: readonly MemberRow[]): string {
  const unreached = members.filter(({ role }) => role === 'unreachable').map(({ id }) => id);
  return unreached.length === 0 ? finding : `unknown for ${unreached.join(', ')}; otherwise ${finding}`;
}

/** A member without its data directory protects nothing until an operator takes it back, which needs a quorum. */
function applicantsCheck(node: ControlNode, members: readonly MemberRow[], hasQuorum: boolean): HealthCheck {
  const lost = node.raftStatus().applicants.filter(({ isMember }) => isMember);
  const advice = (id: string): string =>
    hasQuorum ? `run \`evenkeel member replace ${id}\`` : 'only a quorum of the others can take it back';
  const detail =
    lost.length === 0
      ? exceptUnreached('every member has its data directory', members)
      : lost.map(({ id }) => `${id} has lost its data directory: ${advice(id)}`).join('; ');
  return { name: 'directories', ok: lost.length === 0, detail };
}

/** A member stops when its disk is full, so an operator has to make room before that. */
function disksCheck(disks: ReadonlyMap<string, DiskStatus>, members: readonly MemberRow[]): HealthCheck {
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
    detail: ok
      ? exceptUnreached('disks have free space and sync in time', members)
      : problems.sort().join('; '),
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
  const detail = exceptUnreached('members have the same state at the same index', members);
  return { name: 'hashes', ok: true, detail };
}

export const HEALTH_METHODS = [health];
