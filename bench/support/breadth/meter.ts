// Reads what `probe.mjs` measures inside a node or a command.
import { setTimeout as sleep } from 'node:timers/promises';
import type { Process } from '../../../tests/support/processes/cluster.ts';

const CALM_WINDOW_MS = 30;
const CALM_CPU_MS = 3;
const MAX_CALM_WINDOWS = 100;
const PROBE_LINE = /^probe (.*)\n/m;

export const PROBED = { NODE_OPTIONS: `--import ${import.meta.resolve('./probe.mjs')}` };

export interface Reading {
  /** Of all threads, since the start of the process. */
  readonly cpuMs: number;
  /** The longest turn of the event loop since the last reading, in CPU time. */
  readonly turnMs: number;
  /** Since the last reading. */
  readonly peakMib: number;
}

export async function readNode(node: Process): Promise<Reading> {
  node.stdout = '';
  node.child.kill('SIGUSR2');
  return JSON.parse((await node.line(/^probe .*\}$/)).slice('probe '.length)) as Reading;
}

/** Takes one reading that lasts until the node has next to nothing to do. It gives up if the node stays busy. */
export async function calm(node: Process): Promise<Reading> {
  let all = await readNode(node);
  for (let window = 0, isCalm = false; window < MAX_CALM_WINDOWS && !isCalm; window++) {
    await sleep(CALM_WINDOW_MS);
    const { cpuMs, turnMs, peakMib } = await readNode(node);
    isCalm = cpuMs - all.cpuMs < CALM_CPU_MS;
    all = { cpuMs, turnMs: Math.max(all.turnMs, turnMs), peakMib: Math.max(all.peakMib, peakMib) };
  }
  return all;
}

/** Returns the CPU time of a command that has ended, and its own messages. */
export function readCommand({ stderr }: Process): { cpuMs: number; messages: string } {
  const { cpuMs = Number.NaN } = JSON.parse(PROBE_LINE.exec(stderr)?.[1] ?? '{}') as Partial<Reading>;
  return { cpuMs, messages: stderr.replace(PROBE_LINE, '').trim() };
}
