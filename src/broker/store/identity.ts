import {
  checkOwner,
  newIdentity,
  SerialQueue,
  type Identity,
  type StoreOwner,
} from '../../client/kit/index.ts';
import type { Disk } from '../../platform/disk/disk.ts';
import { EvenkeelError, newerFormat } from '../../errors.ts';
import { isOldBrokerIdentity } from '../../upgrade/3a7cf9e/broker-directory.ts';

/**
 * The newest format of the directory. It rises whenever anything in the directory changes its form
 * (docs/internals/formats.md).
 */
const FORMAT_VERSION = 3;
/** A directory has this format until a log in it is trimmed, so that its broker can go back to an earlier release. */
const UNTRIMMED_FORMAT = 2;

export interface IdentityRecord extends Identity {
  readonly formatVersion: number;
  /** Set if release 0.0.0 wrote the directory, and it is not migrated yet. The field is never stored. */
  readonly isOld?: true;
}

/** `broker.json`: the format of the data directory, and the identity of its store. */
export class IdentityFile {
  /** Whether the file was in the format of release 0.0.0 when it was opened. */
  readonly isOld: boolean;
  readonly #disk: Disk;
  readonly #file: string;
  readonly #writes = new SerialQueue();
  #formatVersion: number;
  #current: Identity;

  private constructor(disk: Disk, file: string, { formatVersion, isOld, ...identity }: IdentityRecord) {
    this.#disk = disk;
    this.#file = file;
    this.#current = identity;
    this.isOld = isOld === true;
    this.#formatVersion = this.isOld ? UNTRIMMED_FORMAT : formatVersion;
  }

  /**
   * Reads the file, or writes it for a new directory.
   *
   * @throws `wrong_directory` (it belongs to another broker or cluster), `newer_format` or `corrupt`.
   */
  static async open(disk: Disk, file: string, owner: StoreOwner): Promise<IdentityFile> {
    const found = await disk.readFile(file);
    if (found === null) {
      const made = new IdentityFile(disk, file, { formatVersion: UNTRIMMED_FORMAT, ...newIdentity(owner) });
      await made.save(made.current);
      return made;
    }
    const identity = parseIdentity(file, found);
    checkOwner(file, identity, owner);
    return new IdentityFile(disk, file, identity);
  }

  get current(): Identity {
    return this.#current;
  }

  /**
   * Writes the file. A directory of 0.0.0 gets format 2, while one of 0.1.0 keeps its format, so that the
   * broker can be downgraded.
   */
  save(identity: Identity): Promise<void> {
    return this.#writes.run(() => this.#write(this.#formatVersion, identity));
  }

  allowTrims(): Promise<void> {
    return this.#writes.run(async () => {
      if (this.#formatVersion < FORMAT_VERSION) await this.#write(FORMAT_VERSION, this.#current);
    });
  }

  async #write(formatVersion: number, identity: Identity): Promise<void> {
    await this.#disk.replaceFile(this.#file, Buffer.from(JSON.stringify({ formatVersion, ...identity })));
    this.#formatVersion = formatVersion;
    this.#current = identity;
  }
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
  const { formatVersion, clusterId, broker, storeId, lineage, stoppedAt } = identity;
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
    ...(isCount(stoppedAt) && { stoppedAt }),
    ...(isOld && { isOld }),
  };
}

function isCount(value: unknown): value is number {
  return typeof value === 'number' && Number.isSafeInteger(value) && value >= 0;
}
