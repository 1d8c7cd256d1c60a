// The soak preloads this module into each node and broker, so that the product needs no hook for measuring its heap.
import { isMainThread } from 'node:worker_threads';

/** @returns {void} */
function printHeap() {
  // The second collection frees what the weak callbacks of the first have released.
  globalThis.gc();
  globalThis.gc();
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  process.stdout.write(`heap-probe ${heapUsed} ${arrayBuffers}\n`);
}

// The planner's thread loads this module too, but signals reach only the main thread.
if (isMainThread) process.on('SIGUSR2', printHeap);
