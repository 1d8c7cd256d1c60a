import type { Clock } from '../../platform/clock.ts';
import { ResettableTimer } from '../../platform/resettable-timer.ts';
import { reviewDeparture, type Leaving } from './departure-review.ts';
import type { SaveRecord } from './save-record.ts';

const REVIEW_MS = 50;
/** The nodes count as away if they answer no heartbeat for this long after a turn was announced, ms. */
const ANSWER_MS = 500;

interface Options {
  readonly clock: Clock;
  readonly saves: SaveRecord;
  /** The worker's shards, by id. */
  readonly shards: ReadonlyMap<string, Leaving>;
  readonly handOverMs: number;
  /** When the worker gives up the keys that are still unsaved. */
  readonly endMs: number;
  /** Whether the shards leave in turn. A hand-over that takes long before its saves must not wait for others. */
  readonly takesTurns: boolean;
  readonly isConnected: () => boolean;
  /** Called when `isAlone` has changed. */
  readonly onAloneChange: () => void;
  /** Called when the cluster should hear at once which shards may leave. */
  readonly onChange: () => void;
}

/**
 * Decides when each shard of a stopping worker leaves. A shard is not served while its keys are saved, so it
 * stays until the store is about to reach them. A shard whose saves are stuck is served again.
 *
 * Neither may cost a save. So the store always has work, and at the *last call* all shards leave together:
 * that is when the time left is just what their requests and saves need.
 *
 * The turns also end when many saves fail or stall, since a change that is taken during an outage may be lost at the exit.
 * A store that pauses, is very slow or refuses one tenant looks the same. That loses no change, but callers wait longer.
 *
 * Only the nodes can begin a turn. So the turns end when they are away, and all shards begin to save while the lease lasts.
 * An election or a lack of CPU looks the same. Callers then wait longer, and a shard may be activated once more before it moves.
 */
export class Departure {
  /** The ids of the shards that the cluster should not move yet. */
  readonly later = new Set<string>();
  readonly #options: Options;
  readonly #timer: ResettableTimer;
  readonly #letGoAtMs = new Map<string, number>();
  /** Whether any shard has had to wait for its turn. */
  readonly #hasTurns: boolean;
  /**
   * When the worker told the nodes which shards leave next, if they have not answered yet. Otherwise it is
   * `Infinity`.
   */
  #announcedAtMs = Infinity;
  #isAlone = false;

  constructor(options: Options) {
    this.#options = options;
    this.#timer = new ResettableTimer(options.clock);
    options.saves.noteStop(options.endMs);
    for (const [id, { savableKeys }] of options.shards)
      if (options.takesTurns && savableKeys > 0) this.later.add(id);
    this.#review();
    this.#hasTurns = this.later.size > 0;
    this.#timer.set(() => this.#tick(), REVIEW_MS);
  }

  /** Whether the worker must save its shards without being told to. Those that stay are served again once the nodes answer. */
  get isAlone(): boolean {
    return this.#isAlone;
  }

  /** Whether shards are still leaving in turn, or are served while their saves are stuck. */
  get isUnderWay(): boolean {
    const { saves, shards } = this.#options;
    if (saves.isLastCall) return false;
    const takesTurns = this.later.size > 0 && saves.msPerSave !== null;
    return takesTurns || [...shards.values()].some(({ pendingSaves }) => pendingSaves?.isStuck === true);
  }

  /** Ends the turns, so that all shards may leave. */
  letAllGo(): void {
    this.later.clear();
  }

  noteAnswer(): void {
    this.#announcedAtMs = Infinity;
    this.#setAlone(false);
  }

  stop(): void {
    this.#timer.clear();
  }

  #tick(): void {
    const { clock, saves, isConnected, onChange } = this.#options;
    this.#timer.set(() => this.#tick(), REVIEW_MS);
    const areNodesAway = !isConnected() || clock.now() - this.#announcedAtMs >= ANSWER_MS;
    if (this.#hasTurns && areNodesAway) this.#setAlone(true);
    if (!saves.isLastCall && this.#review()) onChange();
  }

  #setAlone(isAlone: boolean): void {
    if (isAlone === this.#isAlone) return;
    this.#isAlone = isAlone;
    this.#options.onAloneChange();
  }

  /** Lets more shards go if it is time, and returns whether the cluster must hear of that. */
  #review(): boolean {
    const { clock, saves, shards, handOverMs, endMs } = this.#options;
    const nowMs = clock.now();
    const before = this.later.size;
    const { isLastCall, endsTurns, due } = reviewDeparture({
      nowMs,
      endMs,
      handOverMs,
      msPerSave: saves.msPerSave,
      isAlone: this.#isAlone,
      shards,
      later: this.later,
      letGoAtMs: this.#letGoAtMs,
    });
    saves.isLastCall = isLastCall;
    if (endsTurns) this.letAllGo();
    for (const id of due) {
      this.later.delete(id);
      this.#letGoAtMs.set(id, nowMs);
    }
    const hasLetGo = this.later.size < before;
    if (hasLetGo) this.#announcedAtMs = Math.min(this.#announcedAtMs, nowMs);
    return isLastCall || hasLetGo;
  }
}
