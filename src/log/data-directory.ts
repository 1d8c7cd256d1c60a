import { join } from 'node:path';
import { crc32 } from 'node:zlib';
import * as z from 'zod';
import type { Random } from '../platform/random.ts';
import type { Disk, KeyValueStore } from '../platform/disk/disk.ts';
import { EvenkeelError, newerFormat } from '../errors.ts';
import type { SyncTimes } from '../platform/disk/sync-times.ts';
import type { Logger } from '../platform/logging/logger.ts';
import { damageError } from './damage.ts';
import { BOOT_KEY, END_KEY, ENTRIES_END, HARD_STATE_KEY, entryKey } from './keys.ts';
import { LogStorage } from './log-storage.ts';
import { LossWatch } from './loss-watch.ts';
import { Mark } from './mark.ts';
import { decodeBootCount, encodeBootCount } from './records.ts';

/**
 * The newest format of the directory. It rises whenever anything in the directory changes its form
 * (docs/internals/formats.md).
 */
const FORMAT_VERSION = 2;
const VOID = 'void';

const identitySchema = z.strictObject({
  clusterId: z.string(),
  memberId: z.string(),
  /**
   * A random id that is created with the directory. A member is identified by its member id and this id
   * together.
   */
  directoryId: z.string(),
});
const identityFileSchema = z.strictObject({
  formatVersion: z.int().min(1),
  identity: identitySchema,
  /** CRC-32 of the identity's JSON. */
  crc32: z.number(),
});

export type Identity = Readonly<z.infer<typeof identitySchema>>;

type IdentityFile = z.infer<typeof identityFileSchema>;

/** A locked directory whose log has not been read yet. */
export interface UpgradeParts {
  readonly disk: Disk;
  readonly directory: string;
  readonly store: KeyValueStore;
  readonly mark: Mark;
  readonly formatVersion: number;
  /** Writes the current format number, so that earlier releases refuse the directory. */
  raiseFormat(): Promise<void>;
}

export interface DataDirectoryOptions {
  readonly disk: Disk;
  readonly random: Random;
  readonly directory: string;
  readonly clusterId: string;
  readonly memberId: string;
  /** Measures the writes of the store. */
  readonly syncs?: SyncTimes;
  /** Migrates the directory if an earlier release wrote it, and returns whether it did. */
  readonly upgrade?: (parts: UpgradeParts) => Promise<boolean>;
}

/** A member's data directory, open and locked. Closing `storage` also closes and unlocks the directory. */
export interface DataDirectory {
  readonly identity: Identity;
  /** The number of starts on this directory, including this one. */
  readonly bootCount: number;
  /** Whether the directory had a term, a log or a snapshot when it was opened. */
  readonly hasState: boolean;
  /** Whether this start has migrated the directory from an earlier format. */
  readonly wasMigrated: boolean;
  readonly storage: LogStorage;
  /** Watches for the loss of the directory's files. It is absent if the disk cannot track files. */
  readonly loss: LossWatch | undefined;
  /**
   * Reads the files of the open store.
   * @throws EvenkeelError `corrupt`, with the name of a damaged file
   */
  check(): Promise<void>;
  /** Marks the directory as void, so that every later start fails with `old_directory` and this text. */
  makeVoid(reason: string): Promise<void>;
}

/**
 * Opens and locks a data directory, and creates it on the first boot. Its layout:
 *
 *   lock/           locked by the running process
 *   identity.json   cluster, member and directory id, written last on the first boot
 *   mark            how far the store had got, kept outside it to notice lost data
 *   store/          LevelDB: log, term and vote, snapshot, boot count
 *   void            only if the directory must not be used any more: the reason
 *
 * @throws EvenkeelError `directory_in_use`; `wrong_directory` if it belongs to another cluster or member;
 *   `newer_format`; `old_directory` if it was made void; `corrupt`; `disk_failed`
 */
export async function openDataDirectory(options: DataDirectoryOptions): Promise<DataDirectory> {
  const { disk, directory } = options;
  await disk.makeDirectory(directory);
  const unlock = await disk.lock(join(directory, 'lock'));
  try {
    const reason = await disk.readFile(join(directory, VOID));
    if (reason !== null) throw new EvenkeelError('old_directory', Buffer.from(reason).toString('utf8'));
    const found = await readIdentity(options);
    const first = found === null;
    const store = await openStore(options, first);
    try {
      return await openParts(options, found, store, unlock);
    } catch (error) {
      await store.close();
      throw error;
    }
  } catch (error) {
    await unlock();
    throw error;
  }
}

/**
 * Opens the store. A `corrupt` error from the disk gets advice on what the operator should do about the
 * member.
 */
async function openStore(options: DataDirectoryOptions, first: boolean): Promise<KeyValueStore> {
  const { disk, directory, syncs } = options;
  try {
    const store = await disk.openStore(join(directory, 'store'), { createIfMissing: first });
    return syncs?.measured(store) ?? store;
  } catch (error) {
    throw withAdvice(error, directory);
  }
}

function withAdvice(error: unknown, directory: string): unknown {
  const isDamage = error instanceof EvenkeelError && error.code === 'corrupt';
  return isDamage ? damageError(directory, error.message) : error;
}

async function checkStore(disk: Disk, directory: string): Promise<void> {
  try {
    await disk.checkStore(join(directory, 'store'));
  } catch (error) {
    throw withAdvice(error, directory);
  }
}

async function openParts(
  options: DataDirectoryOptions,
  found: IdentityFile | null,
  store: KeyValueStore,
  unlock: () => Promise<void>,
): Promise<DataDirectory> {
  const { disk, directory } = options;
  const hasState =
    (await hasRow(store, entryKey(0), ENTRIES_END)) || (await hasRow(store, HARD_STATE_KEY, END_KEY));
  if (found === null && hasState)
    throw damageError(directory, 'identity.json is missing, but the store has a log');
  const mark = await Mark.open(disk, join(directory, 'mark'), found === null);
  if (mark === null) throw damageError(directory, 'the file `mark` is missing or its checksum is wrong');
  try {
    const wasMigrated = found !== null && (await upgrade(options, found, store, mark));
    const bootCount = await countBoot(store, mark, directory);
    const identity = found?.identity ?? (await writeIdentity(options, newIdentity(options)));
    const tracker = await disk.trackFiles?.({
      store: join(directory, 'store'),
      open: [join(directory, 'mark')],
      present: [join(directory, 'identity.json')],
    });
    const loss = tracker && new LossWatch(tracker);
    const storage = new LogStorage({ store, mark, loss, directory, onClosed: unlock });
    const check = (): Promise<void> => checkStore(disk, directory);
    const makeVoid = (reason: string): Promise<void> =>
      disk.replaceFile(join(directory, VOID), Buffer.from(reason));
    return { identity, bootCount, hasState, wasMigrated, storage, loss, check, makeVoid };
  } catch (error) {
    await mark.close();
    throw error;
  }
}

async function upgrade(
  options: DataDirectoryOptions,
  { formatVersion, identity }: IdentityFile,
  store: KeyValueStore,
  mark: Mark,
): Promise<boolean> {
  const { disk, directory } = options;
  const raiseFormat = async (): Promise<void> => void (await writeIdentity(options, identity));
  return (await options.upgrade?.({ disk, directory, store, mark, formatVersion, raiseFormat })) ?? false;
}

/** Whether the store has a row in `[gte, lt)`. */
async function hasRow(store: KeyValueStore, gte: Uint8Array, lt: Uint8Array): Promise<boolean> {
  return (await store.range({ gte, lt, limit: 1 })).length > 0;
}

async function countBoot(store: KeyValueStore, mark: Mark, directory: string): Promise<number> {
  const value = await store.get(BOOT_KEY);
  const before = value === null ? 0 : decodeBootCount(value);
  if (before === null) throw damageError(directory, 'the checksum of the boot count is wrong');
  if (before < mark.value.boot) {
    throw damageError(directory, `its boot count is ${before}, but it had reached ${mark.value.boot}`);
  }
  const boot = before + 1;
  await store.write([{ type: 'put', key: BOOT_KEY, value: encodeBootCount(boot) }]);
  await mark.set({ ...mark.value, boot });
  return boot;
}

/** Returns null if the directory has no identity: it is new, or not a member's. */
export async function loadIdentity(disk: Disk, directory: string): Promise<IdentityFile | null> {
  const bytes = await disk.readFile(join(directory, 'identity.json'));
  return bytes === null ? null : parseIdentity(bytes, directory);
}

async function readIdentity(options: DataDirectoryOptions): Promise<IdentityFile | null> {
  const { disk, directory, clusterId, memberId } = options;
  const file = await loadIdentity(disk, directory);
  if (file === null) return null;
  const { identity } = file;
  if (identity.clusterId !== clusterId) {
    throw wrongDirectory(directory, `cluster ${identity.clusterId}, not to ${clusterId}`);
  }
  if (identity.memberId !== memberId) {
    throw wrongDirectory(directory, `member ${identity.memberId}, not to ${memberId}`);
  }
  return file;
}

function parseIdentity(bytes: Uint8Array, directory: string): IdentityFile {
  let json: unknown;
  try {
    json = JSON.parse(new TextDecoder('utf-8', { fatal: true }).decode(bytes));
  } catch {
    throw damageError(directory, 'identity.json is not valid JSON');
  }
  const version = z.looseObject({ formatVersion: z.number().int() }).safeParse(json);
  if (version.success && version.data.formatVersion > FORMAT_VERSION)
    throw newerFormat(`the data directory ${directory}`, version.data.formatVersion, FORMAT_VERSION);
  const file = identityFileSchema.safeParse(json);
  if (!file.success || file.data.crc32 !== identityCrc(file.data.identity)) {
    throw damageError(directory, 'the checksum of identity.json is wrong');
  }
  return file.data;
}

function newIdentity({ clusterId, memberId, random }: DataDirectoryOptions): Identity {
  const words = Array.from({ length: 4 }, () => random.nextUint32().toString(16).padStart(8, '0'));
  return { clusterId, memberId, directoryId: words.join('') };
}

async function writeIdentity(
  { disk, directory }: DataDirectoryOptions,
  identity: Identity,
): Promise<Identity> {
  const file = { formatVersion: FORMAT_VERSION, identity, crc32: identityCrc(identity) };
  const text = `${JSON.stringify(file, null, 2)}\n`;
  await disk.replaceFile(join(directory, 'identity.json'), new TextEncoder().encode(text));
  return identity;
}

function identityCrc(identity: Identity): number {
  return crc32(JSON.stringify([identity.clusterId, identity.memberId, identity.directoryId]));
}

function wrongDirectory(directory: string, belongsTo: string): EvenkeelError {
  return new EvenkeelError(
    'wrong_directory',
    `the data directory ${directory} belongs to ${belongsTo}: check --data-dir, --cluster-id and --node-id`,
  );
}

/**
 * Marks the directory as void if the group has excluded it as an older copy. Each start raises its boot
 * count, so after a few restarts it could otherwise pass for the newest.
 */
export async function voidIfOld(
  directory: DataDirectory,
  exclusion: EvenkeelError,
  logger: Logger,
): Promise<void> {
  try {
    if (exclusion.code === 'old_directory') await directory.makeVoid(exclusion.message);
  } catch (error) {
    logger.error(
      { error: String(error) },
      'could not mark the data directory as void: do not start it again',
    );
  }
}
