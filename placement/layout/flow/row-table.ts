/** Stores rows of numbers, and equal rows only once. A row is named by the index at which it begins, which is never 0. */
export class RowTable {
  values: Float64Array<ArrayBuffer>;
  /** The row that `store` stores. */
  readonly draft: Float64Array;
  readonly #draftWords: Int32Array;
  readonly #rowOfHash = new Map<number, number>();
  #end = 1;

  constructor(width: number) {
    this.draft = new Float64Array(width);
    this.#draftWords = new Int32Array(this.draft.buffer);
    this.values = new Float64Array(16 * width);
  }

  /** How many numbers the rows have together. */
  get size(): number {
    return this.#end - 1;
  }

  clear(): void {
    this.#rowOfHash.clear();
    this.#end = 1;
  }

  /** Returns the row that equals `draft`, and adds it if there is none. */
  store(): number {
    const words = this.#draftWords;
    let hash = 0;
    for (let i = 0; i < words.length; i++) hash = Math.imul((hash >>> 15) ^ hash ^ words[i]!, 0x2c1b3c6d);
    const found = this.#rowOfHash.get(hash >> 2);
    if (found !== undefined && this.#isDraft(found)) return found;
    const row = this.#end;
    this.#end += this.draft.length;
    if (this.#end > this.values.length)
      this.values = new Float64Array(
        this.values.buffer.transferToFixedLength(2 * this.#end * Float64Array.BYTES_PER_ELEMENT),
      );
    this.values.set(this.draft, row);
    this.#rowOfHash.set(hash >> 2, row);
    return row;
  }

  #isDraft(row: number): boolean {
    const { draft, values } = this;
    for (let i = 0; i < draft.length; i++) if (values[row + i] !== draft[i]) return false;
    return true;
  }
}
