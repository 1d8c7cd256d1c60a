import type { Clock } from '../../platform/clock.ts';
import type { BrokerClient } from '../session/broker-client.ts';
import { SendQueue } from '../session/send-queue.ts';
import type { Leadership } from './leadership.ts';

interface Confirmed {
  readonly shard: string;
  readonly generation: number;
  readonly led: Leadership;
}

/**
 * Tells the control plane that this broker has opened its new shards. Each heartbeat repeats that until the
 * shards' rows are active.
 */
export class Confirmer {
  readonly #client: BrokerClient;
  readonly #clock: Clock;
  readonly #led: ReadonlyMap<string, Leadership>;
  readonly #queue: SendQueue;
  readonly #waiting = new Set<string>();
  /** For each shard, the generation in a confirmation that has no result yet. */
  readonly #underWay = new Map<string, number>();
  /** For each leadership that has been confirmed, until when an earlier leader may have a lease. */
  readonly #leasedUntilMs = new WeakMap<Leadership, number>();

  constructor(client: BrokerClient, clock: Clock, led: ReadonlyMap<string, Leadership>) {
    this.#client = client;
    this.#clock = clock;
    this.#led = led;
    this.#queue = new SendQueue(client, clock, (shards) => this.#send(shards));
  }

  opened(shard: string): void {
    this.#waiting.add(shard);
    this.#queue.add(shard);
  }

  /** Whether the leases of all earlier leaders of an active shard have ended. */
  isSoleOwner(led: Leadership): boolean {
    return (this.#leasedUntilMs.get(led) ?? 0) <= this.#clock.now();
  }

  beat(): void {
    for (const shard of this.#waiting) this.#queue.add(shard);
  }

  #send(shards: readonly string[]): Promise<void> | null {
    const confirmed: Confirmed[] = [];
    for (const shard of shards) {
      const led = this.#led.get(shard);
      if (led === undefined || led.row.state !== 'assigning' || led.isBehind || led.awaitsComparison) {
        this.#waiting.delete(shard);
        continue;
      }
      const { row } = led;
      if (this.#underWay.get(shard) !== row.generation) {
        confirmed.push({ shard, generation: row.generation, led });
        this.#underWay.set(shard, row.generation);
      }
    }
    return confirmed.length === 0 ? null : this.#confirm(confirmed);
  }

  async #confirm(confirmed: readonly Confirmed[]): Promise<void> {
    // The watch may show a shard as active before the answer says how long those leases last.
    const unknown = confirmed.filter(({ led }) => !this.#leasedUntilMs.has(led));
    for (const { led } of unknown) this.#leasedUntilMs.set(led, Infinity);
    try {
      const results = await this.#client.confirm(
        confirmed.map(({ shard, generation }) => ({ shard, generation })),
      );
      confirmed.forEach(({ led }, at) =>
        this.#leasedUntilMs.set(led, this.#clock.now() + (results[at]?.leasedForMs ?? 0)),
      );
    } catch {
      // The broker is not connected, or got no answer. The next heartbeat sends the confirmation again.
      for (const { led } of unknown)
        this.#leasedUntilMs.set(led, this.#clock.now() + this.#client.failoverMs);
    }
    for (const { shard, generation } of confirmed) {
      if (this.#underWay.get(shard) === generation) this.#underWay.delete(shard);
    }
  }
}
