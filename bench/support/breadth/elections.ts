// Checks that no read causes an election among three nodes with the default timings.
import { setTimeout as sleep } from 'node:timers/promises';
import { Cluster, rpc, until, type Process } from '../../../tests/support/processes/cluster.ts';
import { DEADLINE_MS, fill, get } from './lab.ts';
import { calm, PROBED, readNode } from './meter.ts';
import { PAGES } from './reads.ts';
import type { ClusterFile } from './shapes.ts';

const BOUND_MS = 600_000;
/** An election that a read has caused may end after its answer. */
const AFTERMATH_MS = 500;

export const ELECTIONS_HEADER =
  '| shape | read after a write | CPU of the leader, ms | longest turn, ms | peak, MiB | elections | error |\n' +
  '| --- | --- | ---: | ---: | ---: | ---: | --- |';

/**
 * Prints a row for each read. The brokers are only imported rows, since thousands of them would overload two cores by themselves.
 * @returns whether every read was answered, and without an election
 */
export async function checkElections(shape: string, file: ClusterFile): Promise<boolean> {
  const cluster = await Cluster.start({ env: () => PROBED });
  const call = async (node: number, method: string, params = {}): Promise<Record<string, unknown>> =>
    rpc(cluster.address(node), method, { deadlineMs: DEADLINE_MS, ...fill(params, file, cluster) }, BOUND_MS);
  const reads: Record<string, (node: number) => Promise<unknown>> = {
    metrics: (node) => get(cluster.address(node), '/metrics'),
    'cluster.health': (node) => call(node, 'cluster.health'),
  };
  for (const [page, calls] of Object.entries(PAGES))
    reads[`console ${page}`] = (node) => Promise.all(calls.map((each) => call(node, ...each)));
  const term = async (): Promise<number> =>
    (await until('a node', () => cluster.status('linearizable'))).term;
  let isSound = true;
  try {
    await cluster.import({ ...file, policy: { approval: 'rebalance' } });
    const isPlanned = async (): Promise<boolean> => {
      await sleep(AFTERMATH_MS);
      const { pending, planningForMs } = await call(await cluster.leader(), 'placement.status');
      return pending === null && !planningForMs;
    };
    await until('a layout', isPlanned, BOUND_MS);
    for (const [name, read] of Object.entries(reads)) {
      const write = { name: '$resource', labels: { round: '$new' } };
      await until('a write', async () => call(await cluster.leader(), 'resource.alter', write));
      const leader = await cluster.leader();
      const node = cluster.nodes[leader] as Process;
      await calm(node);
      const [termBefore, before] = [await term(), await readNode(node)];
      const error = await read(leader).then(() => '', String);
      const { cpuMs, turnMs, peakMib } = await readNode(node);
      await sleep(AFTERMATH_MS);
      const elections = (await term()) - termBefore;
      const figures = [cpuMs - before.cpuMs, turnMs, peakMib, elections].map(Math.round);
      console.log(`| ${[shape, name, ...figures, error].join(' | ')} |`);
      isSound &&= elections === 0 && error === '';
    }
    return isSound;
  } finally {
    await cluster.stop();
  }
}
