/**
 * The figures that the soak reads from a node or a broker.
 *
 * The heap is that of the main thread after a garbage collection, which a preloaded module starts. The buffers are that thread's
 * `ArrayBuffer`s, which lie outside the heap. Handles are open files and sockets, and series are those of a node's `/metrics`.
 */
import { readdirSync } from 'node:fs';
import { createLevelDisk } from '../../../src/platform/disk/leveldb-disk.ts';
import { until, type Process } from '../../../tests/support/processes/cluster.ts';
import type { Server } from './servers.ts';

const MIB = 2 ** 20;
const ANSWER_MS = 30_000;
const KEPT_LOG_CHARACTERS = 2_000;

/** `slack` is the rise that always counts as noise. That of the disk is the dead data that a store lets add up. */
export const MEASURES = [
  { name: 'disk', title: 'disk, MiB', slack: 8, digits: 1 },
  { name: 'heap', title: 'heap, MiB', slack: 1, digits: 1 },
  { name: 'buffers', title: 'buffers, MiB', slack: 2, digits: 1 },
  { name: 'handles', title: 'handles', slack: 5, digits: 0 },
  { name: 'series', title: 'series', slack: 20, digits: 0 },
] as const;

export type Measure = (typeof MEASURES)[number];
/** A broker has no `/metrics`, so its `series` is `null`. */
export type Sample = Readonly<Record<Measure['name'], number | null>>;

async function memoryOf({ id, process }: Server): Promise<Pick<Sample, 'heap' | 'buffers'>> {
  process.stdout = '';
  process.child.kill('SIGUSR2');
  const answer = async (): Promise<RegExpExecArray | null> => /heap-probe (\d+) (\d+)\n/.exec(process.stdout);
  const [, heap, buffers] = await until(`the heap of ${id}`, answer, ANSWER_MS);
  return { heap: Number(heap) / MIB, buffers: Number(buffers) / MIB };
}

async function seriesOf({ id, address }: Server): Promise<number> {
  const response = await fetch(`http://${address}/metrics`, { signal: AbortSignal.timeout(ANSWER_MS) });
  if (!response.ok) throw new Error(`/metrics of ${id} has the status ${response.status}`);
  return (await response.text()).split('\n').filter((line) => line !== '' && !line.startsWith('#')).length;
}

/** `Process` keeps all output, and a report of a death needs only the end. */
function trimLog(process: Process): void {
  process.stderr = process.stderr.slice(-KEPT_LOG_CHARACTERS);
}

/** Measures one process. Linux only, because the handles come from `/proc`. */
export async function sampleOf(server: Server): Promise<Sample> {
  trimLog(server.process);
  return {
    ...(await memoryOf(server)),
    disk: (await createLevelDisk().usedBytes(server.directory)) / MIB,
    handles: readdirSync(`/proc/${server.process.child.pid}/fd`).length,
    series: server.kind === 'node' ? await seriesOf(server) : null,
  };
}
