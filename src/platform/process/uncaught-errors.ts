import { asError } from '../thrown.ts';

/**
 * Calls back with an error or rejection that no code caught. The process must end then, because its state is
 * unknown.
 * @returns a function that removes the callback
 */
export function onUncaughtError(callback: (error: Error) => void): () => void {
  const report = (reason: unknown): void => callback(asError(reason));
  process.on('uncaughtException', report);
  process.on('unhandledRejection', report);
  return () => {
    process.removeListener('uncaughtException', report);
    process.removeListener('unhandledRejection', report);
  };
}
