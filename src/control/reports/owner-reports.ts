import type { HeartbeatParams } from '../../node/index.ts';
import type { UnservedMessage } from '../../protocol/index.ts';
import type { BrokerRow } from '../../state/index.ts';

export interface OwnerReport {
  readonly incarnation: number;
  /** Cluster time of the heartbeat, ms. */
  readonly atMs: number;
  readonly unserved: readonly UnservedMessage[];
  readonly moreUnserved: boolean;
  /**
   * The worker's last error of a handler that this Raft leader has heard of. It is kept after the failing
   * shard has left.
   */
  readonly lastError: string | undefined;
}

/**
 * What each owner has last reported about the shards that it leads but does not serve. Every heartbeat
 * replaces the owner's report.
 */
export class OwnerReports {
  /** The reports by broker id. Brokers with nothing to report have no entry. */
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
