import { isMainThread } from 'node:worker_threads';

/**
 * Loaded first into every child of `dev`. The child has a channel to its parent. The channel closes when the parent ends
 * in any way, and then the child ends too.
 */
const FORCED_EXIT_MS = 5_000;

function end(): void {
  process.kill(process.pid, 'SIGTERM');
  setTimeout(() => process.exit(1), FORCED_EXIT_MS).unref();
}

// Worker threads of the child load this file too, but have no channel.
if (isMainThread) {
  process.on('disconnect', end);
  process.channel?.unref();
  // The parent may have ended before this file was loaded, in which case `disconnect` was missed.
  if (!process.connected) end();
}
