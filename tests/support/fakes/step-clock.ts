import type { Clock, Timer } from '../../../raft/index.ts';

/** A clock without progress. The test runs the deferred callbacks turn by turn. */
export class StepClock implements Clock {
  #turn: (() => void)[] = [];

  now(): number {
    return 0;
  }

  wallNow(): number {
    return 0;
  }

  setTimeout(_callback: () => void, _delayMs: number): Timer {
    return {};
  }

  clearTimeout(_timer: Timer): void {}

  defer(callback: () => void): void {
    this.#turn.push(callback);
  }

  get isIdle(): boolean {
    return this.#turn.length === 0;
  }

  /** Runs the callbacks deferred so far and their promise reactions, but not what they defer in turn. */
  async turn(): Promise<void> {
    const callbacks = this.#turn;
    this.#turn = [];
    for (const callback of callbacks) callback();
    for (let i = 0; i < 20; i++) await Promise.resolve();
  }

  /**
   * Runs turns until nothing is deferred.
   * @returns the number of turns
   */
  async run(): Promise<number> {
    let turns = 0;
    for (let i = 0; i < 20; i++) await Promise.resolve();
    for (; !this.isIdle; turns++) await this.turn();
    return turns;
  }
}
