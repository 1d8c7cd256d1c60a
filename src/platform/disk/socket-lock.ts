import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { open, rm } from 'node:fs/promises';
import { connect, createServer } from 'node:net';
import { join } from 'node:path';
import { EvenkeelError } from '../../errors.ts';
import { codeOf, diskError } from './errors.ts';
import { list } from './plain-files.ts';

const PREFIX = 'lock-';

/**
 * Locks a directory against the other processes of this machine, without native code. Each process listens on a socket of its own
 * in the directory, and gives up if another one answers. The kernel answers for a frozen process, and not for a dead one.
 *
 * @returns the function that releases the lock
 * @throws EvenkeelError `directory_in_use` or `disk_failed`
 */
export async function lockBySocket(directory: string): Promise<() => Promise<void>> {
  const handle = await open(directory, 'r');
  // The path of a socket has at most about 100 bytes. Linux has a short name for any open directory.
  const base = process.platform === 'linux' ? `/proc/self/fd/${handle.fd}` : directory;
  const own = PREFIX + randomUUID().slice(0, 8);
  const server = createServer((socket) => socket.destroy()).unref();
  const release = async (): Promise<void> => {
    await new Promise((resolve) => server.close(resolve));
    await handle.close();
  };
  try {
    await once(server.listen({ path: join(base, own), exclusive: true }), 'listening');
    for (const name of await list(directory)) {
      if (!name.startsWith(PREFIX) || name === own) continue;
      if (await answers(join(base, name)))
        throw new EvenkeelError('directory_in_use', `another process uses ${directory}: stop it first`);
      await rm(join(directory, name), { force: true });
    }
    return release;
  } catch (error) {
    await release();
    throw error instanceof EvenkeelError ? error : diskError(error, `cannot lock ${directory}`);
  }
}

async function answers(path: string): Promise<boolean> {
  const socket = connect(path);
  try {
    await once(socket, 'connect');
    return true;
  } catch (error) {
    return !['ECONNREFUSED', 'ENOENT', 'ENOTSOCK'].includes(codeOf(error) ?? '');
  } finally {
    socket.destroy();
  }
}
