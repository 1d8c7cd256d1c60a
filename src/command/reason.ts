import { MAX_MODE_REASON_BYTES } from './limits.ts';
import { textProblem } from './names.ts';
import { invalid, over, type Problem } from './problem.ts';

/** Checks the reason that an operator gives for a mode or a pause. */
export function reasonProblem(what: string, reason = ''): Problem | null {
  const bytes = Buffer.byteLength(reason);
  if (bytes > MAX_MODE_REASON_BYTES)
    return over(`${what} bytes of the reason: ${bytes}, at most ${MAX_MODE_REASON_BYTES}`);
  const unprintable = textProblem(`${what} reason`, reason);
  return unprintable === null ? null : invalid(unprintable);
}
