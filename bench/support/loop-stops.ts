import { readFileSync } from 'node:fs';
import { cpuUsage, pid } from 'node:process';
import { percentile } from './load.ts';

const EVERY_MS = 1;
/** Of the main thread: nanoseconds on a core, then nanoseconds spent waiting for one. Linux only. */
const SCHEDULED = `/proc/self/task/${pid}/schedstat`;

export interface LoopStops {
  readonly longestMs: number;
  readonly p99Ms: number;
}

/**
 * Measures how long this thread's event loop stalls. Subtracts waits for a core, because other processes
 * cause them.
 * @returns a function that ends the measurement
 */
export function watchLoop(): () => LoopStops {
  const stops: number[] = [];
  let ended = false;
  let last = { atMs: performance.now(), waitedMs: waitedMs() };
  const look = (): void => {
    const atMs = performance.now();
    const waited = waitedMs();
    stops.push(Math.max(0, atMs - last.atMs - EVERY_MS - (waited - last.waitedMs)));
    if (ended) return;
    last = { atMs: performance.now(), waitedMs: waited };
    setTimeout(look, EVERY_MS);
  };
  setTimeout(look, EVERY_MS);
  return () => {
    ended = true;
    look();
    stops.sort((a, b) => a - b);
    return { longestMs: stops.at(-1) ?? 0, p99Ms: percentile(stops, 0.99) };
  };
}

/** The CPU time of the main thread alone, without the helpers of the compiler and the garbage collector. */
export function threadCpuMs(): number {
  // This call makes the kernel count the running time slice.
  cpuUsage();
  return Number(readFileSync(SCHEDULED, 'utf8').split(' ')[0]) / 1e6;
}

function waitedMs(): number {
  return Number(readFileSync(SCHEDULED, 'utf8').split(' ')[1]) / 1e6;
}
