// Chooses the rate of each broker. A rate has one owner at a time, and a run starts a copy only on brokers whose rate it owns.
import type { Claims } from './claims.ts';
import type { Cluster } from '../polls/cluster.ts';
import type { Neighbours, Use } from './neighbours.ts';
import { idOf, valueOf, type Claim, type Setting } from './settings.ts';

/** The rate that is to be in force on a broker. Its `values` are empty if the run must not write it. */
export interface Rate extends Claim {
  /** `Infinity` if the rate is somebody else's, and is hidden. */
  readonly bytes: number;
  /** The limit that somebody else has set on the broker or as a default, or `Infinity` if none is known. */
  readonly theirs: number;
  /**
   * - `run`: the run owns the rate, and sets its `--throttle`, or a lower limit that the broker already has.
   * - `other`: another reassignment has set the rate, so it stays.
   * - `hidden`: Kafka does not show the value of an existing limit. It could not be given back, so it stays.
   */
  readonly owner: 'run' | 'other' | 'hidden';
  /** How other reassignments use the broker, if they do. */
  readonly use: Use | undefined;
}

/** Chooses the rates of brokers for one process. */
export class BrokerRates {
  /** The most bytes in a second that the run wants a broker to spend. */
  readonly #throttleBytes: number;
  readonly #claims: Claims;
  readonly #neighbours: Neighbours;
  /**
   * The rates that this process has set, by `idOf`. Some releases of Kafka hide a rate's value, and then
   * only this map has it.
   */
  readonly #set = new Map<string, string>();

  constructor(throttleBytes: number, claims: Claims, neighbours: Neighbours) {
    this.#throttleBytes = throttleBytes;
    this.#claims = claims;
    this.#neighbours = neighbours;
  }

  noteSet(rate: Claim): void {
    if (rate.values.length > 0) this.#set.set(idOf(rate), rate.values.join());
  }

  noteAllRemoved(): void {
    this.#set.clear();
  }

  /** Brokers up to Kafka 3.8 ignore a default rate (KAFKA-10190), so even a default is set on each broker. */
  choose(rate: Setting, cluster: Cluster): Rate {
    const use = this.#neighbours.useOf(rate.name);
    const value = valueOf(rate, cluster);
    const before = this.#claims.foreignRate(rate, cluster);
    const theirs = Number(before ?? cluster.defaults.get(rate.key) ?? Infinity);
    const isTaken = use !== undefined && value !== undefined && !this.#claims.isInForce(rate, cluster);
    if (isTaken || before === null) {
      const owner = isTaken ? 'other' : 'hidden';
      return { ...rate, use, owner, values: [], theirs: Infinity, bytes: Number(value ?? Infinity) };
    }
    const bytes = Math.min(theirs, this.#throttleBytes);
    return { ...rate, use, owner: 'run', values: [String(bytes)], theirs, bytes, before };
  }

  /** Whether the run owns the rate, and the broker has another value than the chosen one. */
  lacks(rate: Rate, cluster: Cluster): boolean {
    const value = cluster.brokers === null ? null : valueOf(rate, cluster);
    return rate.owner === 'run' && Number(value === null ? this.#set.get(idOf(rate)) : value) !== rate.bytes;
  }
}
