// A backup file has a first line, a line of JSON, a snapshot, and the SHA-256 of all that (docs/internals/formats.md).
//
// The CLIs of 0.3.0 and 0.4.0 decode that snapshot before they store the file, and refuse any field that they do not know.
// They do ignore unknown keys of the JSON. So the snapshot stays in the form of 0.3.0, and the whole state goes into the JSON.
import { createHash } from 'node:crypto';
import { constants, deflateRawSync, inflateRawSync } from 'node:zlib';
import * as z from 'zod';
import { EvenkeelError, newerFormat } from '../errors.ts';
import {
  atBaseline,
  decodeSnapshot,
  encodeRows,
  isAboveBaseline,
  type Captured,
  type ClusterState,
} from '../state/index.ts';

/**
 * The version in a backup's first line. Every client that stores a backup must know it, so raising it would
 * break old backup jobs.
 */
const FRAME = 1;
/** The version in the field `format` of the JSON. Only a reader that needs the whole state must know it. */
const FORMAT = 2;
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
/** The parts of the whole state's snapshot, each deflated and in base64. */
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
  yield Buffer.from(`${MAGIC} ${FRAME}\n`);
  if (!isAboveBaseline(rows)) {
    yield Buffer.from(`${JSON.stringify(header)}\n`);
    return yield* encodeRows(rows);
  }
  const closing = ']}';
  yield Buffer.from(JSON.stringify({ ...header, format: FORMAT, snapshot: [] }).slice(0, -closing.length));
  let comma = '';
  for (const part of encodeRows(rows)) {
    const deflated = deflateRawSync(part, { level: constants.Z_BEST_SPEED });
    yield Buffer.from(`${comma}"${deflated.toString('base64')}"`);
    comma = ',';
  }
  yield Buffer.from(`${closing}\n`);
  yield* encodeRows(atBaseline(rows));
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
  if (format > FORMAT) throw newerFormat(source, format, FORMAT);
  if (format < FORMAT) return { header, state: decodeSnapshot(snapshot) };
  const parts = unlessDamaged(source, () =>
    wholeSchema.parse(json).snapshot.map((part) => inflateRawSync(Buffer.from(part, 'base64'))),
  );
  return { header, state: decodeSnapshot(Buffer.concat(parts)) };
}

/**
 * Like `decodeBackup`, but for a backup from a newer release it returns the part that all releases can read.
 * That part must never be restored.
 */
export function decodeKnownPart(file: Buffer, source: string): Backup {
  try {
    return decodeBackup(file, source);
  } catch (error) {
    if (!(error instanceof EvenkeelError) || error.code !== 'newer_format') throw error;
    const { header, snapshot } = openFrame(file, source);
    return { header, state: decodeSnapshot(snapshot) };
  }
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
