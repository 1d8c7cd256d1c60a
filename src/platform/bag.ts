/**
 * Values that come and go quickly, such as those of running requests, in the order of their arrival.
 *
 * A busy `Set` keeps replacing its table, and each old table still points to its values and to the next table. Once one of
 * them is in V8's old generation, that chain keeps every later request alive until a full collection. So the set holds only
 * small boxes, which are emptied.
 */
export class Bag<T extends object> {
  readonly #boxes = new Set<{ value: T | null }>();

  get size(): number {
    return this.#boxes.size;
  }

  /** Returns a function that removes the value. */
  add(value: T): () => void {
    const box: { value: T | null } = { value };
    this.#boxes.add(box);
    return () => {
      this.#boxes.delete(box);
      box.value = null;
    };
  }

  *[Symbol.iterator](): Generator<T> {
    for (const { value } of this.#boxes) yield value!;
  }
}
