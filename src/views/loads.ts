import { compareShards, entryOf } from '../../placement/model/index.ts';
import { mapInSlices } from '../platform/slices.ts';
import { copiesInSync } from './in-sync.ts';
import { perRevision } from './per-revision.ts';
import { runningCount } from './running-count.ts';

const MAX_NAMED = 5;

export interface Load {
  leaders: number;
  copies: number;
  outOfSync: number;
  /** How many shards the broker leads without another in-sync copy, and the first few of them. */
  readonly ledAlone: { count: number; readonly shards: string[] };
}

export function emptyLoad(): Load {
  return { leaders: 0, copies: 0, outOfSync: 0, ledAlone: { count: 0, shards: [] } };
}

interface Kept extends Omit<Load, 'ledAlone'> {
  readonly ledAlone: Set<string>;
  /** The first few of `ledAlone`, or `null` if that has changed since they were found. */
  first: string[] | null;
}

const newKept = (): Kept => ({ leaders: 0, copies: 0, outOfSync: 0, ledAlone: new Set(), first: null });

const running = runningCount(() => {
  const byBroker = new Map<string, Kept>();
  return {
    byBroker,
    count(row, by, { brokers }) {
      const { shard, leader, replicas } = row;
      const inSync = copiesInSync(row, brokers);
      for (const broker of replicas) {
        const load = entryOf(byBroker, broker, newKept);
        load.copies += by;
        if (load.copies === 0) byBroker.delete(broker);
        if (inSync.length < replicas.length && !inSync.includes(broker)) load.outOfSync += by;
        if (broker !== leader) continue;
        load.leaders += by;
        if (inSync.some((id) => id !== leader)) continue;
        load.ledAlone[by > 0 ? 'add' : 'delete'](shard);
        load.first = null;
      }
    },
  };
});

/**
 * Counts how many shards each broker leads, and how many copies it has. Moves in flight count as not
 * finished.
 */
export const countLoads = perRevision((state, clock): Promise<ReadonlyMap<string, Load>> =>
  running(state, clock, async ({ byBroker }, { brokers }) => {
    const loads = await mapInSlices([...brokers.keys()], clock, (id): [string, Load] => {
      const kept = byBroker.get(id) ?? newKept();
      const { leaders, copies, outOfSync, ledAlone } = kept;
      const shards = (kept.first ??= firstOf(ledAlone));
      return [id, { leaders, copies, outOfSync, ledAlone: { count: ledAlone.size, shards } }];
    });
    return new Map(loads);
  }),
);

function firstOf(shards: Iterable<string>): string[] {
  const first: string[] = [];
  for (const shard of shards) {
    if (first.length === MAX_NAMED && compareShards(shard, first[MAX_NAMED - 1]!) > 0) continue;
    first.push(shard);
    first.sort(compareShards).splice(MAX_NAMED);
  }
  return first;
}
