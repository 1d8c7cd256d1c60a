// docs/internals/crashes.md has the argument for each step.
import { createHash, randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { lstatSync, readdirSync, readFileSync, readlinkSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type Server } from 'node:net';
import { join } from 'node:path';

/** A lock that a process keeps for life. */
export interface LifeLock {
  /** Names this process. */
  readonly token: string;
  /** The token of the last process that had the lock, if that has died with it. */
  readonly predecessor: string | null;
  /** Frees the lock, so that it proves no death. */
  release(): void;
}

/** It is in memory, and outlasts the restart of a container within its pod. */
const DIRECTORY = '/dev/shm';
const PREFIX = 'evenkeel-';
/** A process that crashes leaves its file. Where ids change with each start, only the newest files are kept. */
const MOST_FILES = 1_000;

let hasSwept = false;

/** Returns `null` for any failure: without a lock, a failover only takes longer. */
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
  const [path, secret] = [join(DIRECTORY, key), randomUUID()];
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
        // While the file stays, so must the lock.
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

/** Returns `null` unless it is a file of this user. Anybody can write to the directory. */
function writtenAtMs(path: string): number | null {
  const stats = lstatSync(path, { throwIfNoEntry: false });
  return stats?.isFile() === true && stats.uid === process.geteuid?.() ? stats.mtimeMs : null;
}

function hashOf(...parts: unknown[]): string {
  return createHash('sha256').update(JSON.stringify(parts)).digest('hex').slice(0, 32);
}
