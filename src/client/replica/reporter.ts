import type { Clock } from '../../platform/clock.ts';
import type { ShardReportMessage } from '../../protocol/index.ts';
import type { BrokerClient } from '../session/broker-client.ts';
import { SendQueue } from '../session/send-queue.ts';
import type { Leadership } from './leadership.ts';

interface SentReport {
  readonly led: Leadership;
  readonly message: ShardReportMessage;
}

/**
 * Reports the shards that this broker leads to the control plane. Changes of the in-sync set go at once,
 * offsets go with the heartbeats, and a new Raft leader gets the offsets of every shard. Each heartbeat also
 * checks every shard for a change, since a silent copy causes no event, and a failed report must be repeated.
 */
export class Reporter {
  readonly #client: BrokerClient;
  readonly #led: ReadonlyMap<string, Leadership>;
  readonly #queue: SendQueue;
  /** Shards whose offsets the Raft leader still needs. */
  readonly #offsetsDue = new WeakSet<Leadership>();

  constructor(client: BrokerClient, clock: Clock, led: ReadonlyMap<string, Leadership>) {
    this.#client = client;
    this.#led = led;
    this.#queue = new SendQueue(client, clock, (shards) => this.#send(shards));
  }

  /** Queues a shard that may have something to report. */
  changed(shard: string): void {
    this.#queue.add(shard);
  }

  /** Called with every heartbeat that got a response. */
  beat(isNewTerm: boolean): void {
    for (const [shard, led] of this.#led) {
      if (isNewTerm || led.needsOffsetReports) this.#offsetsDue.add(led);
      this.#queue.add(shard);
    }
  }

  #send(shards: readonly string[]): Promise<void> | null {
    const reports: SentReport[] = [];
    const changes = new Set<Leadership>();
    for (const shard of shards) {
      const led = this.#led.get(shard);
      if (led === undefined) continue;
      const change = led.change();
      if (change !== null) changes.add(led);
      if (change === null && (led.row.state === 'assigning' || !this.#offsetsDue.has(led))) continue;
      this.#offsetsDue.delete(led);
      reports.push({ led, message: change ?? led.offsets() });
    }
    return reports.length === 0 ? null : this.#report(reports, changes);
  }

  async #report(reports: readonly SentReport[], changes: ReadonlySet<Leadership>): Promise<void> {
    const accepted = new Set<string>();
    try {
      const results = await this.#client.report(reports.map(({ message }) => message));
      for (const { shard, result } of results) if (result === 'accepted') accepted.add(shard);
    } catch {
      // The report was refused or got no response. The next heartbeat checks these shards again.
      for (const { led } of reports) this.#offsetsDue.add(led);
    }
    for (const { led, message } of reports) {
      if (changes.has(led)) led.answered(message, accepted.has(message.shard));
    }
  }
}
