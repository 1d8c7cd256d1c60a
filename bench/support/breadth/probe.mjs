// The benchmark preloads this module into each node and command, so that the product needs no hook for measuring it.
import { readFileSync, writeFileSync, writeSync } from 'node:fs';
import { Session } from 'node:inspector';
import { isMainThread } from 'node:worker_threads';

/** Short turns between two looks count as one, so a turn may be reported as longer by this much. */
const LOOK_EVERY_MS = 10;

/** @returns {number} the CPU time of the main thread */
function threadMs() {
  return Number(readFileSync(`/proc/self/task/${process.pid}/schedstat`, 'utf8').split(' ')[0]) / 1e6;
}

/** @returns {{ cpuMs: number, peakMib: number }} */
function usage() {
  const { user, system } = process.cpuUsage();
  const peakKib = Number(/VmHWM:\s+(\d+)/.exec(readFileSync('/proc/self/status', 'utf8'))?.[1]);
  return { cpuMs: (user + system) / 1_000, peakMib: peakKib / 1_024 };
}

/**
 * Answers each SIGUSR2 with the CPU time so far, and with the peaks since the last signal.
 * @returns {void}
 */
function watchNode() {
  let [lastMs, turnMs] = [threadMs(), 0];
  const look = () => {
    const nowMs = threadMs();
    [lastMs, turnMs] = [nowMs, Math.max(turnMs, nowMs - lastMs)];
  };
  setInterval(look, LOOK_EVERY_MS).unref();
  process.on('SIGUSR2', () => {
    look();
    process.stdout.write(`probe ${JSON.stringify({ ...usage(), turnMs })}\n`);
    turnMs = 0;
    // This makes Linux forget the peak of the resident memory.
    writeFileSync('/proc/self/clear_refs', '5');
  });
}

/**
 * Profiles the main thread from one SIGURG to the next.
 * @param {string} path
 * @returns {void}
 */
function offerProfile(path) {
  const session = new Session();
  let isOn = false;
  session.connect();
  session.post('Profiler.enable');
  process.on('SIGURG', () => {
    isOn = !isOn;
    if (isOn) session.post('Profiler.start');
    else session.post('Profiler.stop', (_, { profile }) => writeFileSync(path, JSON.stringify(profile)));
  });
}

// The planner's thread loads this module too.
if (isMainThread && process.argv[2] === 'serve') {
  watchNode();
  if (process.env.BENCH_PROFILE) offerProfile(process.env.BENCH_PROFILE);
} else if (isMainThread) {
  process.on('exit', () => writeSync(2, `\nprobe ${JSON.stringify(usage())}\n`));
}
