import { decodeBackup, restoreDirectory } from '../../src/backup/index.ts';
import type { VirtualCluster } from '../cluster.ts';
import { SimRandom } from '../world/random.ts';
import type { DrawBasis, DrawnFaults, Family } from './family.ts';
import { OPERATOR_MS, type Injector } from './injector.ts';

export const QUORUM_RESTORED = 'quorumRestored';
/** An operator who makes mistakes. This is a run of its own, without any other fault (`sim/mistakes/`). */
export const OPERATOR_MISTAKES = 'operatorMistakes';
/** Deploys, crashes and outages of a service. This is a run of its own (`sim/services/`). */
export const SERVICE_TROUBLES = 'serviceTroubles';
/** Nodes that are short of CPU. This is a run of its own (`sim/services/overload.ts`). */
export const NODES_OVERLOADED = 'nodesOverloaded';
/** Restores after wrong wall clocks (`sim/mistakes/clocks.ts`). */
export const WRONG_CLOCKS = 'wrongClocks';
/** Streams whose producers never pause (`sim/streams/`). */
export const BUSY_STREAMS = 'busyStreams';
/** Large appends to many shards at once, over a slow link (`sim/streams/bursts.ts`). */
export const APPEND_BURSTS = 'appendBursts';
/** Brokers whose disks fill up (`sim/streams/filling.ts`). */
export const DISKS_FILL = 'brokerDisksFill';
/** One broker of three that is dead, full or behind a slow link (`sim/streams/sick.ts`). */
export const SICK_BROKER = 'sickBroker';
/** Brokers that cannot reach each other, while the nodes hear them all (`sim/streams/cuts.ts`). */
export const BROKER_CUTS = 'brokerCuts';
/** The faults that three copies survive by themselves, on the kit and under `manageCopies` (`sim/copies/`). */
export const THREE_COPIES = 'threeCopies';
/** A broker that is left alone in sync before its check has found damage (`sim/streams/late-damage.ts`). */
export const LATE_DAMAGE = 'lateDamage';
/** One trouble of a service, with containment and without (`sim/containment/`). */
export const CONTAINMENT_COMPARED = 'containmentCompared';
/** Workers that die, or only seem to (`sim/services/deaths.ts`). */
export const WORKER_DEATHS = 'workerDeaths';
/** Nodes with different timings, which take turns as Raft leader (`sim/services/unequal-nodes.ts`). */
export const UNEQUAL_NODES = 'unequalNodes';
/** Layouts that take minutes (`sim/services/slow-layouts.ts`). */
export const SLOW_LAYOUTS = 'slowLayouts';
/** Orders that an operator gives during such layouts (`sim/streams/late-orders.ts`). */
export const LATE_ORDERS = 'lateOrders';
/** A broker that dies again and again, beside moves on other brokers (`sim/streams/crash-loop.ts`). */
export const CRASH_LOOP = 'brokerCrashLoop';
/** A service on `stateByKey` whose store refuses, hangs or is slow (`sim/stores/`). */
export const STORE_TROUBLES = 'storeTroubles';
/** A service whose keys call each other, under moves and faults (`sim/calls/`). */
export const CALL_TROUBLES = 'callTroubles';
const OWN_RUNS = [
  OPERATOR_MISTAKES,
  SERVICE_TROUBLES,
  NODES_OVERLOADED,
  WRONG_CLOCKS,
  BUSY_STREAMS,
  APPEND_BURSTS,
  DISKS_FILL,
  SICK_BROKER,
  BROKER_CUTS,
  THREE_COPIES,
  LATE_DAMAGE,
  CONTAINMENT_COMPARED,
  WORKER_DEATHS,
  UNEQUAL_NODES,
  SLOW_LAYOUTS,
  LATE_ORDERS,
  CRASH_LOOP,
  STORE_TROUBLES,
  CALL_TROUBLES,
];
/** How long the nodes stay down for a restore, in ms. By then the founder's directory is written. */
const DOWN_MS = 1_000;
const ASK_EVERY_MS = 300;

/** An operator makes a backup. `afterMs` later all nodes lose their disks, and `founder` is restored from it. */
export interface RestoreAction {
  readonly type: 'restoreQuorum';
  readonly atMs: number;
  readonly afterMs: number;
  readonly founder: string;
}

/**
 * Draws a restore of the quorum, which occurs only if `--only` names it. It goes with faults of brokers,
 * which make the backup out of date.
 */
export function drawRestore(
  seed: number,
  { members }: DrawBasis,
  only: readonly string[],
): DrawnFaults<RestoreAction> {
  const ownRun = OWN_RUNS.find((kind) => only.includes(kind));
  if (ownRun !== undefined) return { faults: [ownRun], actions: [] };
  if (!only.includes(QUORUM_RESTORED)) return { faults: [], actions: [] };
  const random = new SimRandom(seed, 'restore');
  const atMs = Math.round(random.between(3_000, 12_000));
  const afterMs = Math.round(random.between(500, 18_000));
  return {
    faults: [QUORUM_RESTORED],
    actions: [{ type: 'restoreQuorum', atMs, afterMs, founder: random.pick(members) }],
  };
}

export const RESTORE: Family<RestoreAction> = {
  ownKinds: [QUORUM_RESTORED, ...OWN_RUNS],
  inject: {
    restoreQuorum({ afterMs, founder }, injector) {
      injector.operate(async (placement) => {
        const file = await placement.backup(OPERATOR_MS);
        injector.later(afterMs, () => injector.cluster.world.guard(restore(injector, founder, file)));
      });
    },
  },
};

async function restore(injector: Injector, founder: string, file: Buffer): Promise<void> {
  const { cluster } = injector;
  const backup = decodeBackup(file, 'the backup');
  // The registers go back to their values at the backup.
  injector.hasImported = true;
  for (const id of cluster.plan.members) {
    cluster.kill(id, { powerCut: false, downMs: DOWN_MS });
    cluster.disk(id).wipe();
  }
  const tool = cluster.tool(founder);
  const index = await restoreDirectory(
    backup,
    { nodeId: founder, address: backup.header.members[founder] ?? '' },
    {
      disk: cluster.disk(founder).diskOf(tool),
      random: tool.random,
      directory: 'data',
      snapshotChunkBytes: cluster.plan.settings.limits.snapshotChunkBytes,
      wallMs: tool.clock.wallNow(),
    },
  );
  cluster.beginGroup(founder, index);
  await addMembers(cluster);
}

/** Runs `member add` until every node votes. It is refused until the node waits, and during another change. */
async function addMembers(cluster: VirtualCluster): Promise<void> {
  for (;;) {
    await cluster.world.pause(ASK_EVERY_MS);
    const { leader } = cluster;
    const member = leader === null ? null : cluster.member(leader);
    if (leader === null || member === null) continue;
    const missing = cluster.plan.members.find((id) => !member.configuration.voters.includes(id));
    if (missing === undefined) return;
    cluster.process(leader)?.deliver(() => void member.changeMember('add', missing).catch(() => {}));
  }
}
