import { mayRevive } from '../../../placement/model/index.ts';
import type { BrokerRow, StateView } from '../../state/index.ts';
import { TIMES } from '../../../placement/service/index.ts';

/**
 * Gives workers that fell silent together the time to return. Such workers had probably only lost the way to
 * the nodes. When the first worker is back, the others get a moment to follow before their shards go to that
 * worker.
 */
export class Returns {
  /**
   * For each awaited worker, when its absence began and until when its shards wait, cluster time in ms. Each
   * absence is waited for only once.
   */
  readonly #awaited = new Map<string, { readonly downSinceMs: number; readonly untilMs: number }>();

  /**
   * Begins to wait for the workers that fell silent together with `returned`. Call it before the entry that
   * revives that worker is proposed.
   */
  note(state: StateView, returned: BrokerRow, heartbeatMs: number, nowMs: number): void {
    for (const row of state.brokers.values()) {
      const { id, downSinceMs } = row;
      if (downSinceMs === null || !mayRevive(row) || !state.copies.has(id)) continue;
      const isTogether = Math.abs(downSinceMs - (returned.downSinceMs ?? 0)) <= 2 * heartbeatMs;
      if (isTogether && this.#awaited.get(id)?.downSinceMs !== downSinceMs)
        this.#awaited.set(id, { downSinceMs, untilMs: nowMs + TIMES.returnMs });
    }
  }

  /** Returns the workers whose shards are waiting for them, each with the end of that wait. */
  awaited({ brokers }: StateView, nowMs: number): [string, number][] {
    const waits: [string, number][] = [];
    for (const [id, { downSinceMs, untilMs }] of this.#awaited) {
      if (brokers.get(id)?.downSinceMs !== downSinceMs) this.#awaited.delete(id);
      else if (untilMs > nowMs) waits.push([id, untilMs]);
    }
    return waits;
  }
}
