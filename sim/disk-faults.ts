import { EvenkeelError } from '../src/errors.ts';
import { KEYS } from './draw-actions.ts';
import { HEALTHY_DISK, type DiskFaults } from './disk.ts';
import { ANY_LEADER, type DiskAction, type SimAction } from './plan.ts';
import { restoreMember } from './replacement.ts';
import type { TopologyHost } from './topology-faults.ts';

/** By then the cluster must have noticed a disk in trouble and acted. */
const NOTICE_MS = 7_000;
const ASK_MS = 500;
const LITTLE_BYTES = 2 ** 20;

type DiskFaultHost = Pick<TopologyHost, 'cluster' | 'isHealed' | 'during' | 'ask'>;

const DISK_ACTIONS: ReadonlySet<string> = new Set<DiskAction['type']>([
  'hangingDisk',
  'nearlyFullDisks',
  'fullDisks',
  'oldDisk',
]);

export function isDiskAction(action: SimAction): action is DiskAction {
  return DISK_ACTIONS.has(action.type);
}

/** Starts a fault of the members' disks, and checks later what the cluster made of it. */
export function beginDiskFault(action: DiskAction, host: DiskFaultHost): void {
  const { cluster } = host;
  const { plan, world } = cluster;
  const set = (members: readonly string[], faults: Partial<DiskFaults>) => (): void => {
    for (const id of members) Object.assign(cluster.disk(id).faults, faults);
  };
  const later = (check: () => void): void => {
    world.schedule(NOTICE_MS, 'look at disks', () => {
      if (!host.isHealed) check();
    });
  };
  switch (action.type) {
    case 'hangingDisk': {
      const leader = cluster.resolve(ANY_LEADER);
      const { syncMs, forMs } = action;
      const { syncMinMs } = HEALTHY_DISK;
      const [hangs, works] = [
        { syncMinMs: syncMs, syncMaxMs: syncMs },
        { syncMinMs, syncMaxMs: plan.settings.syncMaxMs },
      ];
      host.during(forMs, set([leader], hangs), set([leader], works));
      later(() => {
        if (cluster.leader !== leader) return;
        world.fail(new Error(`unserved: ${leader} leads for ${NOTICE_MS} ms though its disk hangs`));
      });
      break;
    }
    case 'nearlyFullDisks': {
      const { members, forMs } = action;
      const { freeBytes } = HEALTHY_DISK;
      host.during(forMs, set(members, { freeBytes: LITTLE_BYTES }), set(members, { freeBytes }));
      const hasSpace = (plan.members.length - members.length) * 2 > plan.members.length;
      later(() => askLeader(host, members, hasSpace));
      break;
    }
    case 'oldDisk':
      restoreMember(cluster, cluster.resolve(action.target));
      break;
    case 'fullDisks':
      for (const id of plan.members) cluster.failDisk(id, true, action.forMs);
  }
}

/** The leader must take a write that can wait exactly if a quorum has free space. */
function askLeader(host: DiskFaultHost, nearlyFull: readonly string[], hasSpace: boolean): void {
  const { cluster } = host;
  host.ask(cluster.resolve(ANY_LEADER), async (member) => {
    const outcome = await member.prepare([KEYS[0]], ASK_MS).then(
      () => 'taken',
      (error: unknown) => (error instanceof EvenkeelError ? error.code : 'failed'),
    );
    const wrong = hasSpace ? outcome === 'no_space' : outcome === 'taken';
    if (!wrong) return;
    const what = `with little space on ${nearlyFull.join(' ')} a write was ${outcome}`;
    cluster.world.fail(new Error(`unserved: ${what}`));
  });
}
