// A backup file has a first line, a line of JSON, a snapshot, and the SHA-256 of all that (docs/internals/formats.md).
import { createHash } from 'node:crypto';
import { inflateRawSync } from 'node:zlib';
import * as z from 'zod';
import { EvenkeelError, newerFormat } from '../errors.ts';
import { decodeSnapshot, encodeRows, type Captured, type ClusterState } from '../state/index.ts';

/** The version in a backup's first line. */
const FRAME = 1;
/**
 * The highest value of the field `format` of the JSON. Format 2 is only read: it has the state in the JSON,
 * and after that a partial snapshot that must not be restored.
 */
const NEWEST_FORMAT = 2;
const MAGIC = 'evenkeel-backup';
const DIGEST_BYTES = 32;
const NEWLINE = 0x0a;

const headerSchema = z.object({
  clusterId: z.string(),
  /** The member whose state was backed up. */
  member: z.string(),
  /** The release that wrote the file. */
  release: z.string(),
  /** When the backup was made, in ms since 1970. */
  createdAtMs: z.int(),
  term: z.int(),
  /** The peer addresses of the group, by member. */
  members: z.record(z.string(), z.string()),
});

const formatSchema = z.object({ format: z.int().default(1) });
/** In format 2, the parts of the snapshot, each deflated and in base64. */
const wholeSchema = z.object({ snapshot: z.array(z.string()) });

export type BackupHeader = Readonly<z.infer<typeof headerSchema>>;

/** A decoded backup whose digest has been checked. */
export interface Backup {
  readonly header: BackupHeader;
  readonly state: ClusterState;
}

/** Returns a backup file in parts, each of a few milliseconds of work. A part may be empty. */
export function* backupParts(header: BackupHeader, rows: Captured): Generator<Uint8Array, void> {
  const hash = createHash('sha256');
  for (const part of contentParts(header, rows)) {
    hash.update(part);
    yield part;
  }
  yield hash.digest();
}

function* contentParts(header: BackupHeader, rows: Captured): Generator<Uint8Array, void> {
  yield Buffer.from(`${MAGIC} ${FRAME}\n${JSON.stringify(header)}\n`);
  yield* encodeRows(rows);
}

/** Passes the parts of a backup on, and throws `corrupt` at their end unless they match their digest. */
export async function* checkedParts(parts: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array, void> {
  const hash = createHash('sha256');
  let tail = Buffer.alloc(0);
  for await (const part of parts) {
    const bytes = Buffer.concat([tail, part]);
    hash.update(bytes.subarray(0, -DIGEST_BYTES));
    tail = bytes.subarray(-DIGEST_BYTES);
    yield part;
  }
  if (!hash.digest().equals(tail)) throw damaged('the backup that arrived');
}

/**
 * Checks a backup file, and decodes all of it.
 *
 * @param source names the file in errors
 * @throws EvenkeelError `invalid_argument` if it is not a backup, `newer_format`, or `corrupt` if it was cut or changed
 */
export function decodeBackup(file: Buffer, source: string): Backup {
  const { header, json, snapshot } = openFrame(file, source);
  const { format } = unlessDamaged(source, () => formatSchema.parse(json));
  if (format > NEWEST_FORMAT) throw newerFormat(source, format, NEWEST_FORMAT);
  if (format === 1) return { header, state: decodeSnapshot(snapshot) };
  const parts = unlessDamaged(source, () =>
    wholeSchema.parse(json).snapshot.map((part) => inflateRawSync(Buffer.from(part, 'base64'))),
  );
  return { header, state: decodeSnapshot(Buffer.concat(parts)) };
}

function openFrame(file: Buffer, source: string): { header: BackupHeader; json: unknown; snapshot: Buffer } {
  const first = new RegExp(`^${MAGIC} (\\d{1,9})\n`).exec(file.toString('latin1', 0, 64));
  if (first === null) throw notABackup(file, source);
  if (Number(first[1]) > FRAME) throw newerFormat(source, Number(first[1]), FRAME);
  const body = file.subarray(0, -DIGEST_BYTES);
  if (!createHash('sha256').update(body).digest().equals(file.subarray(-DIGEST_BYTES))) throw damaged(source);
  const snapshotAt = body.indexOf(NEWLINE, first[0].length) + 1;
  return unlessDamaged(source, () => {
    const json: unknown = JSON.parse(body.toString('utf8', first[0].length, snapshotAt));
    return { header: headerSchema.parse(json), json, snapshot: body.subarray(snapshotAt) };
  });
}

function unlessDamaged<T>(source: string, read: () => T): T {
  try {
    return read();
  } catch {
    throw damaged(source);
  }
}

function notABackup(file: Buffer, source: string): EvenkeelError {
  const start = file.toString('latin1', 0, 64);
  if (start === '') return new EvenkeelError('corrupt', `${source} is empty: use another backup`);
  if (start.startsWith(MAGIC) || MAGIC.startsWith(start)) return damaged(source);
  const advice = start.startsWith('\u001f\u008b')
    ? 'it is compressed, so run gunzip first'
    : '`evenkeel backup` writes one, and `evenkeel import` takes the file of an export';
  return new EvenkeelError('invalid_argument', `${source} is not a backup: ${advice}`);
}

function damaged(source: string): EvenkeelError {
  return new EvenkeelError(
    'corrupt',
    `${source} does not match its digest, so it was cut short or changed: use another backup`,
  );
}
