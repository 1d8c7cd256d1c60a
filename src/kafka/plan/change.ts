import { nameOf, type Partition, type Replicas, type Sizes } from '../model.ts';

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
  /** The bytes of the copies whose size is known, or `null` if no sizes were given. */
  readonly bytes: number | null;
}

/** How many brokers get a new copy. */
export function copiesOf({ partition, to }: Change): number {
  let count = 0;
  for (const id of to) if (!partition.replicas.includes(id)) count++;
  return count;
}

/**
 * Returns the partition as it will be after the change. New replicas count as in sync, since a reassignment
 * waits for them.
 */
export function afterChange({ partition, to }: Change): Partition {
  const { replicas, state } = partition;
  const isr = to.filter((id) => state?.isr.includes(id) === true || !replicas.includes(id));
  return { ...partition, replicas: to, state: state && { ...state, isr } };
}

export function changesLeader({ partition, to }: Change): boolean {
  return to[0] !== partition.replicas[0];
}

/** Whether the change copies a partition that is missing from the given sizes. */
export function lacksSize(change: Change, sizes: Sizes | undefined): boolean {
  return sizes?.has(nameOf(change.partition)) === false && copiesOf(change) > 0;
}

export function measureCost(changes: readonly Change[], sizes: Sizes | undefined): Cost {
  let copies = 0;
  let bytes = 0;
  let leaderChanges = 0;
  for (const change of changes) {
    const count = copiesOf(change);
    copies += count;
    if (changesLeader(change)) leaderChanges++;
    if (count > 0) bytes += count * (sizes?.get(nameOf(change.partition)) ?? 0);
  }
  return {
    partitions: changes.length,
    leaderChanges,
    copies,
    bytes: sizes === undefined ? null : bytes,
  };
}
