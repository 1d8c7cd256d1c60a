/**
 * A circular list of items for each owner. Each list has a cursor, so a reader continues where the last
 * reader stopped.
 */
export class Rings {
  /** The number of items in each owner's list. */
  readonly size: Int32Array;
  readonly #head: Int32Array;
  readonly #next: Int32Array;
  readonly #previous: Int32Array;

  constructor({ owners, items }: { owners: number; items: number }) {
    this.size = new Int32Array(owners);
    this.#head = new Int32Array(owners);
    this.#next = new Int32Array(items);
    this.#previous = new Int32Array(items);
  }

  /** Adds an item to the owner's list. The new item has its turn after all other items. */
  add(owner: number, item: number): void {
    if (this.size[owner]!++ === 0) this.#head[owner] = this.#previous[item] = item;
    const head = this.#head[owner]!;
    this.#link(this.#previous[head]!, item);
    this.#link(item, head);
  }

  remove(owner: number, item: number): void {
    this.size[owner]!--;
    if (this.#head[owner] === item) this.#head[owner] = this.#next[item]!;
    this.#link(this.#previous[item]!, this.#next[item]!);
  }

  /** Returns the item at the owner's cursor, and advances the cursor. */
  turn(owner: number): number {
    const item = this.#head[owner]!;
    this.#head[owner] = this.#next[item]!;
    return item;
  }

  /** Returns the item at the owner's cursor, without advancing the cursor. */
  head(owner: number): number {
    return this.#head[owner]!;
  }

  /** Returns the item that follows the given item in its list. */
  after(item: number): number {
    return this.#next[item]!;
  }

  #link(first: number, second: number): void {
    this.#next[first] = second;
    this.#previous[second] = first;
  }
}
