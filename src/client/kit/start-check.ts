import type { LedShard } from './led-shard.ts';
import type { RunningCheck } from './storage/storage.ts';

/**
 * The check that a storage still runs after the broker has started. It may find damage, which costs the broker all
 * its copies. So until the check has ended, the broker acknowledges nothing alone for a replicated shard, and the
 * check runs at full speed while a shard or an operator waits for it.
 */
export class StartCheck {
  readonly #led: () => Iterable<LedShard>;
  #running: RunningCheck | null;

  constructor(running: RunningCheck | null, led: () => Iterable<LedShard>, fail: (error: unknown) => void) {
    this.#running = running;
    this.#led = led;
    running?.passed.then(() => this.#end(), fail);
  }

  get isRunning(): boolean {
    return this.#running !== null;
  }

  /** Called when a shard finds that it has to wait for the check. */
  hurry(): void {
    this.#running?.setHurried(true);
  }

  /**
   * Called with every heartbeat that got a response.
   *
   * @param isAwaited - whether an operator waits for the check, in order to stop another broker.
   */
  beat(isAwaited: boolean): void {
    this.#running?.setHurried(isAwaited || [...this.#led()].some(({ waitsForCheck }) => waitsForCheck));
  }

  #end(): void {
    this.#running = null;
    for (const led of this.#led()) led.checkPassed();
  }
}
