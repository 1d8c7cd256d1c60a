import { nameOf, without, type Partition, type Replicas, type Sizes } from '../model.ts';

/** A partition, and the replicas that it is to have. */
export interface Change {
  readonly partition: Partition;
  readonly to: Replicas;
}

/** What some changes cost. */
export interface Cost {
  readonly partitions: number;
  /** Partitions that get another preferred leader. */
  readonly leaderChanges: number;
  readonly copies: number;
  /** Of the copies whose size is known; `null` without sizes. */
  readonly bytes: number | null;
}

/** The brokers that get a new copy. */
export function gained({ partition, to }: Change): number[] {
  return without(to, partition.replicas);
}

/** How many brokers get a new copy. */
export function copiesOf({ partition, to }: Change): number {
  return to.reduce((count, id) => count + Number(!partition.replicas.includes(id)), 0);
}

/** The brokers that lose their copy. */
export function dropped({ partition, to }: Change): number[] {
  return without(partition.replicas, to);
}

export function changesLeader({ partition, to }: Change): boolean {
  return to[0] !== partition.replicas[0];
}

/** Whether the change copies a partition that the sizes lack. */
export function lacksSize(change: Change, sizes: Sizes | undefined): boolean {
  return sizes?.has(nameOf(change.partition)) === false && copiesOf(change) > 0;
}

export function costOf(changes: readonly Change[], sizes: Sizes | undefined): Cost {
  let copies = 0;
  let bytes = 0;
  for (const change of changes) {
    const count = copiesOf(change);
    copies += count;
    bytes += count * (sizes?.get(nameOf(change.partition)) ?? 0);
  }
  return {
    partitions: changes.length,
    leaderChanges: changes.filter(changesLeader).length,
    copies,
    bytes: sizes === undefined ? null : bytes,
  };
}
