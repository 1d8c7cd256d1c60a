import {
  closeSync,
  fstatSync,
  mkdirSync,
  openSync,
  readSync,
  realpathSync,
  renameSync,
  rmSync,
  writeFileSync,
  type Stats,
} from 'node:fs';
import { dirname } from 'node:path';
import { EvenkeelError } from '../../errors.ts';
import { decodeText } from '../encoding/decode-text.ts';
import { checkSize } from '../encoding/text-file.ts';

/** The largest file that is read. A bundle of all public CAs takes far less. */
const MAX_BYTES = 8 * 1024 * 1024;
const CHUNK_BYTES = 64 * 1024;

/**
 * Reads a text file that an option names.
 * @throws EvenkeelError `invalid_argument`
 */
export function readPublicFile(path: string): string {
  return read(path).text;
}

/**
 * Reads a file with a secret. Only its owner may have access to it. If root owns it for another user, its group may
 * read it too: Kubernetes mounts secrets that way.
 * @throws EvenkeelError `invalid_argument`
 */
export function readPrivateFile(path: string): string {
  const file = read(path);
  return checkSecretMode(path, file, file.stats.uid === 0 && process.getuid?.() !== 0 ? 0o037 : 0o077);
}

/**
 * Reads a token. Its group may read it too: Kubernetes gives a projected token mode 0640.
 * @throws EvenkeelError `invalid_argument`
 */
export function readTokenFile(path: string): string {
  return checkSecretMode(path, read(path), 0o037).trim();
}

function checkSecretMode(
  path: string,
  { text, stats }: { text: string; stats: Stats },
  forbidden: number,
): string {
  if (process.platform === 'win32' || !stats.isFile() || (stats.mode & forbidden) === 0) return text;
  const mode = (stats.mode & 0o777).toString(8);
  // Kubernetes mounts a secret read-only, and keeps its files in a folder such as `..2027_01_04_12_00_00`.
  const advice = /\/\.\.\d{4}_/.test(realpathSync(path))
    ? 'give its volume `defaultMode: 0440`, and the pod an `fsGroup`'
    : `run \`chmod 600 ${path}\``;
  const message = `other users have access to ${path} (mode ${mode}): ${advice}`;
  throw new EvenkeelError('invalid_argument', message);
}

/**
 * Writes a file with mode 0600, in directories with mode 0700. A reader sees the old text or the new one.
 * @throws EvenkeelError `invalid_argument`
 */
export function writePrivateFile(path: string, text: string): void {
  const beside = `${path}.tmp`;
  try {
    mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
    rmSync(beside, { force: true });
    writeFileSync(beside, text, { mode: 0o600, flag: 'wx', flush: true });
    renameSync(beside, path);
  } catch (error) {
    throw new EvenkeelError(
      'invalid_argument',
      `cannot write ${path}: ${(error as NodeJS.ErrnoException).code}`,
    );
  }
}

function read(path: string): { text: string; stats: Stats } {
  let file: number | undefined;
  try {
    file = openSync(path, 'r');
    return { stats: fstatSync(file), text: decodeText(readAll(file, path), path) };
  } catch (error) {
    if (error instanceof EvenkeelError) throw error;
    const { code } = error as NodeJS.ErrnoException;
    const why = code === 'ENOENT' ? 'it does not exist' : code;
    throw new EvenkeelError('invalid_argument', `cannot read ${path}: ${why}`);
  } finally {
    if (file !== undefined) closeSync(file);
  }
}

/** Reads a file to its end in chunks, because it may be a pipe, whose size is not known. */
function readAll(file: number, path: string): Buffer {
  const chunk = Buffer.alloc(CHUNK_BYTES);
  const chunks: Buffer[] = [];
  let bytes = 0;
  for (let length = readSync(file, chunk); length > 0; length = readSync(file, chunk)) {
    bytes += length;
    checkSize(path, bytes, MAX_BYTES);
    chunks.push(Buffer.from(chunk.subarray(0, length)));
  }
  return Buffer.concat(chunks);
}
