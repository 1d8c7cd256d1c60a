import { RaftInvariantError } from '../errors.ts';
import type { StoredState } from '../storage.ts';
import type { Configuration, Entry, Snapshot } from '../types.ts';
import { decodeConfiguration } from './configuration.ts';

/**
 * The log in memory: all entries since the last snapshot and some before it. It also tracks which entries are
 * on disk.
 *
 * Invariants: offset ≤ snapshotIndex ≤ commitIndex ≤ lastIndex; durableIndex ≤ lastIndex; claim < unwritten ≤
 * lastIndex + 1.
 */
export class RaftLog {
  #entries: Entry[];
  /** The index before `#entries[0]`; its term is `#offsetTerm`. */
  #offset: number;
  #offsetTerm: number;
  /** The bytes of entry data in `#entries`. */
  #bytes = 0;
  #snapshot: Snapshot | null;
  #commit: number;
  #unwritten: number;
  #durable: number;
  /**
   * The last index that the current write makes durable; 0 if no write is under way. Truncation lowers it
   * (hazard 19).
   */
  #claim = 0;
  readonly #configurations: ConfigurationHistory;

  constructor(stored: StoredState, first: Configuration) {
    this.#snapshot = stored.snapshot;
    this.#entries = [...stored.entries];
    this.#offset = stored.snapshot?.meta.index ?? 0;
    this.#offsetTerm = stored.snapshot?.meta.term ?? 0;
    this.#configurations = new ConfigurationHistory(
      this.#offset,
      stored.snapshot?.meta.configuration ?? first,
    );
    this.#configurations.note(this.#entries);
    this.#bytes = this.bytesBetween(this.#offset, this.lastIndex);
    this.#durable = this.lastIndex;
    this.#unwritten = this.lastIndex + 1;
    this.#commit = Math.max(this.#offset, Math.min(stored.hardState.commit, this.lastIndex));
    this.#entries.forEach((entry, at) =>
      this.#assertFollows(entry, this.#offset + at, this.#entries[at - 1]?.term ?? this.#offsetTerm),
    );
  }

  get firstIndex(): number {
    return this.#offset + 1;
  }

  get lastIndex(): number {
    return this.#offset + this.#entries.length;
  }

  /** The bytes of entry data in memory. */
  get bytes(): number {
    return this.#bytes;
  }

  get lastTerm(): number {
    return this.#entries.at(-1)?.term ?? this.#offsetTerm;
  }

  get commitIndex(): number {
    return this.#commit;
  }

  get durableIndex(): number {
    return this.#durable;
  }

  get snapshot(): Snapshot | null {
    return this.#snapshot;
  }

  get snapshotIndex(): number {
    return this.#snapshot?.meta.index ?? 0;
  }

  /** The newest configuration in the log, committed or not (paper, section 6). */
  get configuration(): Configuration {
    return this.#configurations.newest.configuration;
  }

  get configurationIndex(): number {
    return this.#configurations.newest.index;
  }

  configurationAt(index: number): Configuration {
    return this.#configurations.at(index);
  }

  /** Returns null if the entry is compacted or does not exist. */
  termAt(index: number): number | null {
    if (index === this.#offset) return this.#offsetTerm;
    return this.#entries[index - this.#offset - 1]?.term ?? null;
  }

  /**
   * Whether a log with this end is at least as new as this one: by term, then by index (paper, 5.4.1; hazard
   * 12).
   */
  isUpToDate(lastIndex: number, lastTerm: number): boolean {
    return lastTerm > this.lastTerm || (lastTerm === this.lastTerm && lastIndex >= this.lastIndex);
  }

  /**
   * Returns the last index up to `index` whose term is at most `term`: two logs may match up to there.
   * Returns 0 if that is before the start of this log.
   */
  lastIndexWithTermAtMost(index: number, term: number): number {
    if (index < this.#offset || this.#offsetTerm > term) return 0;
    let low = this.#offset;
    let high = Math.min(index, this.lastIndex);
    while (low < high) {
      const middle = low + Math.ceil((high - low) / 2);
      if ((this.termAt(middle) ?? 0) <= term) low = middle;
      else high = middle - 1;
    }
    return low;
  }

  append(entries: readonly Entry[]): void {
    for (const entry of entries) {
      this.#assertFollows(entry, this.lastIndex, this.lastTerm);
      this.#entries.push(entry);
      this.#bytes += entry.data.length;
    }
    this.#configurations.note(entries);
  }

  /** Removes the entry at `index` and all after it. They no longer count as durable. */
  truncateFrom(index: number): void {
    if (index <= this.#commit)
      throw new RaftInvariantError(`truncation at ${index}, but entries up to ${this.#commit} are committed`);
    this.#bytes -= this.bytesBetween(index - 1, this.lastIndex);
    this.#entries.length = index - this.#offset - 1;
    this.#configurations.truncateFrom(index);
    this.#unwritten = Math.min(this.#unwritten, index);
    this.#forgetDurableAfter(index - 1);
  }

  commitTo(index: number): void {
    if (index > this.lastIndex)
      throw new RaftInvariantError(`commit index ${index}, but the log ends at ${this.lastIndex}`);
    if (index > this.#commit) this.#commit = index;
  }

  /** Returns entries from `from` to `upTo` within both limits, but always at least one if there is one. */
  slice(from: number, upTo: number, limits: { maxEntries: number; maxBytes: number }): readonly Entry[] {
    const start = from - this.#offset - 1;
    if (start < 0)
      throw new RaftInvariantError(`entry ${from} is compacted: the log starts at ${this.firstIndex}`);
    const end = Math.min(upTo - this.#offset, this.#entries.length, start + limits.maxEntries);
    let bytes = 0;
    let at = start;
    for (; at < end; at++) {
      bytes += this.#entries[at]?.data.length ?? 0;
      if (bytes > limits.maxBytes && at > start) break;
    }
    return this.#entries.slice(start, at);
  }

  /** Bytes of entry data in (from, to]. */
  bytesBetween(from: number, to: number): number {
    let bytes = 0;
    for (let index = from + 1; index <= to; index++)
      bytes += this.#entries[index - this.#offset - 1]?.data.length ?? 0;
    return bytes;
  }

  /**
   * Replaces the whole log with a leader's snapshot. Until it is written, only the entries committed before
   * count as durable.
   */
  install(snapshot: Snapshot): void {
    const { index, term, configuration } = snapshot.meta;
    if (index <= this.#commit)
      throw new RaftInvariantError(`snapshot at ${index}, but entries up to ${this.#commit} are committed`);
    this.#forgetDurableAfter(this.#commit);
    this.#entries = [];
    this.#offset = index;
    this.#offsetTerm = term;
    this.#bytes = 0;
    this.#snapshot = snapshot;
    this.#commit = index;
    this.#unwritten = index + 1;
    this.#configurations.reset(index, configuration);
  }

  /**
   * Adopts this member's own snapshot and drops the entries behind it except the `trailing` ones, and those after
   * `needed`. The snapshot never exceeds the applied index (hazard 26).
   */
  compact(
    snapshot: Snapshot,
    trailing: { maxEntries: number; maxBytes: number },
    needed = snapshot.meta.index,
  ): void {
    const { index, term } = snapshot.meta;
    if (index > this.#commit || this.termAt(index) !== term)
      throw new RaftInvariantError(`snapshot at ${index}@${term} does not match this log`);
    this.#snapshot = snapshot;
    this.#unwritten = Math.max(this.#unwritten, index + 1);
    this.#configurations.compact(index);
    const offset = Math.min(this.#trailingOffset(index, trailing), Math.max(needed, this.#offset));
    this.#offsetTerm = this.termAt(offset) ?? this.#offsetTerm;
    this.#bytes -= this.bytesBetween(this.#offset, offset);
    this.#entries = this.#entries.slice(offset - this.#offset);
    this.#offset = offset;
  }

  #trailingOffset(index: number, { maxEntries, maxBytes }: { maxEntries: number; maxBytes: number }): number {
    const least = Math.max(this.#offset, index - maxEntries);
    let offset = index;
    for (let bytes = 0; offset > least; offset -= 1) {
      bytes += this.#entries[offset - this.#offset - 1]?.data.length ?? 0;
      if (bytes > maxBytes) break;
    }
    return offset;
  }

  /** Takes the entries for the next write. They count as durable after `written`. */
  takeUnwritten(limits: { maxEntries: number; maxBytes: number }): readonly Entry[] {
    const entries = this.slice(this.#unwritten, this.lastIndex, limits);
    this.#unwritten += entries.length;
    this.#claim = this.#unwritten - 1;
    return entries;
  }

  get hasUnwritten(): boolean {
    return this.#unwritten <= this.lastIndex;
  }

  /** The last index that the current write makes durable, if the log still has it. */
  get claimedIndex(): number {
    return this.#claim;
  }

  written(): void {
    this.#durable = Math.max(this.#durable, this.#claim);
    this.#claim = 0;
  }

  #forgetDurableAfter(index: number): void {
    this.#durable = Math.min(this.#durable, index);
    this.#claim = Math.min(this.#claim, index);
  }

  #assertFollows(entry: Entry, index: number, term: number): void {
    if (entry.index !== index + 1 || entry.term < term) {
      throw new RaftInvariantError(`entry ${entry.index}@${entry.term} cannot follow ${index}@${term}`);
    }
  }
}

interface Placed {
  readonly index: number;
  readonly configuration: Configuration;
}

/**
 * The configurations in the log and its snapshot. The newest is in force; truncating the log undoes it
 * (hazard 27).
 */
export class ConfigurationHistory {
  /** Ascending by index, never empty. */
  #placed: Placed[];

  constructor(index: number, configuration: Configuration) {
    this.#placed = [{ index, configuration }];
  }

  get newest(): Placed {
    const newest = this.#placed.at(-1);
    if (newest === undefined) throw new RaftInvariantError('no configuration');
    return newest;
  }

  at(index: number): Configuration {
    const placed = this.#placed.findLast((each) => each.index <= index);
    if (placed === undefined) throw new RaftInvariantError(`the configuration at ${index} was compacted`);
    return placed.configuration;
  }

  note(entries: readonly Entry[]): void {
    for (const { kind, index, data } of entries) {
      if (kind === 'config') this.#placed.push({ index, configuration: decodeConfiguration(data) });
    }
  }

  truncateFrom(index: number): void {
    while (this.#placed.length > 1 && this.newest.index >= index) this.#placed.pop();
  }

  /** Drops the configurations that only entries before `index` need. */
  compact(index: number): void {
    const base = this.#placed.findLastIndex((each) => each.index <= index);
    this.#placed.splice(0, base);
  }

  reset(index: number, configuration: Configuration): void {
    this.#placed = [{ index, configuration }];
  }
}
