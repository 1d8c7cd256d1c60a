import * as z from 'zod';
import type { Concerns, ControlNode } from '../../../node/index.ts';
import { EvenkeelError } from '../../../errors.ts';
import { WITHOUT_QUORUM } from '../../../views/condition-text.ts';
import {
  countRules,
  countZoneFigures,
  findZoneBreaches,
  sumShardLoad,
  type Conditions,
} from '../../../views/index.ts';
import { conditionsNow } from '../leader-hint.ts';
import { askMembers, MEMBER_TIMEOUT_MS } from './cluster.ts';
import { concernsSchema, shardChecks } from '../health/shards.ts';
import { certificateChecks } from '../health/certificates.ts';
import { addressChecks } from '../health/addresses.ts';
import { crashChecks } from '../health/crashes.ts';
import { requestChecks } from '../health/requests.ts';
import { clockChecks } from '../health/clocks.ts';
import { cpuChecks } from '../health/cpu.ts';
import { historyChecks } from '../health/history.ts';
import { withRestoreWait } from '../health/restore.ts';
import { limitedChecks } from '../health/limited.ts';
import { loadChecks } from '../health/load.ts';
import { askDisks, memberChecks } from '../health/members.ts';
import { rulesChecks, zoneChecks } from '../health/rules.ts';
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
    const checks = await checksFor(context);
    return { healthy: checks.every(({ ok }) => ok), checks: checks.map(asCheck) };
  },
});

async function checksFor(context: RpcContext): Promise<Finding[]> {
  const { node, scope, clock } = context;
  if (scope.isLimited)
    return limitedChecks(await conditionsNow(context), scope, clock, node.raftStatus().ready);
  if (node.file === undefined) return clusterChecks(context);
  return stateChecks(context, await askConcerns(context), await conditionsNow(context));
}

async function clusterChecks(context: RpcContext): Promise<Finding[]> {
  const { node } = context;
  const timeoutMs = Math.min(MEMBER_TIMEOUT_MS, context.remainingMs());
  const [members, disks, cpu, twins, certificates, history, versions, concerns, conditions] =
    await Promise.all([
      askMembers(context),
      askDisks(node, timeoutMs),
      cpuChecks(node, timeoutMs),
      twinChecks(node, timeoutMs),
      certificateChecks(node, timeoutMs),
      historyChecks(node, timeoutMs),
      versionChecks(node, timeoutMs),
      askConcerns(context),
      conditionsNow(context, undefined, timeoutMs),
    ]);
  const ofMembers = memberChecks(node, members, disks);
  const hasQuorum = ofMembers.some(({ name, ok }) => name === 'leader' && ok);
  return [
    ...ofMembers,
    ...cpu,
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

/** Judges shards and brokers by this node's state, which must be current. */
async function stateChecks(
  { node: { state }, clock }: RpcContext,
  concerns: Concerns | string,
  conditions: Conditions,
): Promise<Finding[]> {
  return [
    ...(await shardChecks(conditions, clock, concerns)),
    ...addressChecks(conditions),
    ...crashChecks(conditions),
    ...requestChecks(conditions),
    ...zoneChecks(await findZoneBreaches(state, clock), await countZoneFigures(state, clock)),
    ...rulesChecks(await countRules(state, clock)),
    ...loadChecks(await sumShardLoad(state, clock)),
  ];
}

/** Stands in for `stateChecks` if this node's state may be out of date. Returns null if it is current. */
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

export const HEALTH_METHODS = [health];
