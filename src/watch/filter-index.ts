import type { AssignmentRow, Change } from '../state/index.ts';
import { resourceOfRow, type WatchFilter } from './filter.ts';

/** The index key for filters that want all resources. No real resource has this key. */
const ALL_RESOURCES = '*';

type Index<Item> = Map<string, Set<Item>>;

/** An index of watch filters, which finds those that may want a change without testing the others. */
export class FilterIndex<Item extends { readonly filter: WatchFilter }> {
  readonly #byBroker: Index<Item> = new Map();
  readonly #byResource: Index<Item> = new Map();
  readonly #withOtherBrokers = new Set<Item>();

  add(item: Item): void {
    for (const [index, key] of this.#placesOf(item.filter)) index.getOrInsert(key, new Set()).add(item);
    if (item.filter.otherBrokers !== false) this.#withOtherBrokers.add(item);
  }

  delete(item: Item): void {
    for (const [index, key] of this.#placesOf(item.filter)) {
      index.get(key)?.delete(item);
      if (index.get(key)?.size === 0) index.delete(key);
    }
    this.#withOtherBrokers.delete(item);
  }

  /**
   * Visits every item that wants the change. It may visit an item twice, and may visit a few that do not want
   * it.
   */
  visit(change: Change, visit: (item: Item) => void): void {
    switch (change.kind) {
      case 'assignment':
        this.#visitRow(change.assignment, visit);
        if (change.previous !== null) this.#visitRow(change.previous, visit);
        return;
      case 'removed':
        return this.#visitRow(change.previous, visit);
      case 'broker':
        return this.#visitBroker(change.broker.id, visit);
      case 'brokerRemoved':
        return this.#visitBroker(change.id, visit);
      case 'resource':
        return this.#visitResource(`${change.resource.kind}:${change.resource.name}`, visit);
      case 'resourceRemoved':
        return this.#visitResource(change.resource, visit);
      case 'layout':
      case 'stops':
      case 'policy':
    }
  }

  #placesOf({ broker, resources }: WatchFilter): (readonly [Index<Item>, string])[] {
    const wantsAll = resources === 'all' || (resources === undefined && broker === undefined);
    const keys = wantsAll ? [ALL_RESOURCES] : (resources ?? []);
    const places = [...keys].map((key) => [this.#byResource, key] as const);
    return broker === undefined ? places : [...places, [this.#byBroker, broker]];
  }

  /**
   * Visits the items that may want a row. A move's destination needs no special case, since it is among the
   * replicas.
   */
  #visitRow(row: AssignmentRow, visit: (item: Item) => void): void {
    for (const id of row.replicas) this.#byBroker.get(id)?.forEach(visit);
    if (this.#byResource.size > 0) this.#visitResource(resourceOfRow(row), visit);
  }

  #visitBroker(id: string, visit: (item: Item) => void): void {
    this.#withOtherBrokers.forEach(visit);
    this.#byBroker.get(id)?.forEach(visit);
  }

  #visitResource(key: string, visit: (item: Item) => void): void {
    this.#byResource.get(key)?.forEach(visit);
    this.#byResource.get(ALL_RESOURCES)?.forEach(visit);
  }
}
