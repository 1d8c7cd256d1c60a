import { splitShard } from '../../placement/model/index.ts';
import { SimRandom } from '../world/random.ts';
import type { SimWorld } from '../world/world.ts';
import { ignoreRefusal, Ledger } from './ledger.ts';
import { BROKERS, Site } from './site.ts';
import { applyFile, backUp, STEPS, type Desk } from './steps.ts';

const STEP_COUNT = 40;
/** The pause after a step, ms. Short ones put the next step into the middle of a recovery. */
const PAUSES_MS = [0, 50, 1_000, 3_000, 9_000];
const ROUND_MS = 10_000;
const MAX_ROUNDS = 12;
const LONGEST_MS = 3_600_000;

/**
 * Plays an operator who makes mistakes: restores old and empty backups, restores twice, and applies, renames, adopts and
 * abandons at any moment. No disk of a broker is lost, so every acknowledged record must be found at the end (`Ledger`).
 *
 * @returns how many records were looked for
 */
export async function playMistakes(world: SimWorld, seed: number): Promise<number> {
  const site = new Site(world);
  const desk: Desk = { site, ledger: new Ledger(site), random: new SimRandom(seed, 'mistakes'), backups: [] };
  const taken: string[] = [];
  let isDone = false;
  world.guard(play(desk, taken).then(() => void (isDone = true)));
  try {
    await world.run({ untilMs: LONGEST_MS, until: () => isDone });
    if (!isDone) throw new Error('no progress: the operator is not done after an hour');
  } catch (error) {
    if (error instanceof Error) error.message += `\n  steps: ${taken.join(' ')}`;
    throw error;
  }
  return desk.ledger.count;
}

async function play(desk: Desk, taken: string[]): Promise<void> {
  const { site, ledger, random } = desk;
  await site.startNode();
  await site.admin.call('placement.policy.set', { settleMs: 0, restoreAfterMs: 20_000 });
  await backUp(desk);
  for (const id of BROKERS) await site.startBroker(id);
  site.replaceWorker();
  await applyFile(desk);
  await site.world.pause(3_000);
  await backUp(desk);
  const pool = Object.entries(STEPS).flatMap(([name, [weight, step]]) =>
    Array.from({ length: weight }, () => ({ name, step })),
  );
  for (let count = 0; count < STEP_COUNT; count++) {
    const { name, step } = random.pick(pool);
    taken.push(name);
    await step(desk).catch(ignoreRefusal);
    await site.world.pause(random.pick(PAUSES_MS));
    await ledger.append();
  }
  await putRight(site);
  await ledger.check();
}

/** Does what health asks for, until every durable shard is served and its copies are in sync. */
async function putRight(site: Site): Promise<void> {
  const { admin, world } = site;
  for (let round = 0; round < MAX_ROUNDS; round++) {
    for (const id of BROKERS) {
      await admin.call('broker.readmit', { id }).catch(ignoreRefusal);
      await admin.call('broker.undrain', { id }).catch(ignoreRefusal);
      await site.startBroker(id);
    }
    await world.pause(ROUND_MS);
    const unserved = unservedShards(site);
    if (unserved.length === 0 && round > 1 && site.node.state.moving.size === 0) return;
    for (const shard of round > 1 ? unserved : [])
      for (const from of BROKERS) await admin.call('shard.adopt', { shard, from }).catch(ignoreRefusal);
  }
  throw new Error(`no progress: nobody serves ${unservedShards(site).join(', ')}, or moves go on`);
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
