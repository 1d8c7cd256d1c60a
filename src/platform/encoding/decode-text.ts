import { isUtf8 } from 'node:buffer';
import { EvenkeelError } from '../../errors.ts';

/**
 * Turns the bytes of a user's file into text. It is UTF-8, unless a byte order mark says that it is UTF-16.
 * @param name what error messages call the file
 * @throws EvenkeelError `invalid_argument`
 */
export function decodeText(bytes: Uint8Array, name: string): string {
  const decoder = new TextDecoder(markedEncoding(bytes) ?? 'utf-8', { fatal: true });
  try {
    const text = decoder.decode(bytes);
    if (!text.includes('\0')) return text;
  } catch {
    // The decoder's error names neither the cause nor the line.
  }
  throw new EvenkeelError('invalid_argument', `${name} ${whyNotText(Buffer.from(bytes))}`);
}

/** Returns the encoding that a byte order mark names, or `null` if the bytes begin with none. */
export function markedEncoding([a, b, c]: Uint8Array): 'utf-8' | 'utf-16le' | 'utf-16be' | null {
  if (a === 0xff && b === 0xfe) return 'utf-16le';
  if (a === 0xfe && b === 0xff) return 'utf-16be';
  return a === 0xef && b === 0xbb && c === 0xbf ? 'utf-8' : null;
}

function whyNotText(bytes: Buffer): string {
  const start = bytes.toString('latin1', 0, 16);
  if (start.startsWith('\x1f\x8b')) return 'is compressed: unpack it with gunzip';
  if (start.startsWith('PK\x03\x04')) return 'is a workbook or a ZIP archive: save it as CSV, or unpack it';
  if (start === 'evenkeel-backup ') return 'is a backup: `evenkeel restore` reads it';
  if (markedEncoding(bytes)?.startsWith('utf-16') === true)
    return 'begins as UTF-16, but is cut, damaged or in another encoding: save it as UTF-8';
  if (bytes.includes(0))
    return 'has zero bytes, so it is not text, or it is UTF-16 without a byte order mark: save it as UTF-8';
  return `is not UTF-8 (line ${firstBadLine(bytes)} has another encoding, perhaps Windows-1252): save it as UTF-8`;
}

function firstBadLine(bytes: Buffer): number {
  let from = 0;
  for (let line = 1; ; line += 1) {
    const end = bytes.indexOf(0x0a, from);
    if (end < 0 || !isUtf8(bytes.subarray(from, end))) return line;
    from = end + 1;
  }
}
