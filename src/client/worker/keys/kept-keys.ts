import { unawaited } from '../../../platform/unawaited.ts';
import { pendingSavesOf, type HeldKeys, type PendingSaves, type UnsavedKey } from './key-scope.ts';

/**
 * The unsaved values of a shard whose ownership was interrupted, as by the end of the lease. They are not saved while another
 * worker may own the shard. If it turns out that nobody has had the shard meanwhile, their saves go on, and the next ownership
 * takes over what is left.
 */
export class KeptKeys {
  readonly #onSaved: () => void;
  /** What each interrupted ownership still holds. */
  #sources: { readonly held: readonly HeldKeys[] }[] = [];
  #isPaused = false;

  /** @param onSaved Called when some of the keys are no longer kept here. */
  constructor(onSaved: () => void) {
    this.#onSaved = onSaved;
  }

  get held(): HeldKeys[] {
    return this.#sources.flatMap(({ held }) => held.filter(({ hasValues }) => hasValues));
  }

  get isEmpty(): boolean {
    return this.#sources.length === 0 || this.held.length === 0;
  }

  get isPaused(): boolean {
    return this.#isPaused && !this.isEmpty;
  }

  get pendingSaves(): PendingSaves | null {
    return this.#sources.length === 0 ? null : pendingSavesOf(this.held);
  }

  add(source: { readonly held: readonly HeldKeys[] }): void {
    this.#sources = [...this.#sources.filter(({ held }) => held.some(({ hasValues }) => hasValues)), source];
    this.#isPaused = true;
  }

  pause(): void {
    this.#isPaused = true;
    for (const keys of this.held) keys.pause();
  }

  resume(): void {
    this.#isPaused = false;
    for (const keys of this.held) unawaited(keys.close().then(this.#onSaved));
  }

  /** Forgets the values, and returns the keys whose changes are lost. */
  drop(): UnsavedKey[] {
    const { held } = this;
    const lost = held
      .flatMap(({ unsaved }) => unsaved)
      .filter(({ changes }) => changes?.hasSavedAnswered !== true);
    this.#sources = [];
    for (const keys of held) keys.drop();
    return lost;
  }
}
