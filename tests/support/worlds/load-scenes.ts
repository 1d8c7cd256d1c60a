// Draws ordinary troubles of a store, and plays them against a service on `stateByKey`.
import { SimRandom } from '../../../sim/world/random.ts';
import { CHECK, type KeyedService } from './keyed-service.ts';

/** In these scenes no worker is to blame. */
export const INNOCENT = [
  'unknownIds',
  'tenantDown',
  'cleanUpJob',
  'awayForAll',
  'slowForAll',
  'rush',
] as const;
/** In these, `w1` or the workers of release `v2` have a trouble of their own. */
export const GUILTY = [
  'oneIsSlow',
  'losesStore',
  'newcomerWithoutStore',
  'releaseWithoutStore',
  'brokenLoad',
  'slowRelease',
] as const;
const ERRORS = [
  () => new Error('no such document'),
  () => new TypeError('x is not a function'),
  () => Object.assign(new Error('connect ECONNREFUSED'), { code: 'ECONNREFUSED' }),
];

export function drawScene<const Kind extends string>(seed: number, kinds: readonly Kind[]) {
  const random = new SimRandom(seed, 'load scene');
  return {
    kind: kinds[seed % kinds.length]!,
    effect: random.pick(['refuses', 'hangs'] as const),
    error: random.below(ERRORS.length),
    check: random.chance(0.5),
    workers: 2 + random.below(3),
    everyMs: random.pick([40, 150]),
    badPart: random.pick([0.1, 0.5, 0.9]),
    electionAtMs: random.chance(0.3) ? random.below(16_000) : null,
  };
}

export type Scene = ReturnType<typeof drawScene<(typeof INNOCENT | typeof GUILTY)[number]>>;

export const optionsFor = ({ workers, check }: Scene) => ({
  ...{ keys: 60, shards: 12, workers, check },
  more: { save: undefined, idleMs: 600_000 },
});

/** Begins the scene's traffic and trouble. Resolves with the worker that has joined for the scene, if any. */
export async function begin(service: KeyedService, scene: Scene) {
  const { kind, effect, everyMs, badPart } = scene;
  const { random } = service.world.process('callers');
  let next = 0;
  // Releases that appear together have no trial.
  await service.world.advance(15_000);
  service.errorOf = ERRORS[scene.error]!;
  const isMixed = kind === 'unknownIds' || kind === 'tenantDown';
  service.callEvery(everyMs, () => `${isMixed && random.chance(badPart) ? 'bad' : 'new'}-${next++}`);
  await service.world.advance(2_000);
  service.trouble = (worker, key) => {
    if (key.startsWith('bad')) return kind === 'tenantDown' ? effect : 'refuses';
    const isHit = {
      awayForAll: true,
      losesStore: worker === 'w1',
      newcomerWithoutStore: worker === 'new',
      releaseWithoutStore: worker === 'new',
      brokenLoad: worker === 'new' && key !== CHECK,
    }[kind as string];
    return isHit === true ? effect : null;
  };
  service.extraMs = (worker, _call, key) =>
    ({
      slowForAll: 7_000,
      oneIsSlow: worker === 'w1' ? 3_000 : 0,
      slowRelease: worker === 'new' && key !== CHECK ? 12_000 : 0,
      // The check waits behind the loads, which keep returning.
      rush: worker === 'w1' ? (key === CHECK ? 20_000 : 2_000) : 0,
    })[kind as string] ?? 0;
  if (kind === 'cleanUpJob') {
    const keys = Array.from({ length: 8_000 }, (_, n) => `bad-${n}`);
    const deleted = keys.filter((key) => service.workers[0]!.owns('jobs', key) !== null);
    service.callEvery(30, () => deleted[next++ % deleted.length]!);
  }
  if (kind === 'newcomerWithoutStore') return service.join('new');
  return /Release|release|brokenLoad/.test(kind) ? service.join('new', 'v2') : undefined;
}

/** Lets the time pass, with the scene's election in it. */
export async function playFor({ world }: KeyedService, { electionAtMs }: Scene, ms: number) {
  await world.advance(electionAtMs ?? 0);
  if (electionAtMs !== null) {
    const { leaderId } = await world.call('cluster.status', {});
    world.nodes.find(({ process }) => process.host === leaderId)!.process.kill();
  }
  await world.advance(ms - (electionAtMs ?? 0));
}

export const epochsOf = ({ workers }: KeyedService) =>
  workers.map((w) => w.shards().map(({ epoch }) => epoch));

export async function dampedIn({ world }: KeyedService) {
  const { items } = await world.call('history.list', { event: 'damping_began' });
  return [...new Set(items.flatMap(({ brokers }) => brokers))];
}
