import type { Random } from '../../platform/random.ts';
import type { Disk } from '../../platform/disk/disk.ts';
import { EvenkeelError, newerFormat } from '../../errors.ts';
import { isOldBrokerIdentity } from '../../upgrade/3a7cf9e/broker-directory.ts';

/** Increases when anything in the directory changes its form (docs/reference/formats.md). */
const FORMAT_VERSION = 2;
const STORE_ID_WORDS = 4;

export interface IdentityRecord {
  readonly formatVersion: number;
  readonly clusterId: string;
  readonly broker: string;
  /** Random; made with the directory. */
  readonly storeId: string;
  /** How many registrations this store has been used for. */
  readonly starts: number;
  /** Of the cluster whose rows the records follow. Absent before the first registration. */
  readonly lineage?: number;
  /** Never stored: 3a7cf9e wrote the directory, and it is not migrated yet. */
  readonly isOld?: true;
}

interface Owner {
  readonly random: Random;
  readonly clusterId: string;
  readonly id: string;
}

/**
 * `broker.json`: which broker owns the data directory, and the store id and count that the broker registers with. The
 * count increases before each registration, so an older copy of the directory shows a count that was used already.
 */
export class StoreIdentity {
  /** Called when the store takes a new id. */
  onRenewal: () => void = () => {};
  readonly #disk: Disk;
  readonly #file: string;
  readonly #random: Random;
  #identity: IdentityRecord;
  #last: Promise<unknown> = Promise.resolve();

  private constructor(disk: Disk, file: string, random: Random, identity: IdentityRecord) {
    this.#disk = disk;
    this.#file = file;
    this.#random = random;
    this.#identity = identity;
  }

  /** @throws `wrong_directory` (it belongs to another broker or cluster), `newer_format` or `corrupt`. */
  static async open(disk: Disk, file: string, owner: Owner): Promise<StoreIdentity> {
    const found = await disk.readFile(file);
    if (found !== null) return new StoreIdentity(disk, file, owner.random, read(file, found, owner));
    const { clusterId, id, random } = owner;
    const made = {
      formatVersion: FORMAT_VERSION,
      clusterId,
      broker: id,
      storeId: newStoreId(random),
      starts: 0,
    };
    const identity = new StoreIdentity(disk, file, random, made);
    await identity.#replace(() => made);
    return identity;
  }

  get storeId(): string {
    return this.#identity.storeId;
  }

  get lineage(): number | null {
    return this.#identity.lineage ?? null;
  }

  get isOld(): boolean {
    return this.#identity.isOld === true;
  }

  /** Gives the directory today's number, so that earlier releases refuse it. */
  async raiseFormat(): Promise<void> {
    await this.#replace(({ isOld: _isOld, ...was }) => ({ ...was, formatVersion: FORMAT_VERSION }));
  }

  /** Implements `StoreCount.join`. */
  async join(lineage: number): Promise<void> {
    await this.#replace((was) => ({ ...was, lineage }));
  }

  /** Implements `StoreCount.count`. */
  async count(registered: number): Promise<{ readonly storeId: string; readonly starts: number }> {
    if (this.#identity.starts < registered) await this.renew();
    const { storeId, starts } = await this.#replace((was) => ({ ...was, starts: was.starts + 1 }));
    return { storeId, starts };
  }

  /** Reverts the last count after a refused registration, which changed nothing: the next one uses the same number. */
  async takeBack(): Promise<void> {
    await this.#replace((was) => ({ ...was, starts: was.starts - 1 }));
  }

  /** Takes a new store id: copies registered under the old one no longer count as in sync. */
  async renew(): Promise<void> {
    this.onRenewal();
    await this.#replace((was) => ({ ...was, storeId: newStoreId(this.#random), starts: 0 }));
  }

  #replace(change: (was: IdentityRecord) => IdentityRecord): Promise<IdentityRecord> {
    const done = this.#last.then(() => this.#write(change(this.#identity)));
    this.#last = done.catch(() => {});
    return done;
  }

  async #write(next: IdentityRecord): Promise<IdentityRecord> {
    await this.#disk.replaceFile(this.#file, Buffer.from(JSON.stringify(next)));
    this.#identity = next;
    return next;
  }
}

function newStoreId(random: Random): string {
  const words = Array.from({ length: STORE_ID_WORDS }, () =>
    random.nextUint32().toString(16).padStart(8, '0'),
  );
  return words.join('');
}

/** @throws `corrupt` or `newer_format`. */
export function parseIdentity(file: string, data: Uint8Array): IdentityRecord {
  let identity: Partial<IdentityRecord>;
  try {
    identity = { ...(JSON.parse(Buffer.from(data).toString('utf8')) as Partial<IdentityRecord>) };
  } catch {
    throw new EvenkeelError(
      'corrupt',
      `${file} cannot be read as JSON: restore it, or start the broker with an empty data directory`,
    );
  }
  const isOld = isOldBrokerIdentity(identity);
  const { formatVersion, clusterId, broker, storeId, lineage } = identity;
  const starts = isOld ? 0 : identity.starts;
  if (isCount(formatVersion) && formatVersion > FORMAT_VERSION)
    throw newerFormat(file, formatVersion, FORMAT_VERSION);
  if (!isCount(formatVersion) || typeof storeId !== 'string' || !isCount(starts)) {
    throw new EvenkeelError(
      'corrupt',
      `${file} lacks its format, store id or count of starts: restore it, or start the broker with an empty data directory`,
    );
  }
  return {
    formatVersion,
    clusterId: String(clusterId),
    broker: String(broker),
    storeId,
    starts,
    ...(isCount(lineage) && { lineage }),
    ...(isOld && { isOld }),
  };
}

function read(file: string, data: Uint8Array, expected: Owner): IdentityRecord {
  const identity = parseIdentity(file, data);
  const { clusterId, broker } = identity;
  if (clusterId === expected.clusterId && broker === expected.id) return identity;
  throw new EvenkeelError(
    'wrong_directory',
    `${file} belongs to broker ${broker} of cluster ${clusterId}: give broker ${expected.id} a directory of its own`,
  );
}

function isCount(value: unknown): value is number {
  return typeof value === 'number' && Number.isSafeInteger(value) && value >= 0;
}
