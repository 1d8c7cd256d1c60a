/**
 * Term and checksum of each stored entry after the snapshot. Truncation and the chain of checksums depend on
 * them.
 */
export class LogTail {
  /** The index of the current snapshot; 0 without one. */
  #base = 0;
  /** The checksum of the last entry the snapshot covers; 0 if unknown. */
  #baseCrc = 0;
  #terms: number[] = [];
  #crcs: number[] = [];

  get base(): number {
    return this.#base;
  }

  get lastIndex(): number {
    return this.#base + this.#terms.length;
  }

  /**
   * Returns the term and checksum of an entry.
   * @param index Must be above `base`, and at most `lastIndex`.
   */
  at(index: number): { term: number; crc: number } {
    const offset = index - this.#base - 1;
    const term = this.#terms[offset];
    const crc = this.#crcs[offset];
    if (term === undefined || crc === undefined) throw new Error(`no entry ${index} in the log's tail`);
    return { term, crc };
  }

  /** The checksum that the next entry links to. */
  get lastCrc(): number {
    return this.#crcs.at(-1) ?? this.#baseCrc;
  }

  push(term: number, crc: number): void {
    this.#terms.push(term);
    this.#crcs.push(crc);
  }

  /** Drops all entries after `index`. */
  truncate(index: number): void {
    this.#terms.length = index - this.#base;
    this.#crcs.length = index - this.#base;
  }

  /** Drops all entries up to `index`, because a snapshot covers them. */
  dropTo(index: number): void {
    const covered = index - this.#base;
    if (covered === 0) return;
    this.#baseCrc = this.#crcs[covered - 1] ?? 0;
    this.#terms = this.#terms.slice(covered);
    this.#crcs = this.#crcs.slice(covered);
    this.#base = index;
  }
}
