import { constraintsRow, entryOf, type Broker, type Policy, type Resource } from '../../model/index.ts';
import { BrokerTable } from '../input/brokers.ts';

/** A pool is narrow if it has at most this part of all brokers. A wider one is cheaper with shared columns. */
const NARROW = 1 / 8;

/** The pools that reports count in. A pool costs about as much as the brokers that it has. */
export class Pools {
  readonly brokers: BrokerTable;
  readonly policy: Policy;
  readonly #byResource = new WeakMap<Resource, BrokerTable>();
  readonly #byRules = new Map<string, BrokerTable>();
  readonly #byBrokers = new Map<string, BrokerTable>();

  constructor(brokers: readonly Broker[], policy: Policy) {
    this.brokers = new BrokerTable(brokers);
    this.policy = policy;
  }

  /** How many different rules have been asked for. Their pools are kept. */
  get size(): number {
    return this.#byRules.size;
  }

  /** Returns the pool of a resource. Resources share a pool if their rules come to the same. */
  of(resource: Resource): BrokerTable {
    let pool = this.#byResource.get(resource);
    if (pool === undefined) this.#byResource.set(resource, (pool = this.#find(resource)));
    return pool;
  }

  #find(resource: Resource): BrokerTable {
    const { constraints, durable } = resource;
    const leaderZones = resource.leaderZones ?? this.policy.leaderZones;
    const keyOf = (brokers: unknown): string => JSON.stringify([brokers, leaderZones, durable]);
    return entryOf(this.#byRules, keyOf(constraints && constraintsRow(constraints)), () => {
      const fitting = this.brokers.fitting(resource);
      return entryOf(this.#byBrokers, keyOf(fitting.map(({ id }) => id)), () => {
        const isNarrow = fitting.length <= NARROW * this.brokers.nowhere;
        return (isNarrow ? this.brokers.narrowedTo(fitting) : this.brokers).poolOf(resource, this.policy);
      });
    });
  }
}
