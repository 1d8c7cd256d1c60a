import type { CliEnvironment } from './environment.ts';

/** Why `poll` has ended. */
export type PollEnd = 'done' | 'interrupted' | 'late';

/**
 * Runs a step until it returns true. A signal or the time limit ends the polling at once, even during a step. That step
 * then finds its `signal` aborted and must print nothing.
 */
export async function poll(
  { clock, onInterrupt }: CliEnvironment,
  { everyMs, limitMs }: { readonly everyMs: number; readonly limitMs?: number | undefined },
  step: (signal: AbortSignal) => Promise<boolean>,
): Promise<PollEnd> {
  const controller = new AbortController();
  const { signal } = controller;
  const ended = new Promise<PollEnd>((resolve, reject) => {
    let pause: ReturnType<typeof clock.setTimeout> | null = null;
    const limit = limitMs === undefined ? null : clock.setTimeout(() => resolve('late'), limitMs);
    const release = onInterrupt(() => resolve('interrupted'));
    signal.addEventListener('abort', () => {
      release();
      for (const timer of [pause, limit]) if (timer !== null) clock.clearTimeout(timer);
    });
    const next = (): void => {
      step(signal).then((isDone) => {
        if (isDone) resolve('done');
        else if (!signal.aborted) pause = clock.setTimeout(next, everyMs);
      }, reject);
    };
    next();
  });
  return ended.finally(() => controller.abort());
}
