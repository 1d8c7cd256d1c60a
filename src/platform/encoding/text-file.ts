import { constants, isUtf8 } from 'node:buffer';
import { readFile, stat } from 'node:fs/promises';
import { createReadStream } from 'node:fs';
import { EvenkeelError } from '../../errors.ts';
import { bytesText } from '../text/byte-sizes.ts';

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

/**
 * Decodes UTF-8 or UTF-16, with or without a byte order mark. Other encodings cannot be told apart, so it refuses them.
 * @param name what error messages call the file
 * @throws EvenkeelError `invalid_argument`
 */
export function decodeText(bytes: Uint8Array, name: string): string {
  const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const text = tryDecode(buffer);
  if (text !== null && !text.includes('\0')) return text;
  if (buffer[0] === 0x1f && buffer[1] === 0x8b)
    throw new EvenkeelError('invalid_argument', `${name} is compressed: unpack it with gunzip`);
  if (buffer.toString('hex', 0, 4) === '504b0304')
    throw new EvenkeelError(
      'invalid_argument',
      `${name} is a workbook or a ZIP archive: save it as CSV, or unpack it`,
    );
  if (buffer.toString('latin1', 0, 64).startsWith('evenkeel-backup '))
    throw new EvenkeelError('invalid_argument', `${name} is a backup: \`evenkeel restore\` reads it`);
  const where = buffer.includes(0)
    ? ''
    : ` (line ${firstBadLine(buffer)} has another encoding, perhaps Windows-1252)`;
  throw new EvenkeelError(
    'invalid_argument',
    `${name} is not UTF-8 or UTF-16 text${where}: save it as UTF-8`,
  );
}

/** Decodes a file of credentials. A comment in a PEM file may have any encoding, so this refuses none. */
export function decodeLeniently(bytes: Uint8Array): string {
  const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  return tryDecode(buffer) ?? buffer.toString('utf8');
}

function tryDecode(bytes: Buffer): string | null {
  // UTF-16 without a byte order mark is recognised by a zero byte in its first character, which is ASCII in
  // all our formats.
  const start = bytes.toString('hex', 0, 3);
  const utf16 = /^(?:fffe|..00)/.test(start) ? 'utf-16le' : /^(?:feff|00)/.test(start) ? 'utf-16be' : null;
  if (utf16 === null) return isUtf8(bytes) ? bytes.toString('utf8', start === 'efbbbf' ? 3 : 0) : null;
  try {
    return new TextDecoder(utf16, { fatal: true }).decode(bytes);
  } catch {
    return null;
  }
}

function firstBadLine(bytes: Buffer): number {
  let from = 0;
  for (let line = 1; ; line += 1) {
    const end = bytes.indexOf(0x0a, from);
    if (end < 0 || !isUtf8(bytes.subarray(from, end))) return line;
    from = end + 1;
  }
}
