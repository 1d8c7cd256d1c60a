import { constants } from 'node:buffer';
import { readFile, stat } from 'node:fs/promises';
import { createReadStream } from 'node:fs';
import { EvenkeelError } from '../../errors.ts';
import { bytesText } from '../text/byte-sizes.ts';
import { decodeText } from './decode-text.ts';

/** 512 MiB: no string can be longer. */
const MAX_FILE_BYTES = constants.MAX_STRING_LENGTH;
/** Four zero bytes in a row show that a file is binary: no text has them, not even in UTF-16. */
const ZEROS = Buffer.alloc(4);

/** Returns the name of a file for messages. */
export function sourceOf(path: string): string {
  return path === '-' ? 'standard input' : path;
}

/**
 * Reads a text file that a user names; `-` is standard input.
 * @throws EvenkeelError `not_found`, `invalid_argument`, or `limit_exceeded` as soon as it has more than `maxBytes`
 */
export async function readTextFile(path: string, maxBytes: number = MAX_FILE_BYTES): Promise<string> {
  return decodeText(await readUserFile(path, maxBytes, { isText: true }), sourceOf(path));
}

/** Like `readTextFile`, for a file that may be binary. */
export function readBinaryFile(path: string, maxBytes: number): Promise<Buffer> {
  return readUserFile(path, maxBytes, { isText: false });
}

async function readUserFile(
  path: string,
  maxBytes: number,
  { isText }: { isText: boolean },
): Promise<Buffer> {
  try {
    return await readBytes(path, maxBytes, isText);
  } catch (error) {
    if (error instanceof EvenkeelError) throw error;
    const { code = String(error) } = error as NodeJS.ErrnoException;
    if (code === 'ENOENT') throw new EvenkeelError('not_found', `no such file: ${path}`);
    const why = code === 'EISDIR' ? 'it is a directory (EISDIR)' : code;
    throw new EvenkeelError('invalid_argument', `cannot read ${sourceOf(path)}: ${why}`);
  }
}

async function readBytes(path: string, maxBytes: number, isText: boolean): Promise<Buffer> {
  const stats = path === '-' ? null : await stat(path);
  if (stats?.isFile() === true) {
    checkSize(path, stats.size, maxBytes);
    return readFile(path);
  }
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of (stats === null
    ? process.stdin
    : createReadStream(path)) as AsyncIterable<Buffer>) {
    bytes += chunk.length;
    checkSize(path, bytes, maxBytes);
    chunks.push(chunk);
    if (isText && chunk.includes(ZEROS)) break;
  }
  return Buffer.concat(chunks);
}

/** @throws EvenkeelError `limit_exceeded` */
export function checkSize(path: string, bytes: number, maxBytes: number): void {
  if (bytes <= maxBytes) return;
  throw new EvenkeelError(
    'limit_exceeded',
    `${sourceOf(path)} is too large: at most ${bytesText(maxBytes)} are allowed`,
  );
}
