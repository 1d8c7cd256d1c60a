// A life lock lets a restarted process prove that its predecessor has died, so that nobody has to wait for
// the predecessor's lease to end. The lock is an abstract Unix socket, which the kernel frees only when its
// process dies. A file beside it names the last holder. docs/internals/workers.md has the argument for each
// step.
import { createHash, randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { lstatSync, readdirSync, readFileSync, readlinkSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:net';
import { join } from 'node:path';

/** A lock that a process keeps for life. */
export interface LifeLock {
  /** A random token that identifies this process. */
  readonly token: string;
  /** The token of the last process that had the lock, if that process died without releasing it. */
  readonly predecessor: string | null;
  /** Releases the lock in an orderly way, so that the next holder does not take this process for dead. */
  release(): void;
}

/**
 * The directory of the token files. It is in memory, and survives the restart of a container within its pod.
 */
const DIRECTORY = '/dev/shm';
const PREFIX = 'evenkeel-';
/**
 * The most token files that are kept. A process that crashes leaves its file behind, so the files would pile
 * up where ids change with each start.
 */
const MOST_FILES = 1_000;

let hasSwept = false;

/**
 * Takes the life lock with this name. Returns `null` for any failure, because without a lock a failover only
 * takes longer.
 */
export async function takeLifeLock(name: string): Promise<LifeLock | null> {
  if (process.platform !== 'linux') return null;
  const server = createServer((socket) => socket.destroy())
    .on('error', () => {})
    .unref();
  try {
    const kernel = [
      readFileSync('/proc/sys/kernel/random/boot_id', 'utf8'),
      readlinkSync('/proc/self/ns/net'),
    ];
    const key = PREFIX + hashOf(name, ...kernel, process.geteuid?.(), process.version, process.versions.uv);
    // Without `exclusive`, the primary of `node:cluster` would bind the socket, and share it.
    await once(server.listen({ path: `\0${key}`, exclusive: true }), 'listening');
    sweep();
    return exchangeTokens(key, server);
  } catch {
    server.close();
    return null;
  }
}

function exchangeTokens(key: string, server: Server): LifeLock {
  const path = join(DIRECTORY, key);
  const secret = randomUUID();
  const predecessor = writtenAtMs(path) === null ? null : hashOf(key, readFileSync(path, 'utf8'));
  rmSync(path, { force: true });
  writeFileSync(path, secret, { flag: 'wx', mode: 0o600 });
  return {
    token: hashOf(key, secret),
    predecessor,
    release() {
      try {
        if (server.listening) rmSync(path, { force: true });
        server.close();
      } catch {
        // If the file cannot be removed, the lock must be kept too. Otherwise the next holder would take this
        // process for dead.
      }
    },
  };
}

function sweep(): void {
  if (hasSwept) return;
  hasSwept = true;
  const files = readdirSync(DIRECTORY)
    .filter((file) => new RegExp(`^${PREFIX}[0-9a-f]{32}$`).test(file))
    .map((file) => join(DIRECTORY, file))
    .flatMap((path) => {
      const atMs = writtenAtMs(path);
      return atMs === null ? [] : [{ path, atMs }];
    });
  for (const { path } of files.sort((a, b) => b.atMs - a.atMs).slice(MOST_FILES))
    rmSync(path, { force: true });
}

/**
 * Returns when a token file was written, or `null` unless it is a regular file of this user. Anybody can
 * write to the directory.
 */
function writtenAtMs(path: string): number | null {
  const stats = lstatSync(path, { throwIfNoEntry: false });
  return stats?.isFile() === true && stats.uid === process.geteuid?.() ? stats.mtimeMs : null;
}

function hashOf(...parts: unknown[]): string {
  return createHash('sha256').update(JSON.stringify(parts)).digest('hex').slice(0, 32);
}
