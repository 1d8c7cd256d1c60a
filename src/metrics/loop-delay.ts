import { createHistogram, performance, type Histogram } from 'node:perf_hooks';

/** The period of the timer whose delay is measured. */
export const LOOP_RESOLUTION_MS = 10;
/**
 * The timer's period while the process is idle. Waking an idle process a hundred times a second would cost
 * more than all its work.
 */
const IDLE_RESOLUTION_MS = 100;
/** The process counts as idle if it has used less than this share of a core in the last `LOOK_BACK_MS`. */
const IDLE_CPU_SHARE = 0.1;
const LOOK_BACK_MS = 500;
/**
 * How long delays are kept. That is at least as long as usual scrape intervals, so that every scraper sees
 * every stall.
 */
const WINDOW_MS = 60_000;
const NS_PER_MS = 1e6;

/**
 * Measures the delay of a timer until the process ends. Two histograms record it, in ns and with
 * `LOOP_RESOLUTION_MS` added. They are emptied in turn by the clock, and never by a reader.
 * @returns A function that gives the older histogram, which covers the last one to two minutes.
 */
export function watchLoopDelay(): () => Histogram {
  let older = createHistogram();
  let newer = createHistogram();
  sampleDelays((lateMs) => {
    const ns = Math.round((LOOP_RESOLUTION_MS + lateMs) * NS_PER_MS);
    older.record(ns);
    newer.record(ns);
  });
  setInterval(() => {
    older.reset();
    [older, newer] = [newer, older];
  }, WINDOW_MS).unref();
  return () => older;
}

function cpuMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1_000;
}

function sampleDelays(onDelay: (lateMs: number) => void): void {
  let periodMs = LOOP_RESOLUTION_MS;
  let armedAtMs = performance.now();
  let sampledAtMs = armedAtMs;
  let usedMs = cpuMs();
  const sample = (): void => {
    const nowMs = performance.now();
    onDelay(Math.max(0, nowMs - armedAtMs - periodMs));
    if (nowMs - sampledAtMs >= LOOK_BACK_MS) {
      const beforeMs = usedMs;
      usedMs = cpuMs();
      const isIdle = usedMs - beforeMs < IDLE_CPU_SHARE * (nowMs - sampledAtMs);
      periodMs = isIdle ? IDLE_RESOLUTION_MS : LOOP_RESOLUTION_MS;
      sampledAtMs = nowMs;
    }
    armedAtMs = nowMs;
    setTimeout(sample, periodMs).unref();
  };
  setTimeout(sample, periodMs).unref();
}
