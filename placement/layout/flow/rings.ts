/** Circular lists of items, one for each owner. A reader continues where the last one stopped. */
export class Rings {
  /** By owner. */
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

  /** Adds an item, which has its turn after all others. */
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

  /** Returns the item whose turn it is, and moves on. */
  turn(owner: number): number {
    const item = this.#head[owner]!;
    this.#head[owner] = this.#next[item]!;
    return item;
  }

  /** The item whose turn it is. */
  head(owner: number): number {
    return this.#head[owner]!;
  }

  /** The item whose turn comes next. */
  after(item: number): number {
    return this.#next[item]!;
  }

  #link(first: number, second: number): void {
    this.#next[first] = second;
    this.#previous[second] = first;
  }
}
