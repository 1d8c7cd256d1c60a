let inheritedMask: number | undefined;

/**
 * Makes this process fit to keep secrets. Its files are for its own user only. An inspector, which lets every local
 * user run code in the process, stays open only if Node's own command line asks for one.
 */
export async function hardenProcess(): Promise<void> {
  inheritedMask ??= process.umask(0o077);
  // A listener replaces Node's own handler, which opens an inspector.
  process.on('SIGUSR1', () => {});
  const isWanted = process.execArgv.some((flag) => /^--inspect(?:-brk|-wait)?(?:=|$)/.test(flag));
  if (isWanted || !process.features.inspector) return;
  const inspector = await import('node:inspector');
  if (inspector.url() !== undefined) inspector.close();
}

/** Calls a function that starts somebody else's program, so that the program gets the umask with which this process began. */
export function withInheritedMask<T>(start: () => T): T {
  if (inheritedMask === undefined) return start();
  const own = process.umask(inheritedMask);
  try {
    return start();
  } finally {
    process.umask(own);
  }
}
