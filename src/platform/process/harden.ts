/**
 * Makes this process fit to keep secrets. Its files are for its own user only. An inspector, which lets every local
 * user run code in the process, stays open only if Node's own command line asks for one.
 */
export async function hardenProcess(): Promise<void> {
  process.umask(0o077);
  // A listener replaces Node's own handler, which opens an inspector.
  process.on('SIGUSR1', () => {});
  const isWanted = process.execArgv.some((flag) => /^--inspect(?:-brk|-wait)?(?:=|$)/.test(flag));
  if (isWanted || !process.features.inspector) return;
  const inspector = await import('node:inspector');
  if (inspector.url() !== undefined) inspector.close();
}
