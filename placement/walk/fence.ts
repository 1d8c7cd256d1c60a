import type { Assignment, Policy, ShardReport } from '../model/index.ts';
import type { Pass } from './pass.ts';

/**
 * The fraction of `fenceTimeoutMs` that the destination may need to catch up at its measured rate. The shard
 * is unavailable for that time.
 */
const FENCED_PART = 0.5;

/**
 * Whether the leader may be fenced although the destination is not in sync yet. The destination must lack at
 * most `fenceMaxLagRecords`, and must be able to copy them within half of `fenceTimeoutMs` at its measured
 * rate. Without a measured rate it must lack nothing.
 *
 * @param report `lagRecords` in records, `copiedPerSecond` in records a second; `null` if not known.
 */
export function isNearEnough(
  { lagRecords, copiedPerSecond }: Pick<ShardReport, 'lagRecords' | 'copiedPerSecond'>,
  { fenceMaxLagRecords, fenceTimeoutMs }: Pick<Policy, 'fenceMaxLagRecords' | 'fenceTimeoutMs'>,
): boolean {
  if (lagRecords === null || lagRecords > fenceMaxLagRecords) return false;
  const seconds = (fenceTimeoutMs * FENCED_PART) / 1_000;
  return lagRecords <= (copiedPerSecond ?? 0) * seconds;
}

/**
 * Whether a fenced leader has drained and the destination can take over: it is in sync, live and was heard
 * within its lease.
 */
export function canCutOver(pass: Pass, row: Assignment): boolean {
  const { move } = row;
  const report = pass.report(row);
  if (move?.step !== 'fenced' || report?.drained !== true || report.destinationRenewed === true) return false;
  return row.inSync.includes(move.to) && pass.isLive(move.to) && pass.isHeard(move.to);
}
