import type { Clock } from '../../platform/clock.ts';
import type { Caller } from '../router/routes.ts';

/** How long a worker is waited for after its last answer, or the first question, ms. It may be frozen, or of a release that cannot tell. */
const PATIENCE_MS = 1_000;
const ASK_AGAIN_MS = 50;

interface Options {
  readonly clock: Clock;
  readonly list: () => readonly Caller[];
  /** Asks a worker whether it stops too, and has work that may still make calls. */
  readonly ask: (worker: Caller) => Promise<boolean>;
}

/** Finds out for a stopping worker whether the handlers of other stopping workers may still call its keys. */
export class OtherWorkers {
  readonly #options: Options;
  readonly #known = new Map<string, { askAtMs: number; busyUntilMs: number }>();

  constructor(options: Options) {
    this.#options = options;
  }

  /** Call it again and again, since it also sends the questions. A worker that is idle or has not answered is not asked again. */
  mayCall(): boolean {
    const { clock, list, ask } = this.#options;
    const nowMs = clock.now();
    let isAnyBusy = false;
    for (const worker of list()) {
      const known = this.#known.getOrInsert(worker.leader, {
        askAtMs: nowMs,
        busyUntilMs: nowMs + PATIENCE_MS,
      });
      isAnyBusy ||= nowMs < known.busyUntilMs;
      if (nowMs < known.askAtMs) continue;
      known.askAtMs = Infinity;
      ask(worker).then(
        (isBusy) => {
          known.busyUntilMs = isBusy ? clock.now() + PATIENCE_MS : -Infinity;
          if (isBusy) known.askAtMs = clock.now() + ASK_AGAIN_MS;
        },
        () => {},
      );
    }
    return isAnyBusy;
  }
}
