/**
 * The size limit of a run of records: this many bytes, or this fraction of the log if that is more. Within a
 * run, all records count as equally large.
 */
const RUN = { bytes: 4_096, part: 1 / 256 };

interface Run {
  records: number;
  bytes: number;
}

export type StoredRun = readonly [records: number, bytes: number];

/** The sizes of a log's payloads, in runs of records. */
export class SizeIndex {
  readonly #runs: Run[] = [];
  #bytes = 0;

  get bytes(): number {
    return Math.max(0, this.#bytes);
  }

  add(records: number, bytes: number): void {
    const last = this.#runs.at(-1);
    this.#bytes += bytes;
    if (last === undefined || last.bytes + bytes > Math.max(RUN.bytes, RUN.part * this.#bytes))
      this.#runs.push({ records, bytes });
    else {
      last.records += records;
      last.bytes += bytes;
    }
  }

  remove(records: number, side: 'first' | 'last'): void {
    const at = side === 'first' ? 0 : -1;
    for (let left = records, run = this.#runs.at(at); left > 0 && run; run = this.#runs.at(at)) {
      const removed = Math.min(left, run.records);
      const bytes = (run.bytes * removed) / run.records;
      left -= removed;
      run.records -= removed;
      run.bytes -= bytes;
      this.#bytes -= bytes;
      if (run.records === 0) this.#runs.splice(at, 1);
    }
  }

  /**
   * Returns the runs in short. Neighbours with records of about the same size are joined, as long as that shifts no
   * record's position by more than `RUN.bytes`.
   *
   * @param skipped - how many of the oldest records to leave out
   */
  summarize(skipped: number): StoredRun[] {
    const joined: [number, number][] = [];
    let shiftBytes = 0;
    let passed = 0;
    for (const run of this.#runs) {
      const records = Math.min(run.records, (passed += run.records) - skipped);
      if (records <= 0) continue;
      const bytes = (run.bytes * records) / run.records;
      const last = joined.at(-1);
      if (last !== undefined)
        shiftBytes += Math.abs(bytes - (records * (last[1] + bytes)) / (last[0] + records));
      if (last === undefined || shiftBytes > RUN.bytes) {
        joined.push([records, bytes]);
        shiftBytes = 0;
      } else {
        last[0] += records;
        last[1] += bytes;
      }
    }
    return joined.map(([records, bytes]) => [records, Math.round(bytes)]);
  }

  /** Returns how many of the oldest records can be removed while `keptBytes` remain. */
  recordsBeyond(keptBytes: number): number {
    let records = 0;
    let excess = this.#bytes - keptBytes;
    for (const run of this.#runs) {
      if (excess <= 0) break;
      records += excess >= run.bytes ? run.records : Math.floor((run.records * excess) / run.bytes);
      excess -= run.bytes;
    }
    return records;
  }
}
