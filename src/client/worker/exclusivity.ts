import { EvenkeelError } from '../../errors.ts';
import type { WatchedAssignment } from '../../protocol/index.ts';
import type { WorkerResource } from './options.ts';

/**
 * Returns whether a worker tells the cluster that it understands `exclusive: false`. That statement covers
 * all its resources. So a worker with `exclusive: true` on some resource makes it only if it also declares a
 * non-exclusive one.
 */
export function statesNonExclusive(resources: readonly WorkerResource[]): boolean {
  const declared = resources.map(({ exclusive }) => exclusive);
  return declared.includes(false) || !declared.includes(true);
}

/**
 * Tracks whether one resource of a worker is exclusive, from its rows and from what the program has declared.
 */
export class Exclusivity {
  readonly #resource: WorkerResource;
  readonly #onDiffers: (error: EvenkeelError) => void;
  /**
   * Whether the cluster has the resource as exclusive, according to the last row. Before the first row, the
   * program's declaration counts.
   */
  #inCluster: boolean;
  #hasReported = false;

  constructor(resource: WorkerResource, onDiffers: (error: EvenkeelError) => void) {
    this.#resource = resource;
    this.#onDiffers = onDiffers;
    this.#inCluster = resource.exclusive ?? true;
  }

  /** Whether the cluster promises that a shard never has two owners. */
  get isPromised(): boolean {
    return this.#inCluster;
  }

  /** Whether the worker serves the shards only with a lease. */
  get needsLease(): boolean {
    return this.#inCluster || this.#resource.exclusive === true;
  }

  /**
   * Takes the setting from a row, and reports once if it differs from the declaration. Call it before the
   * row's shard is served.
   */
  see(row: WatchedAssignment): void {
    const { key, exclusive: declared = null } = this.#resource;
    this.#inCluster = row.exclusive !== false;
    if (declared === null || declared === this.#inCluster || this.#hasReported) return;
    this.#hasReported = true;
    const message = declared
      ? `${key} is declared with exclusive: true, but the cluster has it as not exclusive, which cannot be undone. ` +
        'This worker stops without a lease, but other workers may serve a shard beside it'
      : `${key} is declared with exclusive: false, but the cluster has it as exclusive, so its shards need a lease. ` +
        `To change that, run \`evenkeel resource alter ${key} --no-exclusive\``;
    this.#onDiffers(new EvenkeelError('conflict', message, { resource: key }));
  }
}
