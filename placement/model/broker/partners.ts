import { mayHold, type Ruled } from '../resource/constraints.ts';
import type { Resource } from '../resource/resource.ts';
import type { Broker } from './broker.ts';

/**
 * Tells which links between brokers a replicated shard could need. Two brokers are *partners* if both may have copies of
 * the same durable resource with more than one copy. Other brokers may be in separate networks on purpose.
 */
export class Partners {
  /** One resource for each distinct set of constraints. */
  readonly #replicated: readonly Ruled[];

  constructor(resources: Iterable<Resource>) {
    const distinct = new Map<string, Ruled>();
    for (const each of resources)
      if (each.durable && each.replicationFactor > 1)
        distinct.set(JSON.stringify(each.constraints ?? null), each);
    this.#replicated = [...distinct.values()];
  }

  /** Whether the broker may have a copy of any such resource. */
  includes(broker: Broker): boolean {
    return this.are(broker, broker);
  }

  are(a: Broker | undefined, b: Broker | undefined): boolean {
    if (a === undefined || b === undefined) return false;
    return this.#replicated.some((resource) => mayHold(a, resource) && mayHold(b, resource));
  }
}
