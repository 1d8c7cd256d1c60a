import { splitShard } from '../../placement/model/index.ts';
import { playOut } from '../world/play.ts';
import { SimRandom } from '../world/random.ts';
import type { SimWorld } from '../world/world.ts';
import { BackupFile, checkCopies, Epochs, Reader } from './checks.ts';
import { Ledger } from './ledger.ts';
import { ignoreRefusal } from './refusal.ts';
import { BROKERS, Site } from './site.ts';
import { applyFile, backUp, exportFile, giveUp, snapshot, STEPS, type Desk } from './steps.ts';

const STEP_COUNT = 40;
/** The pause after a step, ms. Short ones put the next step into the middle of a recovery. */
const PAUSES_MS = [0, 50, 1_000, 3_000, 9_000];
const EVERY_MS = { append: 1_500, epochs: 200, backup: 20_000 };
const ROUND_MS = 10_000;
const MAX_ROUNDS = 12;
const LONGEST_MS = 3_600_000;

/**
 * Plays an operator who makes mistakes while clients write: restores old and empty backups, puts nodes and brokers back on
 * snapshots, imports, and applies, renames, adopts and abandons at any moment. `Ledger` and `checks.ts` have the invariants.
 *
 * @returns how many records were looked for
 */
export async function playMistakes(world: SimWorld, seed: number): Promise<number> {
  const random = new SimRandom(seed, 'mistakes');
  const site = new Site(world, random.chance(0.4) ? ['n1', 'n2', 'n3'] : ['n1']);
  const desk: Desk = { site, ledger: new Ledger(site), random, backups: [], exports: [], snapshots: [] };
  const trims = new SimRandom(seed, 'trims');
  const taken: string[] = [];
  try {
    await playOut(world, play(desk, taken, trims.chance(0.4) ? trims : null), LONGEST_MS);
  } catch (error) {
    if (error instanceof Error)
      error.message += `\n  steps on ${site.nodes.ids.join(' ')}: ${taken.join(' ')}`;
    throw error;
  }
  return desk.ledger.count;
}

/** Plays the operator's steps. `trims` draws the trims, and is `null` in runs without any. */
async function play(desk: Desk, taken: string[], trims: SimRandom | null): Promise<void> {
  const { site, ledger, random } = desk;
  const reader = new Reader(site, ledger);
  await site.nodes.formEmpty();
  await site.admin.call('placement.policy.set', { settleMs: 0, restoreAfterMs: 20_000 });
  await backUp(desk);
  const stopClients = startClients(desk);
  for (const id of BROKERS) await site.startBroker(id);
  site.replaceWorker();
  await applyFile(desk);
  await site.world.pause(3_000);
  for (const step of [backUp, exportFile, snapshot]) await step(desk);
  const pool = Object.entries(STEPS).flatMap(([name, [weight, step]]) =>
    Array.from({ length: weight }, () => ({ name, step })),
  );
  for (let count = 0; count < STEP_COUNT; count++) {
    const { name, step } = random.pick(pool);
    taken.push(name);
    await step(desk).catch(ignoreRefusal);
    await site.world.pause(random.pick(PAUSES_MS));
    await ledger.append();
    await reader.read();
    if (trims !== null) await trimSome(desk, trims);
  }
  await putRight(desk);
  await ledger.append();
  stopClients();
  await site.world.pause(ROUND_MS);
  await reader.read();
  await checkCopies(site);
  await ledger.check();
}

async function trimSome({ site, ledger }: Desk, random: SimRandom): Promise<void> {
  const trims = ledger
    .served()
    .filter(() => random.chance(0.15))
    .map((served) =>
      ledger
        .trim(
          served,
          BROKERS.filter(() => random.chance(0.8)),
        )
        .catch(ignoreRefusal),
    );
  // A broker may exit meanwhile.
  await Promise.race([Promise.all(trims), site.world.pause(500)]);
}

/** Starts what runs beside the operator: writers, a store that fences by epoch, and the backup job. Returns what stops them. */
function startClients({ site, ledger, backups }: Desk): () => void {
  const { world } = site;
  const clients = { isStopped: false };
  const every = async (ms: number, work: () => unknown): Promise<void> => {
    for (await world.pause(ms); !clients.isStopped; await world.pause(ms)) await work();
  };
  const epochs = new Epochs();
  const fence = (shard: string, epoch: number, owner: unknown): void => {
    const problem = epochs.note(shard, epoch, owner);
    if (problem !== null) world.fail(new Error(problem));
  };
  site.onWorkerShard = (worker, shard, epoch) => fence(`jobs/${shard}`, epoch, worker);
  const job = new BackupFile();
  const backUpOnSchedule = async (): Promise<void> => {
    const file = await site.nodes.backup().catch(ignoreRefusal);
    if (file === undefined) return;
    if (job.offer(file)) backups.push(file);
    else job.clear();
  };
  world.guard(every(EVERY_MS.append, () => ledger.append()));
  world.guard(every(EVERY_MS.backup, backUpOnSchedule));
  world.guard(
    every(EVERY_MS.epochs, () =>
      ledger.served().map(({ shard, epoch, broker }) => fence(shard, epoch, broker)),
    ),
  );
  return () => (clients.isStopped = true);
}

/** Does what health asks for, until every durable shard is served and its copies are in sync. */
async function putRight(desk: Desk): Promise<void> {
  const { site } = desk;
  const { admin, world, nodes } = site;
  for (const id of BROKERS) site.setCutOff(id, false);
  await nodes.mend();
  for (let round = 0; round < MAX_ROUNDS; round++) {
    for (const id of BROKERS) {
      await admin.call('broker.readmit', { id }).catch(ignoreRefusal);
      await admin.call('broker.undrain', { id }).catch(ignoreRefusal);
      await site.startBroker(id);
    }
    await world.pause(ROUND_MS);
    if (hasGoneBack(site)) {
      await nodes.recover();
      continue;
    }
    const unserved = unservedShards(site);
    if (unserved.length === 0 && round > 1 && site.node.state.moving.size === 0) return;
    for (const shard of round > 1 ? unserved : [])
      for (const from of BROKERS) await giveUp(desk, shard, from);
  }
  throw new Error(`no progress: nobody serves ${unservedShards(site).join(', ')}, or moves go on`);
}

function hasGoneBack({ nodes, node }: Site): boolean {
  const { stranded = [], restore } = node.state.origin;
  const isNew = ({ revision }: { readonly revision: number }): boolean => revision > (restore?.floor ?? 0);
  return (
    nodes.leader === undefined ||
    stranded.some((store) => store.refusal !== undefined && BROKERS.includes(store.broker) && isNew(store))
  );
}

function unservedShards({ node: { state }, brokers }: Site): string[] {
  return state.assignments
    .list()
    .filter(({ shard }) => state.resources.get(splitShard(shard).resource)?.durable === true)
    .filter(
      ({ shard, leader }) =>
        brokers
          .get(leader)
          ?.shards()
          .some((each) => each.shard === shard) !== true,
    )
    .map(({ shard }) => shard);
}
