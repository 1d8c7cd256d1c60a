/**
 * A first-in, first-out queue with operations in constant time. `Array.prototype.shift` is slow for arrays of
 * more than some 10,000 items, because it moves every item.
 */
export class Queue<T> {
  #items: (T | undefined)[] = [];
  #start = 0;

  get size(): number {
    return this.#items.length - this.#start;
  }

  /** Returns the item at a place, where 0 is the oldest. */
  at(place: number): T | undefined {
    return this.#items[this.#start + place];
  }

  push(item: T): void {
    this.#items.push(item);
  }

  /** Removes and returns the oldest item. */
  shift(): T | undefined {
    if (this.size === 0) return undefined;
    const item = this.#items[this.#start];
    this.#items[this.#start++] = undefined;
    if (this.#start >= this.size) {
      this.#items = this.#items.slice(this.#start);
      this.#start = 0;
    }
    return item;
  }

  /** Returns the items, the oldest first. */
  list(): T[] {
    return this.#items.slice(this.#start) as T[];
  }
}
