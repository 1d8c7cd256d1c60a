import type { Scope } from '../access/index.ts';
import type { ControlNode } from '../node/index.ts';
import type { Clock } from '../platform/clock.ts';
import { WITHOUT_QUORUM } from '../views/condition-text.ts';
import type { Conditions } from '../views/index.ts';
import { askMembers, MEMBER_TIMEOUT_MS } from './member-status.ts';
import { certificateChecks } from './certificates.ts';
import { clockChecks } from './clocks.ts';
import { configurationChecks } from './configuration.ts';
import { cpuChecks } from './cpu.ts';
import { fact } from './facts.ts';
import { historyChecks } from './history.ts';
import { withRestoreWait } from './restore.ts';
import { limitedChecks } from './limited.ts';
import { askDisk, askDisks, memberChecks } from './members.ts';
import { askConcerns, stateChecks } from './state.ts';
import { asCheck, type Finding, type HealthCheck } from './check.ts';
import { STATE_CHECKS } from './table.ts';
import { tokenChecks } from './tokens.ts';
import { twinChecks } from './twins.ts';
import { epochChecks, versionChecks } from './versions.ts';

/** Who asks for the cluster's health, and at which node. */
interface HealthRequest {
  readonly node: ControlNode;
  readonly clock: Clock;
  /** The resources that the caller may see. */
  readonly scope: Scope;
  /** How long to wait for each member, ms. */
  readonly timeoutMs: number;
  /** Returns the conditions of all shards. They are unknown unless the Raft leader replies in time. */
  readonly observe: (timeoutMs?: number) => Promise<Conditions>;
}

/** Runs every check that the caller may see. A check that cannot be judged fails as unknown. */
export async function checkHealth(request: HealthRequest): Promise<HealthCheck[]> {
  return (await withOwnLoss(request, await checksFor(request))).map(asCheck);
}

async function checksFor(request: HealthRequest): Promise<Finding[]> {
  const { node, scope, clock, timeoutMs } = request;
  if (scope.isLimited) return limitedChecks(await request.observe(), scope, clock, node.raftStatus().ready);
  if (node.file === undefined) return clusterChecks(request);
  const concerns = await askConcerns(node, timeoutMs);
  return stateChecks(request, concerns, await request.observe());
}

/**
 * If this node has lost its files, names that loss as the cause of its unknown checks, because such a node
 * never catches up. The finding `files_lost` in an unknown check makes `AdminClient` ask the next node.
 */
async function withOwnLoss(request: HealthRequest, checks: Finding[]): Promise<Finding[]> {
  const { node } = request;
  const { ready, leaderId } = node.raftStatus();
  if (ready) return checks;
  const disk = await askDisk(node, node.nodeId, MEMBER_TIMEOUT_MS);
  if (disk?.lost === undefined) return checks;
  const hasQuorum = leaderId !== null && !checks.some(({ name, ok }) => name === 'leader' && !ok);
  const cause = {
    ...(hasQuorum && { detail: `unknown, because ${node.nodeId} has lost its files: ask another node` }),
    facts: [fact('files_lost', { member: node.nodeId })],
  };
  return checks.map((check) =>
    check.unknown && STATE_CHECKS.includes(check.name) ? { ...check, ...cause } : check,
  );
}

async function clusterChecks(request: HealthRequest): Promise<Finding[]> {
  const { node, timeoutMs } = request;
  const ofLeader = askConcerns(node, timeoutMs);
  const [members, disks, cpu, configuration, twins, certificates, history, versions, concerns, conditions] =
    await Promise.all([
      askMembers(node, timeoutMs),
      askDisks(node, timeoutMs),
      cpuChecks(node, timeoutMs),
      configurationChecks(node, timeoutMs),
      twinChecks(node, timeoutMs),
      certificateChecks(node, timeoutMs, ofLeader),
      historyChecks(node, timeoutMs),
      versionChecks(node, timeoutMs),
      ofLeader,
      request.observe(timeoutMs),
    ]);
  const ofMembers = memberChecks(node, members, disks);
  const hasQuorum = ofMembers.some(({ name, ok }) => name === 'leader' && ok);
  return [
    ...ofMembers,
    ...cpu,
    ...configuration,
    ...clockChecks(node.wallClocks(), node.nodeId),
    ...twins,
    ...certificates,
    ...withRestoreWait(history, concerns),
    ...versions,
    ...epochChecks(node.state),
    ...tokenChecks(node.state, request.clock.wallNow()),
    ...(unknownChecks(node, hasQuorum) ?? (await stateChecks(request, concerns, conditions))),
  ];
}

/**
 * Returns the state's checks as "unknown" if this node's state may be out of date, and null if it is current.
 */
function unknownChecks(node: ControlNode, hasQuorum: boolean): Finding[] | null {
  if (hasQuorum && node.raftStatus().ready) return null;
  const why = hasQuorum ? `unknown until ${node.nodeId} has caught up` : 'unknown without a quorum';
  return STATE_CHECKS.map((name) => ({
    name,
    ok: false,
    unknown: true,
    detail: name === 'leaders' && !hasQuorum ? `${why}: ${WITHOUT_QUORUM}` : why,
  }));
}
