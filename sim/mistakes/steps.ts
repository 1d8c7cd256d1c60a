import type { ClusterFile } from '../../placement/model/index.ts';
import { inspectBrokerDirectory, undropCopies } from '../../src/broker/index.ts';
import { recoverCluster } from '../../src/cluster-file/index.ts';
import type { SimDiskCopy } from '../world/disk.ts';
import type { SimRandom } from '../world/random.ts';
import type { Ledger } from './ledger.ts';
import type { NodeSnapshots } from './nodes.ts';
import { ignoreRefusal } from './refusal.ts';
import { BROKERS, type Site } from './site.ts';

/** The names of the streams. There are so few that the streams take each other's former names. */
const NAMES = ['orders', 'payments', 'archive'];
/** A broker that has been silent for this long is down. */
const DOWN_MS = 8_000;

/** What the steps of one run share. */
export interface Desk {
  readonly site: Site;
  readonly ledger: Ledger;
  readonly random: SimRandom;
  /** Every backup so far, also those of clusters that formed empty. */
  readonly backups: Buffer[];
  readonly exports: ClusterFile[];
  readonly snapshots: { readonly nodes: NodeSnapshots; readonly brokers: ReadonlyMap<string, SimDiskCopy> }[];
}

type Step = (desk: Desk) => Promise<unknown>;

/** The usual file of resources, which a pipeline applies at any moment. */
export const applyFile: Step = ({ site, random }) => {
  const names = random.shuffle(NAMES).slice(0, 1 + random.below(2));
  const resources = names.map((name) => ({
    name,
    shards: 2,
    replicationFactor: 1 + random.below(2),
    ...(random.chance(0.25) && { exclusive: false }),
  }));
  return site.admin.call('resources.apply', { resources });
};

export const backUp: Step = async ({ site, backups }) => backups.push(await site.nodes.backup());

export const exportFile: Step = async ({ site, exports }) =>
  exports.push((await site.admin.call('export')).cluster);

/** Takes snapshots of all volumes, while their processes run. */
export const snapshot: Step = async ({ site, snapshots }) =>
  snapshots.push({
    nodes: site.nodes.snapshot(),
    brokers: new Map(BROKERS.map((id) => [id, site.machines.snapshot(id)])),
  });

const nodesGoBack: Step = ({ site: { nodes }, random, snapshots }) => {
  const some = random.chance(0.5)
    ? nodes.ids
    : random.shuffle(nodes.ids).slice(random.below(nodes.ids.length));
  return nodes.goBack(random.pick(snapshots.slice(-3)).nodes, some);
};

const brokerGoesBack: Step = async ({ site, ledger, random, snapshots }) => {
  const id = random.pick(BROKERS);
  const volume = random.pick(snapshots.slice(-3)).brokers.get(id) as SimDiskCopy;
  site.killBroker(id);
  await ledger.releaseLostWith(id, volume);
  site.machines.kill(id).restore(volume);
  await site.startBroker(id);
};

/** All brokers crash. The one that has gone back starts first, so it may lead with a log that lacks records. */
const brokerGoesBackAlone: Step = async (desk) => {
  const { site } = desk;
  await snapshot(desk);
  await site.world.pause(DOWN_MS);
  for (const id of BROKERS) site.killBroker(id);
  await brokerGoesBack(desk);
  await site.world.pause(DOWN_MS);
  for (const id of BROKERS) await site.startBroker(id);
};

async function importFile(
  { admin }: Site,
  { brokers, resources, assignments, policy, stops, timeMs }: ClusterFile,
  how: { readonly overwrite?: boolean; readonly recovers?: number | undefined },
): Promise<unknown> {
  const { importId } = await admin.call('import.begin');
  await admin.call('import.part', {
    importId,
    part: 0,
    brokers: [...brokers],
    resources: [...resources],
    assignments: [...assignments],
  });
  return admin.call('import.commit', { importId, parts: 1, timeMs, policy, stops, ...how });
}

/** Builds a new cluster from a fresh export and the brokers' directories. */
const rebuild: Step = async (desk) => {
  const { site } = desk;
  const { cluster } = await site.admin.call('export');
  const reports = [];
  for (const id of BROKERS) site.killBroker(id);
  for (const id of BROKERS) {
    const { disk, directory, random } = site.machines.directoryIn(site.machines.snapshot(id));
    const content = await (await inspectBrokerDirectory(disk, directory, random))?.check();
    if (content !== undefined) reports.push({ id, content });
  }
  const recovered = recoverCluster(cluster, reports, []);
  site.machines.kill('worker');
  await site.nodes.formEmpty();
  await importFile(site, recovered, { recovers: recovered.recovers });
  for (const id of BROKERS) await site.startBroker(id);
  site.replaceWorker();
};

/** Nodes that have lost their disks get an old export, without the brokers' reports. */
const importIntoEmpty: Step = async ({ site, random, exports, backups }) => {
  site.machines.kill('worker');
  await site.nodes.formEmpty();
  await importFile(site, random.pick(exports), { overwrite: true }).catch(ignoreRefusal);
  site.replaceWorker();
  await site.world.pause(2 * DOWN_MS);
  await site.nodes.restore(random.pick(backups.slice(-2)));
};

/** Gives each shard that nobody serves to some broker, whichever copy that has. */
const adopt: Step = (desk) => {
  const { site, random } = desk;
  const unserved = site.node.state.assignments
    .list()
    .filter(({ inSync }) => !inSync.some((id) => site.brokers.has(id)));
  return Promise.all(unserved.map(({ shard }) => giveUp(desk, shard, random.pick(BROKERS))));
};

/** Adopts the copy of a broker, or abandons the shard. */
export async function giveUp(
  { site: { admin, nodes }, ledger }: Desk,
  shard: string,
  from?: string,
): Promise<void> {
  const row = nodes.node.state.assignments.get(shard);
  const call =
    from === undefined ? admin.call('shard.abandon', { shard }) : admin.call('shard.adopt', { shard, from });
  if ((await call.catch(ignoreRefusal)) !== undefined && row !== undefined) ledger.giveUp(row);
}

const killBroker: Step = async ({ site, random }) => {
  site.killBroker(random.pick(BROKERS));
  await site.world.pause(random.pick([0, DOWN_MS]));
};

/** The only broker that runs is one that has missed some records. */
const swapBrokers: Step = async (desk) => {
  const { site, ledger, random } = desk;
  const behind = random.pick(BROKERS);
  site.killBroker(behind);
  await site.world.pause(2 * DOWN_MS);
  await ledger.append();
  for (const id of BROKERS) site.killBroker(id);
  await site.startBroker(behind);
  await site.world.pause(DOWN_MS);
  await adopt(desk);
};

/** Each step with its weight. */
export const STEPS: Readonly<Record<string, readonly [weight: number, step: Step]>> = {
  append: [4, ({ ledger }) => ledger.append()],
  apply: [5, applyFile],
  backUp: [3, backUp],
  adopt: [4, adopt],
  killBroker: [3, killBroker],
  swapBrokers: [2, swapBrokers],
  startBroker: [5, ({ site, random }) => site.startBroker(random.pick(BROKERS))],
  startAll: [3, ({ site }) => Promise.all(BROKERS.map((id) => site.startBroker(id)))],
  replaceWorker: [2, async ({ site }) => site.replaceWorker()],
  restore: [3, ({ site, random, backups }) => site.nodes.restore(random.pick(backups))],
  recover: [2, ({ site }) => site.nodes.recover()],
  mend: [1, ({ site }) => site.nodes.mend()],
  snapshot: [4, snapshot],
  nodesGoBack: [4, nodesGoBack],
  brokerGoesBack: [3, brokerGoesBack],
  brokerGoesBackAlone: [2, brokerGoesBackAlone],
  export: [2, exportFile],
  import: [2, ({ site, random, exports }) => importFile(site, random.pick(exports), { overwrite: true })],
  importIntoEmpty: [1, importIntoEmpty],
  rebuild: [2, rebuild],
  cutOff: [2, async ({ site, random }) => site.setCutOff(random.pick(BROKERS), true)],
  reconnect: [3, async ({ site }) => BROKERS.forEach((id) => site.setCutOff(id, false))],
  formEmpty: [
    1,
    async (desk) => {
      await desk.site.nodes.formEmpty();
      await applyFile(desk).catch(ignoreRefusal);
      await backUp(desk);
      await desk.site.nodes.restore(desk.random.pick(desk.backups.slice(-2)));
    },
  ],
  rename: [
    4,
    ({ site, random }) => {
      const [name = '', to = ''] = random.shuffle(NAMES);
      return site.admin.call('resource.rename', { name, to });
    },
  ],
  grow: [1, ({ site, random }) => site.admin.call('resource.alter', { name: random.pick(NAMES), shards: 3 })],
  delete: [
    2,
    async ({ site, ledger, random }) => {
      const row = site.node.state.resources.get(`stream:${random.pick(NAMES)}`);
      if (row === undefined) return;
      await site.admin.call('resource.delete', { name: row.name, expectedRevision: row.revision });
      ledger.release(row);
    },
  ],
  abandon: [2, (desk) => giveUp(desk, `stream:${desk.random.pick(NAMES)}/${desk.random.below(2)}`)],
  evict: [
    1,
    ({ site, random }) => site.admin.call('broker.evict', { id: random.pick(BROKERS), force: true }),
  ],
  readmit: [1, ({ site, random }) => site.admin.call('broker.readmit', { id: random.pick(BROKERS) })],
  drain: [1, ({ site, random }) => site.admin.call('broker.drain', { id: random.pick(BROKERS) })],
  undrop: [
    1,
    async ({ site, random }) => {
      const id = random.pick(BROKERS);
      site.killBroker(id);
      const { disk, directory, random: own } = site.machines.directoryOf(id);
      await undropCopies(disk, directory, own);
    },
  ],
};
