import { FAILED_KEYS } from '../../../placement/service/failed-keys.ts';
import type { Clock } from '../../platform/clock.ts';
import { ResettableTimer } from '../../platform/resettable-timer.ts';
import { FIRST_MS_PER_SAVE, type SaveRecord } from './save-record.ts';

const REVIEW_MS = 50;
/**
 * A stopping worker gives up its next shard once the store could finish the pending saves within this time,
 * ms.
 */
const BACKLOG_MS = 2_000;
/** The saves of a shard that was let go are expected within this time. Later, it no longer delays others. */
const EXPECTED_MS = 1_000;
/** The time that the last call leaves beyond the requests and the saves, ms. */
const SPARE_MS = 1_000;
/** The nodes count as away if they answer no heartbeat for this long after a turn was announced, ms. */
const ANSWER_MS = 500;

/** A shard of the stopping worker. */
interface Leaving {
  readonly savableKeys: number;
  readonly isWanted: boolean;
  readonly isSaving: boolean;
  readonly pendingSaves: { readonly keys: number; readonly isStuck: boolean } | null;
}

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

  /** Whether the store idles while a shard is slow to end its requests. Each further turn would pay that wait again. */
  #waitsOnlyForRequests(): boolean {
    const { clock, shards } = this.#options;
    const overdue = [...this.#letGoAtMs].flatMap(([id, atMs]) =>
      clock.now() - atMs >= EXPECTED_MS ? (shards.get(id) ?? []) : [],
    );
    return overdue.length > 0 && overdue.every(({ isWanted, isSaving }) => !isWanted && !isSaving);
  }

  /** Lets more shards go if it is time, and returns whether the cluster must hear of that. */
  #review(): boolean {
    const { clock, saves, shards, handOverMs, endMs } = this.#options;
    const nowMs = clock.now();
    const before = this.later.size;
    const msPerSave = saves.msPerSave ?? FIRST_MS_PER_SAVE;
    let neededMs = 0;
    let backlogMs = 0;
    let troubledKeys = 0;
    for (const [id, { savableKeys, isSaving, pendingSaves }] of shards) {
      // The keys of a stuck shard count too, since the store may yet take them.
      if (pendingSaves?.isStuck === true) neededMs += (savableKeys + pendingSaves.keys) * msPerSave;
      else neededMs += savableKeys * (saves.msPerSave ?? 0);
      const isExpected = nowMs - (this.#letGoAtMs.get(id) ?? -Infinity) < EXPECTED_MS;
      if (isSaving || isExpected) backlogMs += savableKeys * msPerSave;
      if (isSaving && pendingSaves !== null) troubledKeys += Math.max(0, pendingSaves.keys - savableKeys);
    }
    saves.isLastCall = endMs - nowMs <= neededMs + handOverMs + SPARE_MS;
    // Until a save is measured, the turns are a guess. They end if they only wait for requests.
    if (saves.msPerSave === null && this.#waitsOnlyForRequests()) this.letAllGo();
    if (this.#isAlone || troubledKeys >= FAILED_KEYS.many) this.letAllGo();
    for (const id of this.later) {
      if (backlogMs >= BACKLOG_MS && !saves.isLastCall) break;
      this.later.delete(id);
      this.#letGoAtMs.set(id, nowMs);
      backlogMs += shards.get(id)!.savableKeys * msPerSave;
    }
    if (this.later.size < before) this.#announcedAtMs = Math.min(this.#announcedAtMs, nowMs);
    return saves.isLastCall || this.later.size < before;
  }
}
