import { EvenkeelError } from '../../errors.ts';
import { bytesText } from '../../platform/text/byte-sizes.ts';
import type { Brokers } from '../brokers.ts';
import {
  add,
  ascending,
  BEING_DELETED,
  nameOf,
  partitionsOf,
  without,
  type Listing,
  type Note,
  type Partition,
  type Sizes,
} from '../model.ts';
import { brokersText, invalid, listed } from '../words.ts';
import type { Batch } from './batches.ts';
import { lacksSize } from './change.ts';

/**
 * A note names a broker without a stated capacity if its bytes grow by this factor, and exceed those of
 * today's fullest broker.
 */
const NOTABLE_GROWTH = 1.25;
/** The end of a refusal, which a plan of the repairs alone leaves out when it quotes one. */
export const NOT_WRITTEN = '. No plan was written';

/**
 * The most bytes of partitions that each broker may have. The key `null` gives the capacity of all brokers
 * that are not listed.
 */
export type Capacities = ReadonlyMap<number | null, number>;

export interface CapacityOptions {
  readonly capacity?: Capacities | undefined;
  readonly sizes?: Sizes | undefined;
  /**
   * The sizes of the replicas in each broker's log directories, which may include partitions that the listing
   * lacks.
   */
  readonly onDisk?: ReadonlyMap<number, Sizes> | undefined;
}

/** The disk use, in bytes, of a broker that receives copies. */
export interface DiskUse {
  readonly id: number;
  readonly now: number;
  /** The highest use during any batch that copies to the broker. `batch` is the number of that batch. */
  readonly peak: number;
  readonly batch: number;
  readonly end: number;
  readonly capacity: number | null;
}

/**
 * Checks that `--capacity` comes with sizes, and names only known brokers.
 * @throws EvenkeelError `invalid_argument`
 */
export function checkCapacityOptions({ capacity, sizes }: CapacityOptions, { live, removed }: Brokers): void {
  if (capacity === undefined) return;
  if (sizes === undefined)
    throw invalid('--capacity needs the sizes of partitions: give them with --log-dirs');
  const unknown = [...capacity.keys()].flatMap((id) =>
    id === null || live.has(id) || removed.has(id) ? [] : id,
  );
  if (unknown.length > 0)
    throw invalid(
      `--capacity names ${brokersText(unknown)}, but the live brokers are ${listed(ascending(live))}`,
    );
}

/**
 * Simulates the brokers' disk use through the batches. It assumes the worst case, in which all new copies of
 * a batch are complete before any old one is deleted.
 * @throws EvenkeelError `refused`, with the figures, if a copy would exceed a capacity
 */
export function checkedDiskUse(
  listing: Listing,
  batches: readonly Batch[],
  options: CapacityOptions,
): DiskUse[] {
  const { sizes, capacity } = options;
  if (sizes === undefined) return [];
  const capacityOf = (id: number): number | null => capacity?.get(id) ?? capacity?.get(null) ?? null;
  const all = partitionsOf(listing.topics);
  const now = bytesNow(all, sizes, options.onDisk);
  const bytes = new Map(now);
  const peaks = new Map<number, Pick<DiskUse, 'peak' | 'batch'>>();
  const unsized = new Set<string>();
  batches.forEach(({ changes }, i) => {
    for (const change of changes) {
      const name = nameOf(change.partition);
      for (const id of without(change.to, change.partition.replicas)) {
        if (capacityOf(id) !== null && lacksSize(change, sizes)) unsized.add(name);
        add(bytes, id, sizes.get(name) ?? 0);
        if (bytes.get(id)! > (peaks.get(id)?.peak ?? -1))
          peaks.set(id, { peak: bytes.get(id)!, batch: i + 1 });
      }
    }
    for (const { partition, to } of changes)
      for (const id of without(partition.replicas, to)) add(bytes, id, -(sizes.get(nameOf(partition)) ?? 0));
  });
  if (unsized.size > 0)
    throw invalid(
      `--capacity cannot be checked, since --log-dirs lacks partitions that the plan copies: ${listed([...unsized])}`,
    );
  const uses = ascending(peaks.keys()).map((id): DiskUse => ({
    id,
    now: now.get(id) ?? 0,
    ...peaks.get(id)!,
    end: bytes.get(id)!,
    capacity: capacityOf(id),
  }));
  checkSizesAreKnown(
    listing,
    sizes,
    uses.filter((use) => use.capacity !== null),
  );
  // A broker that is already above its capacity may still get copies, as long as it does not grow beyond
  // today's use.
  const over = uses.filter((use) => use.peak > Math.max(use.capacity ?? Infinity, use.now));
  if (over.length > 0) throw new EvenkeelError('refused', refusalText(over));
  return uses;
}

/**
 * Throws unless every replica on the brokers with a capacity has a known size, since the check would miss
 * data otherwise.
 */
function checkSizesAreKnown({ topics, isWhole }: Listing, sizes: Sizes, limited: readonly DiskUse[]): void {
  const ids = limited.map(({ id }) => id);
  if (ids.length === 0) return;
  const all = partitionsOf(topics);
  const unsized = partitionsOf(topics.filter(({ leftAlone }) => leftAlone !== BEING_DELETED)).filter(
    (each) => !sizes.has(nameOf(each)) && each.replicas.some((id) => ids.includes(id)),
  );
  const advice = 'Run kafka-log-dirs without --topic-list and --broker-list';
  if (unsized.length > 0) {
    const holders = ids.filter((id) => unsized.some(({ replicas }) => replicas.includes(id)));
    throw invalid(
      `--capacity cannot be checked for ${brokersText(holders)}, since --log-dirs lacks partitions that are there: ${listed(unsized.map(nameOf))}. ${advice}`,
    );
  }
  const names = new Set(all.map(nameOf));
  if (isWhole === false && [...sizes.keys()].every((name) => names.has(name)))
    throw invalid(
      `--capacity cannot be checked, since both --topics and --log-dirs have only some topics. ${advice}`,
    );
}

/** Returns a note on the brokers whose disks fill up notably, and for which no capacity was given. */
export function growthNotes(uses: readonly DiskUse[], fullestBytes: number): Note[] {
  const growing = uses.filter(
    ({ now, peak, capacity }) => capacity === null && peak > Math.max(now * NOTABLE_GROWTH, fullestBytes),
  );
  const texts = growing.map(
    ({ id, now, peak }) => `broker ${id} from ${bytesText(now)} to ${bytesText(peak)}`,
  );
  const detail = `these disks fill up during the plan, and only --capacity checks that they have the space: ${listed(texts)}`;
  return growing.length === 0
    ? []
    : [{ code: 'disks_grow', detail, names: growing.map(({ id }) => String(id)) }];
}

/**
 * Returns the bytes on each broker before the plan. A lagging replica counts at its partition's full size,
 * and directories that the listing lacks count too.
 */
function bytesNow(
  all: readonly Partition[],
  sizes: Sizes,
  onDisk: CapacityOptions['onDisk'],
): Map<number, number> {
  const bytes = new Map<number, number>();
  for (const [id, own] of onDisk ?? []) for (const size of own.values()) add(bytes, id, size);
  for (const partition of all) {
    const name = nameOf(partition);
    for (const id of partition.replicas)
      add(bytes, id, (sizes.get(name) ?? 0) - (onDisk?.get(id)?.get(name) ?? 0));
  }
  return bytes;
}

function refusalText(over: readonly DiskUse[]): string {
  const lines = over.map(
    ({ id, now, peak, batch, end, capacity }) =>
      `broker ${id} would pass its capacity of ${bytesText(capacity!)} by ${bytesText(peak - capacity!)} (${bytesText(now)} now, ${bytesText(peak)} in batch ${batch}, ${bytesText(end)} at the end)`,
  );
  const advice = over.every(({ end, capacity }) => end <= capacity!)
    ? 'The end would fit: try a lower --max-moves-per-broker, or move some topics first with --include'
    : 'Add brokers or disk space, or try --size-tolerance or another --zone-policy';
  return `${listed(lines)}. ${advice}${NOT_WRITTEN}`;
}
