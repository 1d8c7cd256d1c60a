import type { HeartbeatParams } from '../../node/index.ts';
import type { UnservedMessage } from '../../protocol/index.ts';
import type { BrokerRow } from '../../state/index.ts';

export interface OwnerReport {
  readonly incarnation: number;
  /** Cluster time of the heartbeat, ms. */
  readonly atMs: number;
  readonly unserved: readonly UnservedMessage[];
  readonly moreUnserved: boolean;
  /** The last error of a handler that this Raft leader has heard of. It stays when its shard has left. */
  readonly lastError: string | undefined;
}

/** What each owner has last said about the shards that it leads and does not serve. Every heartbeat replaces it. */
export class OwnerReports {
  /** Only of brokers that have had something to say. */
  readonly #reports = new Map<string, OwnerReport>();

  note({ broker, incarnation, unserved = [], moreUnserved }: HeartbeatParams, atMs: number): void {
    const errors = unserved.flatMap(({ error }) => error ?? []);
    const lastError = errors[0] ?? this.of({ id: broker, incarnation })?.lastError;
    if (unserved.length === 0 && lastError === undefined) this.forget(broker);
    else
      this.#reports.set(broker, {
        incarnation,
        atMs,
        unserved,
        moreUnserved: moreUnserved === true,
        lastError,
      });
  }

  of({ id, incarnation }: Pick<BrokerRow, 'id' | 'incarnation'>): OwnerReport | undefined {
    const report = this.#reports.get(id);
    return report?.incarnation === incarnation ? report : undefined;
  }

  forget(broker: string): void {
    this.#reports.delete(broker);
  }
}
