import { readFileSync, writeFileSync } from 'node:fs';
import { threadCpuMs } from '../loop-stops.ts';

export interface Used {
  readonly ms: number;
  /**
   * Of this process, including the garbage collector's threads. On a busy machine it is more reliable than
   * the time.
   */
  readonly cpuMs: number;
  /** Of the planning thread alone: about the time that an idle machine needs. */
  readonly threadMs: number;
  readonly peakMib: number;
}

export function timed<T>(run: () => T): Used & { readonly value: T } {
  globalThis.gc?.();
  resetPeak();
  const began = performance.now();
  const before = process.cpuUsage();
  const threadBefore = threadCpuMs();
  const value = run();
  const { user, system } = process.cpuUsage(before);
  return {
    value,
    ms: performance.now() - began,
    cpuMs: (user + system) / 1_000,
    threadMs: threadCpuMs() - threadBefore,
    peakMib: peakMib(),
  };
}

/** Of the whole process, from now on. Linux only. */
export function resetPeak(): void {
  writeFileSync('/proc/self/clear_refs', '5');
}

export function peakMib(): number {
  const line = /^VmHWM:\s+(\d+) kB$/m.exec(readFileSync('/proc/self/status', 'utf8'));
  return Number(line?.[1]) / 1_024;
}
