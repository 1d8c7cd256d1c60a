import { mayRevive } from '../../../placement/model/index.ts';
import type { BrokerRow, StateView } from '../../state/index.ts';
import { TIMES } from '../../../placement/service/index.ts';

/**
 * Workers that fell silent together had probably lost the way to the nodes. When the first is back, the others get a moment
 * to follow before their shards go to it.
 */
export class Returns {
  /** By worker: the absence that is waited for, and until when, cluster time in ms. Each absence is waited for once. */
  readonly #awaited = new Map<string, { readonly downSinceMs: number; readonly untilMs: number }>();

  /** Call this before the entry that revives the worker is proposed. */
  note(state: StateView, returned: BrokerRow, heartbeatMs: number, nowMs: number): void {
    for (const row of state.brokers.values()) {
      const { id, downSinceMs } = row;
      if (downSinceMs === null || !mayRevive(row) || !state.copies.has(id)) continue;
      const isTogether = Math.abs(downSinceMs - (returned.downSinceMs ?? 0)) <= 2 * heartbeatMs;
      if (isTogether && this.#awaited.get(id)?.downSinceMs !== downSinceMs)
        this.#awaited.set(id, { downSinceMs, untilMs: nowMs + TIMES.returnMs });
    }
  }

  /** Returns the workers whose shards wait for them, each with the end of that wait. */
  awaited({ brokers }: StateView, nowMs: number): [string, number][] {
    const waits: [string, number][] = [];
    for (const [id, { downSinceMs, untilMs }] of this.#awaited) {
      if (brokers.get(id)?.downSinceMs !== downSinceMs) this.#awaited.delete(id);
      else if (untilMs > nowMs) waits.push([id, untilMs]);
    }
    return waits;
  }
}
