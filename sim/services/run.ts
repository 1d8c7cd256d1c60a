import { hasFailingHandlers } from '../../placement/model/index.ts';
import { AdminClient } from '../../src/client/index.ts';
import { Machines } from '../mistakes/machines.ts';
import { Nodes } from '../mistakes/nodes.ts';
import { playOut } from '../world/play.ts';
import { SimRandom } from '../world/random.ts';
import { guarded, type SimWorld } from '../world/world.ts';
import { FleetChecks } from './checks.ts';
import { DEPLOYS, TROUBLES, type Stage } from './events.ts';
import { Fleet, RESOURCE, SHARDS } from './fleet.ts';
import { playLongWork } from './long-work.ts';
import { playCleanStops } from './requests.ts';

const DRAWN_ROUNDS = 3;
/**
 * The last round is always a plain outage. Only an outage without other events shows which workers it is
 * counted against, and few seeds draw one.
 */
const LAST_ROUND = Object.entries(TROUBLES).filter(([name]) => name === 'outage');
const CHECK_EVERY_MS = 250;
/**
 * After the last event of a round, every healthy shard must be served within this time, in ms. A poison shard
 * must be parked first, which takes longer.
 */
const SERVED_MS = { usual: 20_000, withPoison: 90_000 };
/** The pause between rounds, in ms. After it, no crash or failure of the last round counts any longer. */
const REST_MS = 130_000;
/** The most crashes that a poison shard may cause, if nothing else happens and at least three workers run. */
const MOST_CRASHES = 4;
const LONGEST_MS = 7_200_000;

/** Plays the life of a service: rounds in which deploys, poison shards, outages, crashes and autoscaling come together. */
export async function playService(world: SimWorld, seed: number): Promise<void> {
  const taken: string[] = [];
  try {
    await playOut(world, play(world, new SimRandom(seed, 'service'), taken), LONGEST_MS);
  } catch (error) {
    if (error instanceof Error) error.message += `\n  rounds: ${taken.join('; ')}`;
    throw error;
  }
}

async function play(world: SimWorld, random: SimRandom, taken: string[]): Promise<void> {
  const machines = new Machines(world);
  const { net, clock } = machines.begin('operator');
  const admin = new AdminClient({ endpoints: ['n1:7401'], net, clock });
  const nodes = new Nodes(machines, ['n1'], admin);
  await nodes.formEmpty();
  const fleet = new Fleet(machines, nodes.ids, random);
  const stage: Stage = { machines, nodes: nodes.ids, fleet, random, current: { name: 'v1' }, releases: 1 };
  for (let count = 4 + random.below(5); count > 0; count--) fleet.add(stage.current);
  const checks = new FleetChecks(fleet);
  const check = (): void => {
    guarded(world, () => checks.check(nodes.node.state, world.nowMs));
    world.schedule(CHECK_EVERY_MS, 'service', check);
  };
  check();
  await world.pause(10_000);
  for (let round = 0; round <= DRAWN_ROUNDS; round++) {
    const events = round < DRAWN_ROUNDS ? drawEvents(random) : LAST_ROUND;
    const names = events.map(([name]) => name).join(' ');
    taken.push(names);
    const epochs = (): string =>
      nodes.node.state.assignments
        .list()
        .map(({ epoch }) => epoch)
        .join();
    const blamed = (): string[] =>
      [...nodes.node.state.brokers.values()].filter(hasFailingHandlers).map(({ id }) => id);
    const before = { epochs: epochs(), blamed: blamed() };
    await Promise.all(
      events.map(([, event]) => world.pause(random.between(0, 8_000)).then(() => event(stage))),
    );
    const isParked = (shard: number): boolean =>
      nodes.node.state.assignments.get(`stream:${RESOURCE}/${shard}`)?.parked !== undefined;
    const isContained = (): boolean =>
      [...fleet.poison].every(isParked) && checks.unserved(nodes.node.state).length === 0;
    const endMs = world.nowMs + SERVED_MS.withPoison;
    await world.pause(SERVED_MS.usual);
    while (fleet.poison.size > 0 && !isContained() && world.nowMs < endMs) await world.pause(CHECK_EVERY_MS);
    const unserved = checks.unserved(nodes.node.state);
    if (unserved.length > 0) throw new Error(`unserved: the sound shards ${unserved.join(', ')}`);
    if (names === 'outage' && epochs() !== before.epochs)
      throw new Error('bound: an outage of the database has moved shards');
    const damped = blamed().filter((id) => !before.blamed.includes(id));
    if (names === 'outage' && damped.length > 0)
      throw new Error(`bound: an outage of the database has damped ${damped.join(', ')}`);
    if (names === 'poison' && fleet.poisonCrashes > MOST_CRASHES)
      throw new Error(`bound: one shard of ${SHARDS} has caused ${fleet.poisonCrashes} crashes`);
    for (const shard of fleet.poison) {
      if (!isParked(shard)) throw new Error(`unserved: the poison shard ${shard} is not parked`);
      fleet.cured.add(shard);
    }
    fleet.poison.clear();
    fleet.poisonCrashes = 0;
    while ([...fleet.cured].some(isParked)) await world.pause(CHECK_EVERY_MS);
    fleet.cured.clear();
    if (round < DRAWN_ROUNDS) await world.pause(REST_MS);
  }
  taken.push('planned moves under long work');
  await playLongWork(stage, admin);
  taken.push('clean stops under requests');
  await playCleanStops(stage);
}

function drawEvents(random: SimRandom): [string, (stage: Stage) => Promise<void>][] {
  const troubles = Object.entries(TROUBLES);
  if (random.chance(0.3)) return [random.pick(troubles)];
  return [random.pick(Object.entries(DEPLOYS)), ...troubles.filter(() => random.chance(0.35))];
}
