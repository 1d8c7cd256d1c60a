import { shardOf } from '../../src/client/index.ts';
import { playOut } from '../world/play.ts';
import { SimRandom } from '../world/random.ts';
import type { SimWorld } from '../world/world.ts';
import type { Call } from './callers.ts';
import { BAD_KEY, StorePlay, type StoreOutcome } from './play.ts';
import { drawStoreScene, type StoreScene } from './scene.ts';
import { SHARDS } from './service.ts';
import { REFUSAL } from './store.ts';

const LONGEST_MS = 2_400_000;
/** A trouble of this length is long enough for the cluster to act, ms. */
const LONG_MS = 60_000;
/** A worker that cannot save must try for this long before it exits, ms. */
const LEAST_CLOSE_MS = 29_000;
/**
 * A worker without a store may fail at most this fraction of the calls that it would fail if it kept its
 * shards.
 */
const MOST_FAILED_PART = 0.6;
/** With containment, callers may fail a quarter more often than without, and for one hand-over of a worker's shards. */
const MARGIN = { factor: 1.25, calls: 100 };

/** Plays one trouble of a store, and checks what the callers, the store and health have seen. */
export function playStoreTrouble(world: SimWorld, seed: number): Promise<void> {
  return playScene(world, seed, async (scene, play) => check(scene, await play(true)));
}

/** Plays one trouble of a store with containment and without, and checks that containment does no more harm than the trouble. */
export function compareStoreTrouble(world: SimWorld, seed: number): Promise<void> {
  return playScene(world, seed, async (_scene, play) => {
    const failed = countFailed((await play(true)).calls);
    const without = countFailed((await play(false)).calls);
    if (failed > MARGIN.factor * without + MARGIN.calls)
      throw new Error(`bound: ${failed} calls fail with containment, and ${without} without`);
  });
}

async function playScene(
  world: SimWorld,
  seed: number,
  judge: (scene: StoreScene, play: (contains: boolean) => Promise<StoreOutcome>) => Promise<void>,
): Promise<void> {
  const scene = drawStoreScene(new SimRandom(seed, 'store scene'));
  const play = (contains: boolean): Promise<StoreOutcome> =>
    new StorePlay(world, scene, { contains, random: new SimRandom(seed, 'callers') }).run();
  try {
    await playOut(world, judge(scene, play), world.nowMs + LONGEST_MS);
  } catch (error) {
    if (error instanceof Error) error.message += `\n  ${JSON.stringify(scene)}`;
    throw error;
  }
}

function check(scene: StoreScene, outcome: StoreOutcome): void {
  const { effect, scope, move, lastsMs } = scene;
  checkNothingIsLost(outcome);
  if (outcome.collisions.length > 0) throw new Error(`unsafe: ${outcome.collisions[0]}`);
  const late = countFailed(outcome.calls.filter(({ atMs }) => atMs >= outcome.calmFromMs));
  if (late > 0) throw new Error(`unserved: ${late} calls fail long after the trouble`);
  const hasNoCulprit = scope === 'key' || scope === 'tenant' || scope === 'all' || effect === 'slow';
  if (hasNoCulprit && move === 'none' && outcome.hasMoved)
    throw new Error('bound: the trouble has moved shards');
  if (scope === 'key' && move === 'none') checkOtherKeys(scene, outcome);
  if (effect === 'slow' || effect === 'late' || lastsMs < LONG_MS || scope === 'key' || scope === 'tenant')
    return;
  checkHealth(outcome);
  if (scope === 'newcomer') checkNewcomer(scene, outcome);
  if (scope === 'release' && outcome.stoppedInTrouble.length > 1)
    throw new Error(
      `bound: a release that loads nothing has replaced ${outcome.stoppedInTrouble.length} workers`,
    );
}

/**
 * Checks that changes are lost only by a worker that had to exit. That worker must have tried for its whole
 * time limit, and must have named the unsaved shards in its error.
 */
function checkNothingIsLost({ lost, stoppedInTrouble }: StoreOutcome): void {
  const named = stoppedInTrouble
    .filter(({ tookMs }) => tookMs >= LEAST_CLOSE_MS)
    .flatMap(({ pod }) => pod.errors.flatMap(({ data }) => (data['unsaved'] ?? []) as { shard: number }[]));
  const unexcused = lost.filter(({ key }) => !named.some(({ shard }) => shard === shardOf(key, SHARDS)));
  if (unexcused.length > 0)
    throw new Error(`unsafe: planned moves have lost ${unexcused.length} acknowledged changes`);
}

/**
 * Checks that one bad key fails no call of other keys. Small pools are exempt, because there the queries that
 * wait for the bad key take all connections, which no worker can prevent.
 */
function checkOtherKeys({ pool }: StoreScene, { calls }: StoreOutcome): void {
  const failed = countFailed(calls.filter(({ key }) => key !== BAD_KEY));
  if (pool > 2 && failed > 0)
    throw new Error(`unserved: one bad key has failed ${failed} calls of other keys`);
}

function checkHealth({ said }: StoreOutcome): void {
  if (
    !said.some(({ ok, detail }) => !ok && (detail.includes(REFUSAL) || detail.includes('has not returned')))
  )
    throw new Error('untrue: no failed check has named the error of the store');
}

function checkNewcomer({ workers, lastsMs }: StoreScene, { calls, beganAtMs }: StoreOutcome): void {
  const during = calls.filter(({ atMs }) => atMs >= beganAtMs && atMs < beganAtMs + lastsMs);
  const failed = countFailed(during);
  if (failed > (MOST_FAILED_PART * during.length) / (workers + 1))
    throw new Error(`unserved: a worker without a store has failed ${failed} of ${during.length} calls`);
}

function countFailed(calls: readonly Call[]): number {
  return calls.filter(({ isPatient, isAcknowledged }) => isPatient && !isAcknowledged).length;
}
