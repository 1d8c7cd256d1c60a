import type { Clock } from '../../../platform/clock.ts';
import type { SyncTimes } from '../../../platform/disk/sync-times.ts';
import type { WatchedAssignment } from '../../../protocol/index.ts';
import { requiredCopies, type InSyncEvent, type InSyncState } from '../in-sync.ts';
import type { ShardLog } from '../storage/shard-log.ts';
import type { StoredRecord } from '../storage/storage.ts';
import { RECORD_BYTES_PER_MESSAGE, RECORDS_PER_MESSAGE, type LeadMessage } from './protocol.ts';

/** How many messages a second a copy with a rate limit is sent. */
const PARTS_PER_SECOND = 10;

export type SendToCopy = (message: LeadMessage) => void;

interface Follower {
  readonly incarnation: number;
  send: SendToCopy | null;
  /** A message has been sent and not acknowledged yet. */
  isSending: boolean;
}

interface Leader {
  currentRow(): WatchedAssignment;
  acknowledged(): number;
  take(event: InSyncEvent): void;
}

export interface FollowersOptions {
  readonly log: ShardLog;
  readonly clock: Clock;
  /** Times the reads that followers wait for. */
  readonly reads: SyncTimes;
  /** Limit for each copy that is not in sync, in records a second. */
  readonly copyRate: number;
  /** Called if the log cannot be read: this broker must stop. */
  readonly onFailure: (error: unknown) => void;
}

/** Sends a leader's records to the other copies, one message at a time. `InSyncState` knows which records each has. */
export class Followers {
  readonly byBroker = new Map<string, Follower>();
  readonly #options: FollowersOptions;
  readonly #leader: Leader;

  constructor(options: FollowersOptions, leader: Leader) {
    this.#options = options;
    this.#leader = leader;
  }

  sendToAll(state: InSyncState): void {
    for (const broker of this.byBroker.keys()) this.sendTo(broker, state);
  }

  /** Sends the next message of records. A copy that is not required gets them at the set rate. */
  sendTo(broker: string, state: InSyncState): void {
    const { log, clock, reads, copyRate, onFailure } = this.#options;
    const follower = this.byBroker.get(broker);
    const from = state.copies.get(broker)?.end ?? null;
    if (follower === undefined || from === null) return;
    const { send } = follower;
    if (follower.isSending || send === null || from >= log.end) return;
    follower.isSending = true;
    const isLimited = !requiredCopies(state).includes(broker);
    const part = isLimited ? Math.ceil(copyRate / PARTS_PER_SECOND) : RECORDS_PER_MESSAGE;
    const count = Math.min(RECORDS_PER_MESSAGE, part);
    const delayMs = isLimited ? (Math.min(count, log.end - from) / copyRate) * 1_000 : 0;
    const isGone = (): boolean => this.byBroker.get(broker) !== follower || follower.send === null;
    const readAndSend = (): void => {
      if (isGone()) return;
      this.#leader.take({ type: 'waits', copy: broker, nowMs: clock.now() });
      const reading = reads.measure(() => log.read(from, count));
      reading.then((stored) => {
        if (isGone()) return;
        const { shard, epoch } = this.#leader.currentRow();
        const records = fitting(stored).map((record) => [record.epoch, record.payload] as const);
        this.#leader.take({ type: 'sent', copy: broker, nowMs: clock.now() });
        send({ type: 'records', shard, epoch, from, records, acknowledged: this.#leader.acknowledged() });
      }, onFailure);
    };
    if (delayMs > 0) clock.setTimeout(readAndSend, delayMs);
    else readAndSend();
  }
}

/** Returns as many of the first records as fit into one message. */
function fitting(records: readonly StoredRecord[]): readonly StoredRecord[] {
  let bytes = 0;
  const over = records.findIndex(({ payload }) => (bytes += payload.length) > RECORD_BYTES_PER_MESSAGE);
  return over === -1 ? records : records.slice(0, Math.max(1, over));
}
