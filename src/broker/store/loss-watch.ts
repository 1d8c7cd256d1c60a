import { EvenkeelError } from '../../errors.ts';
import type { Clock } from '../../platform/clock.ts';
import type { FileTracker } from '../../platform/disk/disk.ts';
import { ResettableTimer } from '../../platform/resettable-timer.ts';
import { unawaited } from '../../platform/unawaited.ts';

const CHECK_EVERY_MS = 1_000;

/**
 * Fails the store once a file of its directory is gone or replaced, which stops the broker. Its writes would still succeed, but
 * no later start would find them. The watch has a timer of its own, because a broker may serve without heartbeats.
 *
 * @returns a function that ends the watch
 */
export function watchForLoss(tracker: FileTracker, clock: Clock, fail: (error: Error) => void): () => void {
  const timer = new ResettableTimer(clock);
  let isStopped = false;
  const check = async (): Promise<void> => {
    const loss = await tracker.findLoss();
    if (isStopped) return;
    if (loss === null) return schedule();
    const advice =
      'If it may have the only copy of a shard, put the files back before any start: after a start without them, that shard needs `evenkeel shard adopt`. ' +
      'Otherwise start it on an empty directory, and it copies its shards from the other brokers';
    fail(new EvenkeelError('disk_failed', `${loss}, so the broker can store no record. ${advice}`));
  };
  const schedule = (): void => timer.set(() => unawaited(check()), CHECK_EVERY_MS);
  schedule();
  return () => {
    isStopped = true;
    timer.clear();
  };
}
