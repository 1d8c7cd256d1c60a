import { getHeapStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';

/** How long V8's helper threads mostly take to return a gigabyte of freed memory to the kernel, ms. */
const RETURN_GIB_MS = 400;

/**
 * Collects this thread's garbage, and then blocks the thread while V8 returns the memory to the kernel. The
 * wait is needed because any other thread that allocates memory during that time may stall for tens of
 * milliseconds.
 */
export function collectGarbage(): void {
  setFlagsFromString('--expose-gc');
  const collect = runInNewContext('gc') as () => void;
  const bytesBefore = getHeapStatistics().total_heap_size;
  collect();
  const freedGib = Math.max(0, bytesBefore - getHeapStatistics().used_heap_size) / 2 ** 30;
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, Math.min(1, freedGib) * RETURN_GIB_MS);
}
