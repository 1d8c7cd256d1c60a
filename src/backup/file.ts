import { createHash } from 'node:crypto';
import * as z from 'zod';
import { EvenkeelError, newerFormat } from '../errors.ts';
import { decodeSnapshot, type ClusterState } from '../state/index.ts';

/** Increases when the file changes its form (docs/reference/formats.md). The snapshot in it has a number of its own. */
const FORMAT = 1;
const MAGIC = 'evenkeel-backup';
const DIGEST_BYTES = 32;
const NEWLINE = 0x0a;

const headerSchema = z.object({
  clusterId: z.string(),
  /** The member whose state it is. */
  member: z.string(),
  /** The release that wrote the file. */
  release: z.string(),
  /** Ms since 1970. */
  createdAtMs: z.int(),
  term: z.int(),
  /** The peer addresses of the group, by member. */
  members: z.record(z.string(), z.string()),
});

export type BackupHeader = Readonly<z.infer<typeof headerSchema>>;

/** A backup whose digest is right. */
export interface Backup {
  readonly header: BackupHeader;
  readonly state: ClusterState;
}

/**
 * Returns a backup file in parts: a line with the format, a line of JSON, a snapshot of the state, and the SHA-256 of all
 * that. A part may be empty.
 */
export function* backupParts(
  header: BackupHeader,
  snapshot: Iterator<Uint8Array>,
): Generator<Uint8Array, void> {
  const hash = createHash('sha256');
  const head = Buffer.from(`${MAGIC} ${FORMAT}\n${JSON.stringify(header)}\n`);
  hash.update(head);
  yield head;
  for (let part = snapshot.next(); part.done !== true; part = snapshot.next()) {
    hash.update(part.value);
    yield part.value;
  }
  yield hash.digest();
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
  const first = new RegExp(`^${MAGIC} (\\d{1,9})\n`).exec(file.toString('latin1', 0, 64));
  if (first === null) throw notABackup(file, source);
  if (Number(first[1]) > FORMAT) throw newerFormat(source, Number(first[1]), FORMAT);
  const body = file.subarray(0, -DIGEST_BYTES);
  if (!createHash('sha256').update(body).digest().equals(file.subarray(-DIGEST_BYTES))) throw damaged(source);
  const snapshotAt = body.indexOf(NEWLINE, first[0].length) + 1;
  return {
    header: parseHeader(body.toString('utf8', first[0].length, snapshotAt), source),
    state: decodeSnapshot(body.subarray(snapshotAt)),
  };
}

function parseHeader(line: string, source: string): BackupHeader {
  try {
    return headerSchema.parse(JSON.parse(line));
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
