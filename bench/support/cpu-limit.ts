// Limits the CPU of other processes by stopping and continuing them.
import { readdirSync, readFileSync } from 'node:fs';

/** That of a container on Linux, ms. */
const PERIOD_MS = 100;
const LOOK_EVERY_MS = 4;

export const CPU_LIMITS = {
  /** The processes run for their share of every period, whether or not they have work: a busy machine. */
  turns(pids: readonly number[], cores: number): void {
    const signal = (name: NodeJS.Signals): void => pids.forEach((pid) => process.kill(pid, name));
    setInterval(() => {
      signal('SIGCONT');
      setTimeout(signal, cores * PERIOD_MS, 'SIGSTOP');
    }, PERIOD_MS);
  },

  /** Each process runs until its threads have used its share of the period: a container's limit. It needs Linux. */
  quota(pids: readonly number[], cores: number): void {
    for (const pid of pids) {
      let allowedMs = usedMs(pid);
      let isStopped = false;
      const look = (): void => {
        if (isStopped === usedMs(pid) >= allowedMs) return;
        isStopped = !isStopped;
        process.kill(pid, isStopped ? 'SIGSTOP' : 'SIGCONT');
      };
      setInterval(() => isStopped || look(), LOOK_EVERY_MS);
      setInterval(() => {
        // What it has left is lost, and what it has overdrawn is paid back.
        allowedMs = Math.min(allowedMs, usedMs(pid)) + cores * PERIOD_MS;
        look();
      }, PERIOD_MS);
    }
  },
};

export type CpuLimit = keyof typeof CPU_LIMITS;

function usedMs(pid: number): number {
  const threads = `/proc/${pid}/task`;
  const usedNs = (id: string): number => parseInt(readFileSync(`${threads}/${id}/schedstat`, 'utf8'));
  return readdirSync(threads).reduce((sum, id) => sum + usedNs(id), 0) / 1e6;
}
