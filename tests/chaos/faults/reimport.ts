import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { ClusterFile } from '../../../placement/index.ts';
import type { Fault, Round } from '../round.ts';
import { brokerNamed } from './crash.ts';

const MONTH_MS = 30 * 24 * 3_600_000;

/**
 * Exports the cluster and imports it over itself: unchanged, as the file of a cluster that has run a month longer, or as
 * that of one that has only just begun. Then kills a leading broker: the cluster must still notice silence.
 */
export const reimport: Fault = {
  name: 'import',
  async play(round) {
    const { rig, load, health, dice, note } = round;
    const shifts = dice.pick([[0], [MONTH_MS], [-MONTH_MS], [MONTH_MS, -MONTH_MS]]);
    note(`imported with times moved by ${shifts.join(' ms, then ')} ms`);
    const { code, stdout, stderr } = await rig.cluster.cli('export');
    if (code !== 0) throw new Error(`export ended with ${code}: ${stderr}`);
    for (const byMs of shifts) await importOver(round, moved(JSON.parse(stdout) as ClusterFile, byMs));
    await rig.inSync();
    await load.progress(2);
    const { leader } = dice.pick(await rig.rows());
    note(`${leader} killed`);
    await rig.broker(leader).kill();
    await health.names(brokerNamed(leader));
    await load.progress(2);
    await rig.startBroker(leader);
  },
};

async function importOver({ rig, fail }: Round, file: ClusterFile): Promise<void> {
  const path = join(rig.cluster.directory, 'import.json');
  await writeFile(path, JSON.stringify(file));
  const { code, stderr } = await rig.cluster.cli('import', '-f', path, '--overwrite', '--yes');
  if (code !== 0) fail(`import ended with ${code}: ${stderr}`);
}

function moved(file: ClusterFile, byMs: number): ClusterFile {
  // A cluster's time begins at 0, and a registration at 0 would count as unknown.
  const at = (ms: number): number => Math.max(1, ms + byMs);
  return {
    ...file,
    ...(file.timeMs === undefined ? {} : { timeMs: at(file.timeMs) }),
    brokers: file.brokers.map((broker) => ({ ...broker, registeredAtMs: at(broker.registeredAtMs) })),
  };
}
