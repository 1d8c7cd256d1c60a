import { EvenkeelError } from '../../errors.ts';
import { bytesText } from '../../platform/text/byte-sizes.ts';
import type { Brokers } from '../brokers.ts';
import type { Disk } from '../input/log-dirs.ts';
import {
  add,
  ascending,
  BEING_DELETED,
  nameOf,
  partitionsOf,
  without,
  type Capacities,
  type Listing,
  type Note,
  type Partition,
  type Sizes,
} from '../model.ts';
import { brokersText, invalid, listed } from '../words.ts';
import type { Batch } from './batches.ts';
import { lacksSize, type Change } from './change.ts';

/**
 * A broker whose space is unknown needs a capacity if it would exceed today's fullest broker by more than this share. Without
 * any margin, even the exchange of two replicas between even brokers would need one.
 */
const MARGIN_OVER_FULLEST = 0.05;
/** The share of a disk that a plan leaves free, since producers go on writing. */
const RESERVE = 0.1;
/** The end of a refusal, which a plan of the repairs alone leaves out when it quotes one. */
export const NOT_WRITTEN = '. No plan was written';

/** Returns the capacity of a broker, or `null` if none covers it. */
export function capacityOf(capacities: Capacities | undefined, id: number): number | null {
  return capacities?.get(id) ?? capacities?.get(null) ?? null;
}

/** The refusal of a plan that would take brokers beyond their limits. */
export class Overfilled extends EvenkeelError {
  readonly brokers: readonly number[];

  constructor(over: readonly DiskUse[], ending: string) {
    super('refused', refusalText(over) + ending);
    this.brokers = over.map(({ id }) => id);
  }
}

export interface CapacityOptions {
  readonly capacity?: Capacities | undefined;
  /** The disks that Kafka has reported. Each limits its broker, unless `capacity` covers that broker. */
  readonly disks?: ReadonlyMap<number, Disk> | undefined;
  readonly sizes?: Sizes | undefined;
  /**
   * The sizes of the replicas in each broker's log directories, which may include partitions that the listing
   * lacks.
   */
  readonly onDisk?: ReadonlyMap<number, Sizes> | undefined;
}

/** The options, with the bytes on each broker before the plan. Those are empty without sizes. */
interface Counted extends CapacityOptions {
  readonly now: ReadonlyMap<number, number>;
}

/** The disk use, in bytes, of a broker that receives copies. */
export interface DiskUse {
  readonly id: number;
  readonly now: number;
  /** The highest use during any batch that copies to the broker. `batch` is the number of that batch. */
  readonly peak: number;
  readonly batch: number;
  readonly end: number;
  /** The broker's `--capacity`. */
  readonly capacity: number | null;
  /** The disk that limits a broker without a `capacity`. */
  readonly disk: Disk | null;
  /** The most bytes that either of the two allows, or `Infinity` if both are unknown. */
  readonly limit: number;
  /** Whether the limit is unknown, although the broker grows notably beyond today's fullest. */
  readonly growsUnchecked: boolean;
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
      `--capacity names ${brokersText(unknown)}, but the live brokers are ${ascending(live).join(', ')}`,
    );
}

/**
 * Returns what a plan says about the disks.
 * @throws EvenkeelError `refused`, with the figures, if a copy would exceed a broker's limit, or an unknown one
 */
export function checkDisks(
  listing: Listing,
  { changes, batches }: { readonly changes: readonly Change[]; readonly batches: readonly Batch[] },
  options: CapacityOptions,
  brokers: Pick<Brokers, 'cordoned'>,
): PlannedDisks {
  const { sizes, onDisk } = options;
  const now =
    sizes === undefined ? new Map<number, number>() : bytesNow(partitionsOf(listing.topics), sizes, onDisk);
  const counted = { ...options, now };
  return {
    disks: checkedDiskUse(listing, batches, counted, brokers),
    fullest: fullestBrokers(changes, counted),
    capacity: capacityOfRun(batches, counted),
  };
}

export interface PlannedDisks {
  /** The disk use of the brokers that receive copies. It is empty if no sizes were given. */
  readonly disks: readonly DiskUse[];
  readonly fullest: { readonly before: Fullest; readonly after: Fullest } | null;
  /** The most bytes that the run may leave on each broker that `--capacity` covers. */
  readonly capacity: ReadonlyMap<number, number>;
}

/**
 * Simulates the brokers' disk use through the batches. It assumes the worst case, in which all new copies of
 * a batch are complete before any old one is deleted.
 */
function checkedDiskUse(
  listing: Listing,
  batches: readonly Batch[],
  options: Counted,
  { cordoned }: Pick<Brokers, 'cordoned'>,
): DiskUse[] {
  const { sizes, capacity, disks, onDisk, now } = options;
  if (sizes === undefined) return [];
  const bytes = new Map(now);
  const peaks = new Map<number, Pick<DiskUse, 'peak' | 'batch'>>();
  const unsized = new Set<string>();
  /** The brokers that get a copy which does not replace a dead replica. */
  const canWait = new Set<number>();
  // A replica that leaves a cordoned directory frees nothing that a new one could use.
  const makesRoom = (id: number, name: string): boolean =>
    capacityOf(capacity, id) !== null || disks?.get(id)?.inCordon?.has(name) !== true;
  batches.forEach(({ kind, changes }, i) => {
    for (const change of changes) {
      const name = nameOf(change.partition);
      for (const id of without(change.to, change.partition.replicas)) {
        if (kind !== 'restore') canWait.add(id);
        const needsSize =
          capacityOf(capacity, id) !== null || (kind !== 'restore' && disks?.has(id) === true);
        if (needsSize && lacksSize(change, sizes)) unsized.add(name);
        add(bytes, id, sizes.get(name) ?? 0);
        if (bytes.get(id)! > (peaks.get(id)?.peak ?? -1))
          peaks.set(id, { peak: bytes.get(id)!, batch: i + 1 });
      }
    }
    for (const { partition, to } of changes)
      for (const id of without(partition.replicas, to))
        if (makesRoom(id, nameOf(partition))) add(bytes, id, -(sizes.get(nameOf(partition)) ?? 0));
  });
  if (unsized.size > 0)
    throw invalid(
      `the space on the disks cannot be checked, since the plan copies partitions of unknown size: ${listed([...unsized])}. List all log directories again, or leave those topics out with --exclude`,
    );
  const mostUnchecked = Math.max(...now.values()) * (1 + MARGIN_OVER_FULLEST);
  const uses = ascending(peaks.keys()).map((id): DiskUse => {
    const use = {
      id,
      now: now.get(id) ?? 0,
      ...peaks.get(id)!,
      end: bytes.get(id)!,
      capacity: capacityOf(capacity, id),
      growsUnchecked: false,
    };
    const disk = disks?.get(id);
    if (use.capacity !== null) return { ...use, disk: null, limit: use.capacity };
    if (disk === undefined)
      return { ...use, disk: null, limit: Infinity, growsUnchecked: use.peak > mostUnchecked };
    const stored = [...(onDisk?.get(id)?.values() ?? [])].reduce((total, size) => total + size, 0);
    return { ...use, disk, limit: stored + roomOn(disk, use.end <= use.now || !canWait.has(id)) };
  });
  checkSizesAreKnown(
    listing,
    sizes,
    uses.filter((use) => use.capacity !== null),
  );
  checkLimits(uses, batches, cordonText(cordoned) + NOT_WRITTEN);
  return uses;
}

/** A cordon may be why the other brokers grow, and a refused plan shows no notes. */
function cordonText(cordoned: Brokers['cordoned']): string {
  if (cordoned.size === 0) return '';
  return `. The plan gives the cordoned ${brokersText(ascending(cordoned))} nothing, so it may help to uncordon ${cordoned.size === 1 ? 'it' : 'them'}`;
}

/** @param ending The last sentences of a refusal. */
function checkLimits(uses: readonly DiskUse[], batches: readonly Batch[], ending: string): void {
  // A broker that is already above its limit may still get copies, as long as it does not grow beyond
  // today's use.
  const over = uses.filter((use) => use.peak > Math.max(use.limit, use.now));
  if (over.length > 0) throw new Overfilled(over, ending);
  // A dead replica is the greater risk, so a broker that gets only repairs needs no known limit.
  const getsMoreThanRepairs = (id: number): boolean =>
    batches.some(
      ({ need, changes }) =>
        need !== 'repair' &&
        changes.some(({ partition, to }) => to.includes(id) && !partition.replicas.includes(id)),
    );
  const unchecked = uses.filter(({ id, growsUnchecked }) => growsUnchecked && getsMoreThanRepairs(id));
  if (unchecked.length === 0) return;
  throw new EvenkeelError(
    'refused',
    `these disks would fill up beyond today's fullest by more than ${MARGIN_OVER_FULLEST * 100} %, and their free space is unknown: ${growthText(unchecked)}. Give the most that each may hold, with --capacity ${unchecked.map(({ id }) => `${id}=SIZE`).join()}, or --capacity SIZE for all brokers${ending}`,
  );
}

/**
 * Returns the limits that a run keeps to, for the brokers of the moves that `--capacity` covers. A broker that is above its
 * capacity already may return to today's bytes, or the plan could not be rolled back.
 */
function capacityOfRun(batches: readonly Batch[], { capacity, sizes, now }: Counted): Map<number, number> {
  if (capacity === undefined || sizes === undefined) return new Map();
  const changes = batches.flatMap((batch) => batch.changes);
  const ids = new Set(changes.flatMap(({ partition, to }) => [...partition.replicas, ...to]));
  return new Map(
    ascending(ids).flatMap((id) => {
      const given = capacityOf(capacity, id);
      return given === null ? [] : [[id, Math.ceil(Math.max(given, now.get(id) ?? 0))] as const];
    }),
  );
}

/**
 * Returns the bytes that a plan may add to a disk.
 * @param mayUseReserve Whether the plan only repairs there, or leaves the disk no fuller. Refusing that would be the greater risk.
 */
function roomOn({ totalBytes, usableBytes }: Disk, mayUseReserve: boolean): number {
  return Math.max(usableBytes - Math.round(totalBytes * RESERVE), mayUseReserve ? usableBytes / 2 : 0);
}

/**
 * Throws unless every replica on the brokers with a capacity has a known size, since the check would miss
 * data otherwise.
 */
function checkSizesAreKnown({ topics, isWhole }: Listing, sizes: Sizes, limited: readonly DiskUse[]): void {
  const ids = limited.map(({ id }) => id);
  if (ids.length === 0) return;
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
  if (isWhole === false && new Set(partitionsOf(topics).map(nameOf)).isSupersetOf(sizes))
    throw invalid(
      `--capacity cannot be checked, since both --topics and --log-dirs have only some topics. ${advice}`,
    );
}

/** Returns a note on the brokers that repairs fill up notably, and whose space is unknown. */
export function growthNotes(uses: readonly DiskUse[]): Note[] {
  const growing = uses.filter(({ growsUnchecked }) => growsUnchecked);
  const detail = `these disks fill up during the plan, and their free space is unknown, so only --capacity checks that they have enough: ${growthText(growing)}`;
  return growing.length === 0
    ? []
    : [{ code: 'disks_grow', detail, names: growing.map(({ id }) => String(id)) }];
}

/** The broker with the most bytes, or the first of several such. */
export interface Fullest {
  readonly broker: number;
  readonly bytes: number;
}

/** Returns the fullest broker before and after these changes, or `null` without sizes. */
function fullestBrokers(changes: readonly Change[], { sizes, now }: Counted): PlannedDisks['fullest'] {
  if (sizes === undefined || now.size === 0) return null;
  const bytes = new Map(now);
  const fullest = (): Fullest =>
    ascending(bytes.keys())
      .map((broker) => ({ broker, bytes: bytes.get(broker)! }))
      .reduce((a, b) => (b.bytes > a.bytes ? b : a));
  const before = fullest();
  for (const { partition, to } of changes) {
    const size = sizes.get(nameOf(partition)) ?? 0;
    for (const id of partition.replicas) add(bytes, id, -size);
    for (const id of to) add(bytes, id, size);
  }
  return { before, after: fullest() };
}

function growthText(uses: readonly DiskUse[]): string {
  return uses
    .map(({ id, now, peak }) => `broker ${id} from ${bytesText(now)} to ${bytesText(peak)}`)
    .join(', ');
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
    const size = sizes.get(name) ?? 0;
    for (const id of partition.replicas) add(bytes, id, size - (onDisk?.get(id)?.get(name) ?? 0));
  }
  return bytes;
}

function refusalText(over: readonly DiskUse[]): string {
  const lines = over.map(({ id, now, peak, batch, end, disk, limit }) => {
    const excess =
      disk === null
        ? `pass its capacity of ${bytesText(limit)} by ${bytesText(peak - limit)}`
        : `grow by ${bytesText(peak - now)}, but with ${bytesText(disk.usableBytes)} of ${bytesText(disk.totalBytes)} free, its disk can spare only ${bytesText(Math.max(0, limit - now))}`;
    return `broker ${id} would ${excess} (${bytesText(now)} now, ${bytesText(peak)} in batch ${batch}, ${bytesText(end)} at the end)`;
  });
  const advice = over.every(({ end, limit }) => end <= limit)
    ? 'The end would fit: try a lower --max-moves-per-broker, or move some topics first with --include'
    : 'Add brokers or disk space, or try --size-tolerance or another --zone-policy';
  const reported = over.filter(({ disk }) => disk !== null).map(({ id }) => `${id}=SIZE`);
  const override =
    reported.length === 0
      ? ''
      : `. A plan keeps a reserve of ${RESERVE * 100} % of a disk, counts no cordoned directory, and counts directories with the same free space once. To set the limit yourself, give --capacity ${reported.join()}`;
  return `${lines.join(', ')}. ${advice}${override}`;
}
