import { isLive } from '../../../placement/model/index.ts';
import { keepsRecords } from '../../command/index.ts';
import type { HeartbeatParams } from '../../node/index.ts';
import type { AssignmentRow, BrokerRow } from '../../state/index.ts';

interface Reported {
  readonly incarnation: number;
  readonly freeBytes: number | undefined;
  /**
   * The bytes of the copies to this broker that have ended since its last heartbeat. `copiedBefore` has those
   * that ended in the interval before.
   */
  copiedSince: number;
  readonly copiedBefore: number;
}

/**
 * Tracks the free disk space of brokers. The figure in a heartbeat may be one heartbeat old, so the copies
 * that have ended since then are subtracted.
 */
export class FreeSpace {
  readonly #reported = new Map<string, Reported>();

  note({ broker, incarnation, freeBytes }: HeartbeatParams): void {
    const before = this.#reported.get(broker);
    this.#reported.set(broker, {
      incarnation,
      freeBytes,
      copiedSince: 0,
      copiedBefore: before?.copiedSince ?? 0,
    });
  }

  changed(row: AssignmentRow, previous: AssignmentRow | null): void {
    const move = previous?.move;
    const reported =
      move?.copied === true && move.to !== row.move?.to ? this.#reported.get(move.to) : undefined;
    if (reported !== undefined) reported.copiedSince += row.sizeBytes ?? 0;
  }

  forget(broker: string): void {
    this.#reported.delete(broker);
  }

  /** Returns `freeBytes` of the planner's reports. */
  view(brokers: Iterable<BrokerRow>): Map<string, number | null> {
    const free = new Map<string, number | null>();
    for (const row of brokers) {
      if (!isLive(row) || row.imported || !keepsRecords(row)) continue;
      const known = this.#reported.get(row.id);
      if (known?.incarnation !== row.incarnation) free.set(row.id, null);
      else if (known.freeBytes !== undefined)
        free.set(row.id, known.freeBytes - known.copiedSince - known.copiedBefore);
    }
    return free;
  }
}
