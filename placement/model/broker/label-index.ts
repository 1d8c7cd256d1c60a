import { mayHold, type Ruled } from '../resource/constraints.ts';
import type { Broker } from './broker.ts';

/** Finds the brokers that may hold a resource, and visits only those that have a label that it requires. */
export class LabelIndex {
  readonly #brokers: readonly Broker[];
  /** The brokers with each label, under `key=value`. */
  readonly #labelled = new Map<string, Broker[]>();

  constructor(brokers: readonly Broker[]) {
    this.#brokers = brokers;
    for (const broker of brokers)
      for (const [key, value] of Object.entries(broker.labels ?? {})) {
        const label = `${key}=${value}`;
        const known = this.#labelled.get(label);
        if (known === undefined) this.#labelled.set(label, [broker]);
        else known.push(broker);
      }
  }

  /** Returns the brokers that meet the constraints of a resource, in the order in which they were given. */
  fitting(resource: Ruled): Broker[] {
    let candidates = this.#brokers;
    for (const [key, value] of Object.entries(resource.constraints?.brokers ?? {})) {
      const labelled = this.#labelled.get(`${key}=${value}`) ?? [];
      if (labelled.length < candidates.length) candidates = labelled;
    }
    return candidates.filter((broker) => mayHold(broker, resource));
  }
}
