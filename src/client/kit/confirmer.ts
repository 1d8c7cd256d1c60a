import type { Clock } from '../../platform/clock.ts';
import type { BrokerClient } from '../session/broker-client.ts';
import { SendQueue } from '../session/send-queue.ts';
import type { LedShard } from './led-shard.ts';

interface Confirmed {
  readonly shard: string;
  readonly generation: number;
}

/**
 * Tells the control plane that this broker has opened its new shards. Each heartbeat repeats that until the
 * shards' rows are active.
 */
export class Confirmer {
  readonly #client: BrokerClient;
  readonly #led: ReadonlyMap<string, LedShard>;
  readonly #queue: SendQueue;
  readonly #waiting = new Set<string>();
  /** For each shard, the generation in a confirmation that has no result yet. */
  readonly #underWay = new Map<string, number>();

  constructor(client: BrokerClient, clock: Clock, led: ReadonlyMap<string, LedShard>) {
    this.#client = client;
    this.#led = led;
    this.#queue = new SendQueue(client, clock, (shards) => this.#send(shards));
  }

  opened(shard: string): void {
    this.#waiting.add(shard);
    this.#queue.add(shard);
  }

  beat(): void {
    for (const shard of this.#waiting) this.#queue.add(shard);
  }

  #send(shards: readonly string[]): Promise<void> | null {
    const confirmed: Confirmed[] = [];
    for (const shard of shards) {
      const led = this.#led.get(shard);
      const row = led === undefined || led.isBehind || led.awaitsComparison ? undefined : led.row;
      if (row?.state !== 'assigning') this.#waiting.delete(shard);
      else if (this.#underWay.get(shard) !== row.generation) {
        confirmed.push({ shard, generation: row.generation });
        this.#underWay.set(shard, row.generation);
      }
    }
    return confirmed.length === 0 ? null : this.#confirm(confirmed);
  }

  async #confirm(confirmed: readonly Confirmed[]): Promise<void> {
    try {
      await this.#client.confirm(confirmed);
    } catch {
      // The broker is not connected, or got no answer. The next heartbeat sends the confirmation again.
    }
    for (const { shard, generation } of confirmed) {
      if (this.#underWay.get(shard) === generation) this.#underWay.delete(shard);
    }
  }
}
