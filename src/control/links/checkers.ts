import { compareStrings } from '../../../placement/model/index.ts';
import type { BrokerRow } from '../../state/index.ts';

/** The places of a broker's checkers in the ring, counted from its own. */
const NEIGHBOURS = [1, -1, 2];

/**
 * Chooses who checks a broker's address: its neighbours in a ring that is sorted by labels and zones. So a broker of its own
 * kind is among them, even if other groups of brokers are in separate networks on purpose.
 */
export class Checkers {
  #brokers: readonly BrokerRow[] = [];
  #ring: readonly string[] = [];
  #places = new Map<string, number>();

  /** @param brokers - the brokers that make checks, including `id` */
  of(id: string, brokers: readonly BrokerRow[]): string[] {
    if (brokers !== this.#brokers) this.#arrange(brokers);
    const place = this.#places.get(id) ?? 0;
    const near = NEIGHBOURS.map((step) => this.#ring.at((place + step) % this.#ring.length)!);
    return [...new Set(near)].filter((other) => other !== id);
  }

  #arrange(brokers: readonly BrokerRow[]): void {
    const isSame =
      brokers.length === this.#brokers.length && brokers.every((row, i) => row === this.#brokers[i]);
    this.#brokers = brokers;
    if (isSame) return;
    this.#ring = brokers
      .map(({ id, labels, zone }) => {
        const sorted = Object.entries(labels).sort(([a], [b]) => compareStrings(a, b));
        return { id, key: JSON.stringify([sorted, zone, id]) };
      })
      .sort((a, b) => compareStrings(a.key, b.key))
      .map(({ id }) => id);
    this.#places = new Map(this.#ring.map((id, place) => [id, place]));
  }
}
