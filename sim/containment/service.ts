import type { Clock } from '../../src/platform/clock.ts';
import { sleep } from '../../src/platform/waits.ts';
import type { Fleet, Pod, Program } from '../services/fleet.ts';
import type { SimWorld } from '../world/world.ts';
import type { Scene } from './scene.ts';

/** How often a handler does a piece of work, ms. */
export const WORK_EVERY_MS = 250;

/** The program of a scene's workers. It fails as the scene says, and notes which shards do their work. */
export class TroubledService {
  isTroubled = false;
  readonly shards: readonly string[];
  readonly #world: SimWorld;
  readonly #fleet: Fleet;
  readonly #scene: Scene;
  readonly #workedAtMs = new Map<string, number>();
  #badMachine: Pod | undefined;

  constructor(world: SimWorld, fleet: Fleet, scene: Scene) {
    this.#world = world;
    this.#fleet = fleet;
    this.#scene = scene;
    this.shards = Object.entries(scene.shards).flatMap(([resource, count]) =>
      Array.from({ length: count }, (_, shard) => `stream:${resource}/${shard}`),
    );
  }

  isServed(shard: string): boolean {
    return this.#world.nowMs - (this.#workedAtMs.get(shard) ?? -Infinity) <= 2 * WORK_EVERY_MS;
  }

  /** Whether the cause is not in the shard itself. */
  isHealthy(shard: string): boolean {
    const { scope } = this.#scene.cause;
    if (scope === 'shard') return shard !== 'stream:job/0';
    return scope === 'resource' ? !shard.startsWith('stream:job/') : scope !== 'all';
  }

  createProgram(pod: Pod, clock: Clock): Program {
    const { shards, activationMs, cause } = this.#scene;
    this.#badMachine ??= pod;
    return {
      resources: Object.fromEntries(Object.entries(shards).map(([name, count]) => [name, { shards: count }])),
      onActivate: () => sleep(clock, activationMs).then(() => new Set()),
      onDeactivate: () => {},
      onShard: async ({ resource, shard, signal }) => {
        const name = `stream:${resource}/${shard}`;
        for (; !signal.aborted; await sleep(clock, WORK_EVERY_MS)) {
          if (!this.#fails(pod, name)) this.#workedAtMs.set(name, this.#world.nowMs);
          else if (cause.effect === 'crashes') this.#fleet.crash(pod);
          else throw new Error('the work has failed');
        }
      },
    };
  }

  #fails(pod: Pod, shard: string): boolean {
    if (!this.isTroubled || pod.release.name === 'hotfix') return false;
    const { scope } = this.#scene.cause;
    if (scope === 'machine') return pod === this.#badMachine;
    return scope === 'release' ? pod.release.name === 'broken' : !this.isHealthy(shard);
  }
}
