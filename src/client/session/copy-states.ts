import type { CopyState } from '../../../placement/model/shard/copy-facts.ts';
import { MAX_COPY_STATES, type CopyStateMessage } from '../../protocol/index.ts';
import type { BrokerView } from './broker-view.ts';
import { remarkOf } from './unserved-report.ts';

/** A copy of this broker that loads, copies or has failed. */
export interface CopyStatus {
  /** The shard's id. */
  readonly shard: string;
  readonly state: CopyState;
  /** How much of the load or the copy is done, in any unit. A rise counts as progress of a move. */
  readonly done?: number | undefined;
  /** Why the copy has failed. Only the beginning of the first line is sent. */
  readonly error?: string | undefined;
  /** Whether a failed copy still has its log. If it has not after all, the broker must report it as failed without this. */
  readonly keepsLog?: boolean | undefined;
  /** The broker must not serve a failed copy at this generation. Default: that of the row in the view. */
  readonly generation?: number | undefined;
}

/**
 * Returns the fields of a heartbeat that name these copies, within the limits of the protocol.
 *
 * @param view - `null` while the view is not current. The broker may not know all its copies then.
 */
export function copyStateFields(
  copies: Iterable<CopyStatus>,
  view: Pick<BrokerView, 'assignments'> | null,
): { copyStates?: CopyStateMessage[]; moreCopyStates?: true } {
  const failed: CopyStateMessage[] = [];
  const others: CopyStateMessage[] = [];
  for (const {
    shard,
    state,
    done,
    error,
    keepsLog,
    generation = view?.assignments.get(shard)?.generation,
  } of copies) {
    if (generation === undefined) continue;
    // A node refuses any other number, which would cost the lease.
    const whole = Math.max(0, Math.floor(done ?? NaN));
    (state === 'failed' ? failed : others).push({
      shard,
      generation,
      state,
      ...(Number.isSafeInteger(whole) && { done: whole }),
      ...(error !== undefined && { error: remarkOf(error) }),
      ...(keepsLog === true && { keepsLog }),
    });
  }
  const all = [...failed, ...others];
  return {
    ...(all.length > 0 && { copyStates: all.slice(0, MAX_COPY_STATES) }),
    ...((view === null || all.length > MAX_COPY_STATES) && { moreCopyStates: true }),
  };
}
