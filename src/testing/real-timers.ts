import { stat } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { EvenkeelError } from '../errors.ts';

/**
 * How long to wait for a timer to fire. That is longer than the 20 ms after which self-advancing fake timers
 * do.
 */
const WAIT = { rounds: 50, eachMs: 2 };

/**
 * Rejects if timers do not fire by themselves, as under the fake timers of a test runner. It waits by means that no runner
 * fakes: a file operation lets the event loop turn, and `Atomics.wait` lets time pass.
 */
export async function checkRealTimers(): Promise<void> {
  const fired = new Set<string>();
  const timeout = setTimeout(() => fired.add('timeout'), 0);
  const immediate = setImmediate(() => fired.add('immediate'));
  for (let round = 0; round < WAIT.rounds; round++) {
    await stat(tmpdir());
    if (fired.size === 2) return;
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, WAIT.eachMs);
  }
  clearTimeout(timeout);
  clearImmediate(immediate);
  const message =
    'the timers of this test are fake, so the test cluster would hang: call jest.useRealTimers() or vi.useRealTimers(), or fake only Date';
  throw new EvenkeelError('refused', message);
}
