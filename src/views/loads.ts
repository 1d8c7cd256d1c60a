import { entryOf } from '../../placement/model/index.ts';
import { perRevision } from './per-revision.ts';
import { runningCount } from './running-count.ts';

const MAX_NAMED = 5;

export interface Load {
  leaders: number;
  copies: number;
  outOfSync: number;
  /** How many shards the broker leads without another in-sync copy, and a few of them. */
  readonly ledAlone: { count: number; readonly shards: string[] };
}

export function emptyLoad(): Load {
  return { leaders: 0, copies: 0, outOfSync: 0, ledAlone: { count: 0, shards: [] } };
}

type Kept = Omit<Load, 'ledAlone'> & { readonly ledAlone: Set<string> };

const newKept = (): Kept => ({ leaders: 0, copies: 0, outOfSync: 0, ledAlone: new Set() });

const running = runningCount(() => {
  const byBroker = new Map<string, Kept>();
  return {
    byBroker,
    count({ shard, leader, replicas, inSync }, by) {
      for (const broker of replicas) {
        const load = entryOf(byBroker, broker, newKept);
        load.copies += by;
        if (load.copies === 0) byBroker.delete(broker);
        if (inSync.length < replicas.length && !inSync.includes(broker)) load.outOfSync += by;
        if (broker !== leader) continue;
        load.leaders += by;
        if (inSync.every((id) => id === leader)) load.ledAlone[by > 0 ? 'add' : 'delete'](shard);
      }
    },
  };
});

/**
 * Counts how many shards each broker leads, and how many copies it has. Moves in flight count as not
 * finished.
 */
export const countLoads = perRevision((state, clock): Promise<ReadonlyMap<string, Load>> =>
  running(state, clock, ({ byBroker }, { brokers }) => {
    const loadOf = ({ ledAlone, ...counts }: Kept): Load => {
      const shards = [];
      for (const shard of ledAlone) if (shards.push(shard) === MAX_NAMED) break;
      return { ...counts, ledAlone: { count: ledAlone.size, shards } };
    };
    return new Map(Array.from(brokers.keys(), (id) => [id, loadOf(byBroker.get(id) ?? newKept())]));
  }),
);
