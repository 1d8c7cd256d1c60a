// A service of eight shards in each condition, with what its callers see and what must be said of it.
import { ServiceWorld } from './worlds/service-world.ts';

interface Scene {
  readonly name: string;
  readonly cause: string | null;
  readonly condition: string;
  /** How many of the shards are in that condition. The others are served. */
  readonly shards: number;
  /** Whether requests to those succeed. */
  readonly answers: boolean;
  readonly alerts: readonly string[];
  readonly play: (world: ServiceWorld) => Promise<unknown>;
}

export const SHARED = { resources: { jobs: { shards: 8, exclusive: false } } };
const UNSERVED = { condition: 'unserved', answers: false, alerts: ['EvenkeelShardsUnserved'] };
const FAILING = { ...UNSERVED, alerts: [...UNSERVED.alerts, 'EvenkeelWorkersFail'] };

export function cutOff(world: ServiceWorld, ids: readonly string[], isCut = true): void {
  for (const id of ids)
    for (const node of ['n1', 'n2', 'n3']) {
      world.network.setCut(id, node, isCut);
      world.network.setCut(node, id, isCut);
    }
}

export const SCENES: readonly Scene[] = [
  {
    name: 'all is well',
    cause: null,
    condition: 'served',
    shards: 8,
    answers: true,
    alerts: [],
    play: (world) => world.workers(['w1', 'w2']),
  },
  {
    name: 'onActivate hangs on one worker',
    cause: 'slow_activation',
    shards: 4,
    ...UNSERVED,
    play: (world) =>
      world.worker('w1').then(() => world.worker('w2', { onActivate: () => new Promise(() => {}) })),
  },
  {
    name: 'the handlers of the only worker throw',
    cause: 'handler_fails',
    shards: 8,
    ...FAILING,
    play: (world) =>
      world.worker('w1', {
        onActivate: () => Promise.reject(new Error('no `database`\u001b[2J\n    at connect')),
      }),
  },
  {
    name: 'the last worker has crashed',
    cause: 'no_worker',
    shards: 8,
    ...FAILING,
    play: async (world) => (await world.workers(['w1']))[0].process.kill(),
  },
  {
    name: 'the last worker has closed',
    cause: 'scaled_to_zero',
    condition: 'unwanted',
    shards: 8,
    answers: false,
    alerts: [],
    play: async (world) => world.outcome((await world.workers(['w1']))[0].close()),
  },
  {
    name: 'the last worker has restarted without the resource',
    cause: 'scaled_to_zero',
    condition: 'unwanted',
    shards: 8,
    answers: false,
    alerts: [],
    async play(world) {
      await world.outcome((await world.workers(['w1']))[0].close());
      await world.worker('w1', { resources: { mail: { shards: 1 } } });
    },
  },
  {
    name: 'the owners of a non-exclusive resource are cut off',
    cause: 'owner_cut_off',
    condition: 'unknown',
    shards: 8,
    answers: true,
    alerts: ['EvenkeelShardsInDoubt'],
    play: (world) => world.workers(['w1', 'w2'], SHARED).then(() => cutOff(world, ['w1', 'w2'])),
  },
  {
    name: 'the quorum is lost',
    cause: 'no_quorum',
    condition: 'unknown',
    shards: 8,
    answers: false,
    alerts: ['EvenkeelClusterDown', 'EvenkeelNoLeader'],
    play: (world) =>
      world.workers(['w1', 'w2']).then(() => world.nodes.slice(1).forEach((life) => world.kill(life))),
  },
];

/** Plays a scene until it has lasted 20 s. */
export async function played({ play }: Scene): Promise<ServiceWorld> {
  const world = await ServiceWorld.start();
  await play(world);
  await world.advance(20_000);
  return world;
}
