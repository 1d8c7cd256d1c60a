import * as z from 'zod';
import type { ControlNode } from '../../../node/index.ts';
import { WITHOUT_QUORUM } from '../../../views/condition-text.ts';
import { conditionsNow } from '../leader-hint.ts';
import { askMembers, MEMBER_TIMEOUT_MS } from './cluster.ts';
import { certificateChecks } from '../health/certificates.ts';
import { clockChecks } from '../health/clocks.ts';
import { configurationChecks } from '../health/configuration.ts';
import { cpuChecks } from '../health/cpu.ts';
import { fact } from '../health/facts.ts';
import { historyChecks } from '../health/history.ts';
import { withRestoreWait } from '../health/restore.ts';
import { limitedChecks } from '../health/limited.ts';
import { askDisk, askDisks, memberChecks } from '../health/members.ts';
import { askConcerns, stateChecks } from '../health/state.ts';
import { asCheck, checkSchema, STATE_CHECKS, type Finding } from '../health/table.ts';
import { tokenChecks } from '../health/tokens.ts';
import { twinChecks } from '../health/twins.ts';
import { epochChecks, versionChecks } from '../health/versions.ts';
import { defineRead, type RpcContext } from '../method.ts';

const health = defineRead({
  role: 'view',
  name: 'cluster.health',
  summary:
    'Checks whether an operator has to act: Raft leader, members, their disks, state hashes, shards without leader or copies, zone policies, missing brokers, failing moves, paused or blocked placement',
  params: {},
  answer: {
    healthy: z.boolean().describe('whether every check passed'),
    checks: z.array(checkSchema).describe('every check, passed or not'),
  },
  http: { verb: 'GET', path: '/cluster/health' },
  async handler(context) {
    const checks = await withOwnLoss(context, await checksFor(context));
    return { healthy: checks.every(({ ok }) => ok), checks: checks.map(asCheck) };
  },
});

async function checksFor(context: RpcContext): Promise<Finding[]> {
  const { node, scope, clock } = context;
  if (scope.isLimited)
    return limitedChecks(await conditionsNow(context), scope, clock, node.raftStatus().ready);
  if (node.file === undefined) return clusterChecks(context);
  const concerns = await askConcerns(node, Math.min(MEMBER_TIMEOUT_MS, context.remainingMs()));
  return stateChecks(context, concerns, await conditionsNow(context));
}

/**
 * If this node has lost its files, names that loss as the cause of its unknown checks, because such a node
 * never catches up. The finding `files_lost` in an unknown check makes `AdminClient` ask the next node.
 */
async function withOwnLoss(context: RpcContext, checks: Finding[]): Promise<Finding[]> {
  const { node } = context;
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

async function clusterChecks(context: RpcContext): Promise<Finding[]> {
  const { node } = context;
  const timeoutMs = Math.min(MEMBER_TIMEOUT_MS, context.remainingMs());
  const ofLeader = askConcerns(node, timeoutMs);
  const [members, disks, cpu, configuration, twins, certificates, history, versions, concerns, conditions] =
    await Promise.all([
      askMembers(context),
      askDisks(node, timeoutMs),
      cpuChecks(node, timeoutMs),
      configurationChecks(node, timeoutMs),
      twinChecks(node, timeoutMs),
      certificateChecks(node, timeoutMs, ofLeader),
      historyChecks(node, timeoutMs),
      versionChecks(node, timeoutMs),
      ofLeader,
      conditionsNow(context, undefined, timeoutMs),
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
    ...tokenChecks(node.state, context.clock.wallNow()),
    ...(unknownChecks(node, hasQuorum) ?? (await stateChecks(context, concerns, conditions))),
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

export const HEALTH_METHODS = [health];
