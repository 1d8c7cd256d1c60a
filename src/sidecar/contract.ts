// What the sidecar and its program say to each other. docs/guides/sidecar.md states it for the program's author.
import { unescape } from 'node:querystring';

/** The program listens only here, so that nobody else reaches its hooks. */
export const PROGRAM_HOST = '127.0.0.1';

/** The program states this number in its answer to `health`. Under the first contract, `close` could save. */
export const CONTRACT = 2;

/** The variable that tells a program the address of its sidecar. */
export const SIDECAR_VARIABLE = 'EVENKEEL_SIDECAR';

const HOOKS = 'evenkeel-hooks';
export const HOOK_PATHS = { open: `/${HOOKS}/open`, close: `/${HOOKS}/close`, health: `/${HOOKS}/health` };

export const HEADERS = {
  key: 'evenkeel-key',
  shard: 'evenkeel-shard',
  epoch: 'evenkeel-epoch',
  load: 'evenkeel-load',
} as const;

/** Some frameworks route by these headers in place of the path. */
export const PATH_HEADERS = ['x-original-url', 'x-rewrite-url'] as const;

/** No framework decodes a path this often. */
const MOST_DECODINGS = 4;

/**
 * Whether some framework could take the URL for that of a hook. Frameworks decode paths, resolve their dots and slashes, and
 * ignore their case, each in its own way. None of that makes a word that is not there, so the word is refused anywhere.
 */
export function mayNameHook(url: string): boolean {
  if (!/[^!-$&-~]/.test(url)) return url.toLowerCase().includes(HOOKS);
  let decoded = Buffer.from(url, 'latin1').toString();
  for (let times = 0; times < MOST_DECODINGS; times++) decoded = unescape(decoded);
  return decoded
    .normalize('NFKC')
    .toLowerCase()
    .replaceAll(/[^!-~]/g, '')
    .includes(HOOKS);
}

/** The answer of a hook. */
export interface Answer {
  readonly status: number;
  readonly text: string;
  /** The header `Server`. */
  readonly server?: string | undefined;
}

const MOST_ERROR_CHARACTERS = 1_000;

export interface Health {
  /** Tells the process from any other, also from an earlier one with the same process id. */
  readonly process: string;
  readonly pid: string;
  readonly contract: unknown;
  /** What the program lacks, such as its database. */
  readonly error: string | null;
}

/** Returns `null` unless the answer is that of the hook `health`. A status such as 503 counts as an error of the program. */
export function readHealth({ status, text }: Answer): Health | null {
  try {
    const { pid, started, error, contract } = JSON.parse(text) as Record<string, unknown>;
    const isNamed = [pid, started].every((value) => ['number', 'string'].includes(typeof value));
    if (!isNamed) return null;
    const problem = typeof error === 'string' ? error : JSON.stringify(error);
    const unnamed = status < 300 ? null : `its health has the status ${status}`;
    return {
      process: JSON.stringify([pid, started]),
      pid: JSON.stringify(pid),
      contract,
      error: error ? problem.slice(0, MOST_ERROR_CHARACTERS) : unnamed,
    };
  } catch {
    return null;
  }
}
