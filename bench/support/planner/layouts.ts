import {
  brokerSettings,
  defaultsOf,
  type Assignment,
  type Broker,
  type Plan,
  type Reports,
  type Resource,
  type PlacementSnapshot,
} from '../../../placement/model/index.ts';

export interface Layout {
  readonly name: string;
  readonly brokers: number;
  /** The number of streams, and of shards in each. */
  readonly streams: number;
  readonly shards: number;
  /** The number of caches with one shard. */
  readonly caches: number;
}

export const LAYOUTS: readonly Layout[] = [
  { name: '1,000 on 10', brokers: 10, streams: 80, shards: 12, caches: 40 },
  { name: '100,000 on 100', brokers: 100, streams: 8_000, shards: 12, caches: 4_000 },
  { name: '1,000,000 on 1,000', brokers: 1_000, streams: 10_000, shards: 100, caches: 0 },
];

export const NO_REPORTS: Reports = {
  shards: new Map(),
  leasedUntilMs: new Map(),
  unheard: new Set(),
  unconfirmed: new Map(),
};
/** The cluster time of every snapshot, long after `settleMs`. */
export const NOW_MS = 1_000_000;

export function shardCount({ streams, shards, caches }: Layout): number {
  return streams * shards + caches;
}

export function brokersOf(count: number): Broker[] {
  return Array.from({ length: count }, (_, i) => ({
    ...defaultsOf(brokerSettings),
    id: `b${i + 1}`,
    zone: ['a', 'b', 'c'][i % 3] ?? 'a',
    lifecycle: 'live',
    drain: false,
    incarnation: 1,
    registeredAtMs: 0,
    downSinceMs: null,
  }));
}

export function resourcesOf({ streams, shards, caches }: Layout): Resource[] {
  const resource = (kind: Resource['kind'], name: string, count: number): Resource => ({
    kind,
    name,
    shards: count,
    replicationFactor: 3,
    durable: true,
    zonePolicy: null,
    labels: {},
  });
  return [
    ...Array.from({ length: streams }, (_, i) => resource('stream', `s${i}`, shards)),
    ...Array.from({ length: caches }, (_, i) => resource('cache', `c${i}`, 1)),
  ];
}

/** The rows after a plan of placements, once every leader has confirmed. */
export function placedBy(made: Pick<Plan, 'steps'>): Assignment[] {
  return made.steps.map(({ shard, next }) => ({
    shard,
    ...next,
    state: 'active' as const,
    generation: 1,
    epoch: 1,
  }));
}

/** Moves the leadership of every twentieth shard to its copy on the broker with the lowest number. */
export function skewed(rows: readonly Assignment[]): Assignment[] {
  const number = (id: string): number => Number(id.slice(1));
  return rows.map((row, i) => {
    if (i % 20 !== 0) return row;
    const [lowest = row.leader] = [...row.replicas].sort((a, b) => number(a) - number(b));
    return { ...row, leader: lowest };
  });
}

export function withBroker(
  snapshot: PlacementSnapshot,
  id: string,
  change: Partial<Broker>,
): PlacementSnapshot {
  return {
    ...snapshot,
    brokers: snapshot.brokers.map((row) => (row.id === id ? { ...row, ...change } : row)),
  };
}

/** Changes the rows as the leader does when it declares a broker down: its copies leave `inSync`. */
export function withDead(snapshot: PlacementSnapshot, id: string): PlacementSnapshot {
  const dead = withBroker(snapshot, id, { lifecycle: 'down', downSinceMs: NOW_MS - 10_000 });
  const assignments = dead.assignments.map((row) =>
    row.inSync.includes(id) ? { ...row, inSync: row.inSync.filter((copy) => copy !== id) } : row,
  );
  return { ...dead, assignments };
}
