import { withPulses } from '../../../../placement/layout/index.ts';
import type { CliEnvironment } from '../environment.ts';

/** Runs the planner. On a terminal, a line says each second that its search goes on. */
export function withProgress<T>(
  { status, clock }: Pick<CliEnvironment, 'status' | 'clock'>,
  plan: () => T,
): T {
  if (status === null) return plan();
  const beganMs = clock.now();
  let steps = 0;
  let shownSeconds = 0;
  try {
    return withPulses(() => {
      steps++;
      const seconds = Math.floor((clock.now() - beganMs) / 1_000);
      if (seconds > shownSeconds)
        status(`planning for ${seconds} s: ${steps.toLocaleString('en-US')} steps of the search`);
      shownSeconds = seconds;
    }, plan);
  } finally {
    if (shownSeconds > 0) status('');
  }
}
