import { undropCopies } from '../../src/broker/index.ts';
import type { SimRandom } from '../world/random.ts';
import { ignoreRefusal, type Ledger } from './ledger.ts';
import { BROKERS, type Site } from './site.ts';

/** With so few names, the streams pass through each other's names. */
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
}

type Step = (desk: Desk) => Promise<unknown>;

/** The usual file of resources, which a pipeline applies at any moment. */
export const applyFile: Step = ({ site, random }) => {
  const names = random.shuffle(NAMES).slice(0, 1 + random.below(2));
  const resources = names.map((name) => ({ name, shards: 2, replicationFactor: 1 + random.below(2) }));
  return site.admin.call('resources.apply', { resources });
};

export const backUp: Step = async ({ site, backups }) => backups.push(await site.backup());

/** Gives each shard that nobody serves to some broker, whichever copy that has. */
const adopt: Step = ({ site, random }) => {
  const unserved = site.node.state.assignments
    .list()
    .filter(({ inSync }) => !inSync.some((id) => site.brokers.has(id)));
  const calls = unserved.map(({ shard }) =>
    site.admin.call('shard.adopt', { shard, from: random.pick(BROKERS) }),
  );
  return Promise.all(calls.map((call) => call.catch(ignoreRefusal)));
};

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
  append: [10, ({ ledger }) => ledger.append()],
  apply: [5, applyFile],
  backUp: [3, backUp],
  adopt: [4, adopt],
  killBroker: [3, killBroker],
  swapBrokers: [2, swapBrokers],
  startBroker: [5, ({ site, random }) => site.startBroker(random.pick(BROKERS))],
  startAll: [3, ({ site }) => Promise.all(BROKERS.map((id) => site.startBroker(id)))],
  replaceWorker: [2, async ({ site }) => site.replaceWorker()],
  restore: [4, ({ site, random, backups }) => site.restore(random.pick(backups))],
  recover: [1, ({ site }) => site.recover()],
  formEmpty: [
    1,
    async (desk) => {
      await desk.site.formEmpty();
      await applyFile(desk).catch(ignoreRefusal);
      await backUp(desk);
      await desk.site.restore(desk.random.pick(desk.backups.slice(-2)));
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
  abandon: [
    2,
    ({ site, random }) =>
      site.admin.call('shard.abandon', { shard: `stream:${random.pick(NAMES)}/${random.below(2)}` }),
  ],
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
      const { disk, directory, random: own } = site.directoryOf(id);
      await undropCopies(disk, directory, own);
    },
  ],
};
