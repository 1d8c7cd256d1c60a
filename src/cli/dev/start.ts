import { basename } from 'node:path';
import type { AdminClient } from '../../client/index.ts';
import type { ClientSettings } from '../framework/connection.ts';
import type { CliEnvironment } from '../framework/environment.ts';
import { importCluster, readClusterFile } from '../commands/cluster/import-export.ts';
import { listShards } from '../commands/shard/command.ts';
import { sleep } from '../../platform/waits.ts';
import type { Child } from './children.ts';
import type { Display } from './screen/frame.ts';
import type { Group } from './group.ts';
import type { Topology } from './topology.ts';

const POLL_MS = 100;
/** How long the start waits for each thing, ms. It then goes on, and the frames show what is missing. */
const PATIENCE_MS = 30_000;

/** The parts of one run of `dev`. */
export interface Dev {
  readonly environment: CliEnvironment;
  readonly topology: Topology;
  readonly group: Group;
  readonly connection: ClientSettings;
  readonly client: AdminClient;
  readonly display: Display;
  /** Aborted when the run ends. */
  readonly signal: AbortSignal;
}

/** Plays a scene once, and resolves with what it has shown. */
export type Scene = () => Promise<readonly string[]>;

/**
 * Starts the nodes, imports the cluster and starts the brokers. A cluster from an earlier run continues as it was left.
 *
 * @returns whether placement is paused only for the start, so that the caller must resume it.
 */
export async function startCluster(dev: Dev): Promise<boolean> {
  const { topology, group, client, display } = dev;
  await group.startNodes();
  await waitFor(dev, 'starting', () => lacking(dev, group.nodes, ({ address }) => address !== null));
  if (!group.nodes.some(({ running }) => running)) await group.nodes[0]?.check();
  display.step('waiting for a quorum');
  const { items, leaderId } = await client.call('resource.list');
  display.step(`quorum up: ${leaderId} leads`);
  display.step(`console ${group.consoleUrl}`);
  const file = topology.isNew ? await readClusterFile(dev.environment, topology.cluster) : null;
  if (file !== null && items.length === 0) {
    display.step(`importing ${basename(topology.cluster)}`);
    // The import pauses placement, so that nothing moves before the brokers run.
    await importCluster(client, { ...file, policy: { ...file.policy, paused: true } }, { overwrite: true });
  } else display.step('the data directory has a cluster already: nothing is imported');
  await startBrokers(dev);
  return file !== null && !file.policy.paused;
}

async function startBrokers(dev: Dev): Promise<void> {
  const { topology, group, client } = dev;
  group.startBrokers(topology.brokers);
  await waitFor(dev, 'waiting for', async () => {
    // The wait is for the broker's new address, since the row from an import or an earlier run says `live`
    // too.
    const { items } = await client.call('broker.list');
    const known = items.flatMap(({ addresses }) => Object.values(addresses));
    return lacking(
      dev,
      group.brokers,
      ({ address }) => address !== null && known.some((one) => one.includes(address)),
    );
  });
  if (!topology.isNew) return;
  await waitFor(dev, 'opening the shards of', async () => {
    const { items } = await listShards(client, {});
    return [
      ...new Set(items.filter(({ state }) => state === 'assigning').map(({ leader }) => leader)),
    ].sort();
  });
}

/**
 * Returns the names of the running processes for which `isThere` is still false. It throws if a process of a
 * new cluster has ended.
 */
async function lacking(
  { topology }: Dev,
  children: readonly Child[],
  isThere: (child: Child) => boolean,
): Promise<string[]> {
  if (topology.isNew) for (const child of children) await child.check();
  return children.filter((child) => child.running && !isThere(child)).map(({ name }) => name);
}

/** Waits until `listMissing` returns no names, and reports whenever the names change. */
export async function waitFor(
  dev: Dev,
  doing: string,
  listMissing: () => Promise<readonly string[]>,
): Promise<void> {
  const { clock } = dev.environment;
  const endMs = clock.now() + PATIENCE_MS;
  let said = '';
  while (clock.now() < endMs) {
    const names = (await listMissing()).join(', ');
    if (names === '') return;
    if (names !== said) dev.display.step(`${doing} ${names}`);
    said = names;
    await sleep(dev.environment.clock, POLL_MS, dev.signal);
  }
  dev.display.step(`going on without ${said}: see ${dev.group.logDirectory}`);
}
