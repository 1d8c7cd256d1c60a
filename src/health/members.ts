import * as z from 'zod';
import { EvenkeelError } from '../errors.ts';
import type { ControlNode, DiskStatus } from '../node/index.ts';
import { bytesText } from '../platform/text/byte-sizes.ts';
import { durationText } from '../views/index.ts';
import type { MemberRow } from './member-status.ts';
import { fact } from './facts.ts';
import { differingState } from './hashes.ts';
import type { Finding } from './check.ts';

/** The check of the state's size fails when the state fills more than this percentage of its limit. */
const MAX_STATE_PERCENT = 80;

const diskStatus = z.object({
  freeBytes: z.number().nullable(),
  reserveBytes: z.number(),
  nearlyFull: z.boolean(),
  syncMs: z.number(),
  slow: z.boolean(),
  lost: z.string().optional(),
}) satisfies z.ZodType<DiskStatus>;

/** Returns the checks of the nodes: their quorum, directories, disks and states. */
export function memberChecks(
  node: ControlNode,
  members: readonly MemberRow[],
  disks: ReadonlyMap<string, DiskStatus>,
): Finding[] {
  const leader = leaderCheck(node, members);
  return [
    leader,
    membersCheck(members, disks, leader.ok),
    applicantsCheck(node, members, leader.ok),
    disksCheck(disks, members),
    hashesCheck(members),
    sizeCheck(node),
  ];
}

/** Returns the disk of each member that can be reached, by id. */
export async function askDisks(
  node: ControlNode,
  timeoutMs: number,
): Promise<ReadonlyMap<string, DiskStatus>> {
  const disks = new Map<string, DiskStatus>();
  const asked = node.raftStatus().members.map(async ({ id }) => {
    const disk = await askDisk(node, id, timeoutMs);
    if (disk !== null) disks.set(id, disk);
  });
  await Promise.all(asked);
  return disks;
}

/** Returns null if the member cannot be reached. */
export async function askDisk(node: ControlNode, id: string, timeoutMs: number): Promise<DiskStatus | null> {
  try {
    return diskStatus.parse(await node.askMember(id, 'node.disk', {}, timeoutMs));
  } catch (error) {
    if (!(error instanceof EvenkeelError)) throw error;
    return null;
  }
}

/**
 * Checks that there is a Raft leader and that a majority of voters answers. Both are needed, because a leader
 * that has lost its majority does not know so at once.
 */
function leaderCheck(node: ControlNode, members: readonly MemberRow[]): Finding {
  const name = 'leader';
  const { leaderId, term } = node.leadership();
  const voters = members.filter(({ voter }) => voter);
  const reached = voters.filter(({ role }) => role !== 'unreachable').length;
  const needed = Math.floor(voters.length / 2) + 1;
  const noLeader = `no Raft leader in term ${term}`;
  // Only exclusive resources need the nodes to be served.
  const resources = [...node.state.resources.values()];
  const goesOn = resources.length > 0 && resources.every(({ exclusive }) => exclusive === false);
  const level = goesOn && ({ level: 'risk' } as const);
  if (reached < needed) {
    const detail =
      `${leaderId === null ? noLeader : 'no quorum'}: ${node.nodeId} reaches ${reached} of ${voters.length} voters, and a quorum is ${needed}; ` +
      'if the others run, ask one of them; otherwise start or reconnect them with their data directories; if those are lost, make a new quorum';
    return {
      name,
      ok: false,
      detail,
      ...level,
      facts: [fact('voters_unreached', { reached, voters: voters.length })],
    };
  }
  if (leaderId !== null) return { name, ok: true, detail: `${leaderId} leads term ${term}` };
  return {
    name,
    ok: false,
    detail: `${noLeader}; if no election ends soon, read the logs of the members`,
    ...level,
    facts: [fact('no_leader', { term })],
  };
}

function membersCheck(
  members: readonly MemberRow[],
  disks: ReadonlyMap<string, DiskStatus>,
  hasQuorum: boolean,
): Finding {
  const whyNotReady = (id: string): string => {
    if (disks.get(id)?.lost !== undefined) return 'has lost its files; see the check disks';
    return hasQuorum ? 'is still catching up' : 'waits for a Raft leader';
  };
  const lacking = members.filter(({ ready }) => !ready);
  const still = members.flatMap(({ id, stillForMs }) =>
    stillForMs === undefined ? [] : { member: id, forMs: stillForMs },
  );
  const lines = [
    ...lacking.map(({ id, address, role }) =>
      role === 'unreachable'
        ? `${id} cannot be reached at ${address}; start it or check the network`
        : `${id} ${whyNotReady(id)}`,
    ),
    ...still.map(
      ({ member, forMs }) =>
        `the log of ${member} has stood still for ${durationText(forMs)}; check its disk, and the MTU and speed of its link to the Raft leader`,
    ),
  ];
  const facts = [
    ...lacking.map(({ id: member, address, role }) =>
      fact(role === 'unreachable' ? 'member_unreachable' : 'member_not_ready', { member, address }),
    ),
    ...still.map((each) => fact('log_stands_still', each)),
  ];
  return {
    name: 'members',
    ok: lines.length === 0,
    detail: lines.join('; ') || 'every member is ready',
    facts,
  };
}

/** Adds to a finding that it is unknown for the members that have not answered. */
function exceptUnreached(finding: string, members: readonly MemberRow[]): string {
  const unreached = members.filter(({ role }) => role === 'unreachable').map(({ id }) => id);
  return unreached.length === 0 ? finding : `unknown for ${unreached.join(', ')}; otherwise ${finding}`;
}

/**
 * Fails while a member has lost its data directory. Such a member stores nothing until an operator replaces
 * it, which needs a quorum.
 */
function applicantsCheck(node: ControlNode, members: readonly MemberRow[], hasQuorum: boolean): Finding {
  const lost = node.raftStatus().applicants.filter(({ isMember }) => isMember);
  const advice = (id: string): string =>
    hasQuorum ? `run \`evenkeel member replace ${id}\`` : 'only a quorum of the others can take it back';
  const detail =
    lost.length === 0
      ? exceptUnreached('every member has its data directory', members)
      : lost.map(({ id }) => `${id} has lost its data directory: ${advice(id)}`).join('; ');
  const replaceable = hasQuorum ? lost[0] : undefined;
  const command = replaceable && { command: `evenkeel member replace ${replaceable.id}` };
  const facts = lost.map(({ id }) => fact('directory_lost', { member: id }));
  return { name: 'directories', ok: lost.length === 0, detail, facts, ...command };
}

/**
 * Fails while a member's disk is nearly full or slow, or has lost its files. A member stops when its disk is
 * full, so an operator has to make room before that.
 */
function disksCheck(disks: ReadonlyMap<string, DiskStatus>, members: readonly MemberRow[]): Finding {
  const problems = [...disks].flatMap(([id, { freeBytes, reserveBytes, nearlyFull, syncMs, slow }]) => {
    const free = `${id} has ${bytesText(freeBytes ?? 0)} free, less than its reserve of ${bytesText(reserveBytes)}`;
    return [
      ...(nearlyFull ? [`${free}; free some space or enlarge its disk`] : []),
      ...(slow ? [`a sync of ${id} took ${durationText(syncMs)}; check its disk`] : []),
    ];
  });
  const losses = lossTexts(disks, members);
  const ok = problems.length + losses.length === 0;
  return {
    name: 'disks',
    ok,
    detail: ok
      ? exceptUnreached('disks have free space and sync in time', members)
      : [...losses, ...problems.sort()].join('; '),
    ...(losses.length > 0 && { command: 'evenkeel backup evenkeel.backup' }),
    facts: [...disks].flatMap(([member, disk]) => [
      ...(disk.lost === undefined ? [] : [fact('files_lost', { member })]),
      ...(disk.nearlyFull ? [fact('disk_nearly_full', { member, ...disk })] : []),
      ...(disk.slow ? [fact('disk_slow', { member, ...disk })] : []),
    ]),
  };
}

/** Names the running members whose files are gone or replaced, and then says what to do. */
function lossTexts(disks: ReadonlyMap<string, DiskStatus>, members: readonly MemberRow[]): string[] {
  const losses = [...disks].flatMap(([id, { lost }]) =>
    lost === undefined ? [] : `${id} stores nothing more, because it once found that ${lost}`,
  );
  if (losses.length === 0) return [];
  const voters = members.filter(({ voter }) => voter);
  const withFiles = voters.filter(({ id }) => disks.has(id) && disks.get(id)?.lost === undefined);
  const advice =
    withFiles.length > voters.length / 2
      ? 'make a backup, then restart that node: on its own directory if you have moved that back, or else on an empty one, which then needs `evenkeel member replace`'
      : 'no write can succeed, and only memory may hold the state: stop no node before you have made a backup. Then restart those nodes if you have moved their own directories back, or else restore the backup';
  return [...losses.sort(), advice];
}

/**
 * Fails while the state is close to its size limit. A full state accepts nothing new, so an operator has to
 * make it smaller before that.
 */
function sizeCheck({ state, maxStateBytes }: ControlNode): Finding {
  const percent = Math.ceil((100 * (state.bytes - state.history.bytes)) / maxStateBytes);
  const ok = percent <= MAX_STATE_PERCENT;
  const advice = ok ? '' : '; delete resources, shorten labels or abort imports before it is full';
  return {
    name: 'stateSize',
    ok,
    detail: `the state fills ${percent} % of its ${maxStateBytes} bytes${advice}`,
    facts: ok ? [] : [fact('state_nearly_full', { percent })],
  };
}

function hashesCheck(members: readonly MemberRow[]): Finding {
  const detail = exceptUnreached('members have the same state at the same index', members);
  return differingState(members) ?? { name: 'hashes', ok: true, detail };
}
