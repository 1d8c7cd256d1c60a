import { shardOf } from '../../src/client/index.ts';
import { EvenkeelError } from '../../src/errors.ts';
import { DEPLOYS, TROUBLES, type Stage } from './events.ts';
import { RESOURCE, SHARDS } from './fleet.ts';

const REQUEST_EVERY_MS = 50;
/** Some requests outlast a hand-over with its save, and some end during the save, ms. */
const WORK_MS = { short: 200, slow: 15_000 };
const SLOW_PART = 0.15;
/** The longest save, in ms. It is just below the default `saveMs`. */
const LONGEST_SAVE_MS = 4_900;

/**
 * Plays a lost lease, a deploy and autoscaling under requests that take time. Their changes are only in memory until
 * `onDeactivate`. Throws unless every acknowledged change is in the store once all workers have stopped.
 */
export async function playCleanStops(stage: Stage): Promise<void> {
  const {
    fleet,
    random,
    machines: { world },
  } = stage;
  const acknowledged: string[] = [];
  let requests = 0;
  const request = async (key: string): Promise<void> => {
    const owner = fleet.pods.find(({ worker }) => worker?.owns(RESOURCE, key))?.worker;
    const workMs = random.between(0, random.chance(SLOW_PART) ? WORK_MS.slow : WORK_MS.short);
    try {
      await owner?.run(RESOURCE, key, ({ state }) => world.pause(workMs).then(() => state.add(key)));
      if (owner) acknowledged.push(key);
    } catch (error) {
      if (!(error instanceof EvenkeelError)) throw error;
    }
  };
  const send = (): void => {
    world.guard(request(`change-${++requests}`));
    if (fleet.pods.length > 0) world.schedule(REQUEST_EVERY_MS, 'requests', send);
  };
  send();
  await world.pause(WORK_MS.slow);
  await TROUBLES.cutOff(stage);
  await world.pause(WORK_MS.slow);
  fleet.saveMs = () => random.between(0, LONGEST_SAVE_MS);
  await DEPLOYS.rollout(stage);
  await TROUBLES.autoscale(stage);
  await world.pause(WORK_MS.slow);
  await Promise.all(fleet.running.map((pod) => fleet.stop(pod)));
  await world.pause(WORK_MS.slow);
  const lost = acknowledged.filter((key) => fleet.store.get(shardOf(key, SHARDS))?.has(key) !== true);
  if (lost.length > 0)
    throw new Error(
      `unsafe: clean stops have lost ${lost.length} of ${acknowledged.length} acknowledged changes`,
    );
  if (acknowledged.length < requests / 2)
    throw new Error(`no progress: ${acknowledged.length} of ${requests} requests succeeded`);
}
