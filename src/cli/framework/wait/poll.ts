import type { Timer } from '../../../platform/clock.ts';
import type { CliEnvironment } from '../environment.ts';

/** Why `poll` has ended. */
export type PollEnd = 'done' | 'interrupted' | 'late';

/**
 * Runs a step until it returns true. A signal or the time limit ends the polling at once, even during a step. That step
 * then finds its `signal` aborted and must print nothing. Only the first step may outlast the time limit.
 */
export async function poll(
  { clock, onInterrupt }: CliEnvironment,
  { everyMs, limitMs }: { readonly everyMs: number; readonly limitMs?: number | undefined },
  step: (signal: AbortSignal) => Promise<boolean>,
): Promise<PollEnd> {
  const controller = new AbortController();
  const { signal } = controller;
  const ended = new Promise<PollEnd>((resolve, reject) => {
    let pause: Timer | null = null;
    let limit: Timer | null = null;
    const endsAt = limitMs === undefined ? null : clock.now() + limitMs;
    const release = onInterrupt(() => resolve('interrupted'));
    signal.addEventListener('abort', () => {
      release();
      for (const timer of [pause, limit]) if (timer !== null) clock.clearTimeout(timer);
    });
    const next = (): void => {
      step(signal).then((isDone) => {
        if (isDone) resolve('done');
        if (isDone || signal.aborted) return;
        pause = clock.setTimeout(next, everyMs);
        if (endsAt !== null)
          limit ??= clock.setTimeout(() => resolve('late'), Math.max(0, endsAt - clock.now()));
      }, reject);
    };
    next();
  });
  return ended.finally(() => controller.abort());
}
