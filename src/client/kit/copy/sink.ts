import type { Clock, Timer } from '../../../platform/clock.ts';
import { brokerCodec, MSGPACK_SUBPROTOCOL } from '../../../protocol/index.ts';
import type { Connection, Net } from '../../../platform/net/net.ts';
import { unawaited } from '../../../platform/unawaited.ts';
import { Backoff } from '../../../platform/backoff.ts';
import { CLOSE } from '../../../platform/net/close-codes.ts';
import { LeaderWatch } from './leader-watch.ts';
import { Outbox } from './outbox.ts';
import {
  COPY_PATH,
  COPY_SUBPROTOCOL,
  MAX_COPY_FRAME_BYTES,
  type Alive,
  type FollowMessage,
  type LeadMessage,
} from './protocol.ts';
import { differ, type Digests } from '../storage/digest.ts';
import type { UncomparedCopies } from '../../replica/uncompared.ts';
import type { ShardLog } from '../storage/shard-log.ts';

const codec = brokerCodec(MSGPACK_SUBPROTOCOL);
const CONNECT_TIMEOUT_MS = 2_000;
/** Wait before the next attempt to reach a leader, and before a refused request is repeated, ms. */
const RETRY_MS = 200;
/**
 * The backoff after a refusal. It starts short, since a copy often sees a new epoch just before its leader
 * does.
 */
const AFTER_REFUSAL = { firstMs: 10, maxMs: RETRY_MS };

/** How often a copy whose disk is full polls for free space, ms. */
const SPACE_POLL_MS = 1_000;
/**
 * After this many polls without free space, the copy asks its leader anyway. The leader may have trimmed
 * everything that the copy has, which would free the space.
 */
const SPACE_POLLS = 30;

/** A leader's message that a copy's log is not a prefix of the leader's, and must be cut. */
export type Cut = Extract<LeadMessage, { type: 'truncate' }>;

export interface CopySinkOptions {
  readonly net: Net;
  readonly clock: Clock;
  readonly clusterId: string;
  readonly self: string;
  /** The id of the broker that leads. */
  readonly leader: string;
  /** The leader's address for copying. */
  readonly address: string;
  /** The number of this broker's registration. */
  readonly incarnation: number;
  /**
   * Removes the records of a log from `to` on. It does nothing once `isFollowed` says that this leader is no
   * longer followed.
   */
  readonly cut: (log: ShardLog, cut: Cut, isFollowed: () => boolean) => Promise<void>;
  readonly uncompared?: Pick<UncomparedCopies, 'has' | 'compared'> | undefined;
  /** Whether the disk has no room for further records. */
  readonly lacksSpace?: () => boolean;
  /** Returns what records without room must wait for while the storage frees space, or `null`. */
  readonly freeing?: (() => Promise<void> | null) | undefined;
  /** Called when the connection is lost, and whenever it cannot be opened. */
  readonly onTrouble?: () => void;
  /** Called when `hasLostLeader` has changed. */
  readonly onLostChange?: () => void;
  /** Called when the leader has acknowledged the records of a log below `end`. */
  readonly onAcknowledged?: (log: ShardLog, end: number) => void;
}

interface Followed {
  readonly log: ShardLog;
  readonly epoch: number;
  readonly backoff: Backoff;
  hasContinued?: true;
  waitsForSpace?: boolean;
}

/**
 * The follower's side of copying: it follows all shards that one other broker leads, over one connection. It
 * redials until it is closed.
 */
export class CopySink {
  readonly #options: CopySinkOptions;
  readonly #followed = new Map<string, Followed>();
  readonly #watch: LeaderWatch;
  #connection: Connection | null = null;
  #outbox: Outbox | null = null;
  #timer: Timer | null = null;
  readonly #retries = new Set<Timer>();
  #closed = false;

  constructor(options: CopySinkOptions) {
    this.#options = options;
    this.#watch = new LeaderWatch(options.clock, () => options.onLostChange?.());
    unawaited(this.#dial());
  }

  get address(): string {
    return this.#options.address;
  }

  get incarnation(): number {
    return this.#options.incarnation;
  }

  get isIdle(): boolean {
    return this.#followed.size === 0;
  }

  /** Whether the connection has closed, or the leader has fallen silent on it. */
  get hasLostLeader(): boolean {
    return this.#watch.isLost;
  }

  /** Copies the shard from its leader at that epoch. */
  follow(log: ShardLog, epoch: number): void {
    const known = this.#followed.get(log.shard);
    if (known?.epoch === epoch && known.log === log) return;
    this.#followed.set(log.shard, { log, epoch, backoff: new Backoff(AFTER_REFUSAL) });
    this.#ask(log.shard, epoch);
  }

  /** Whether the leader has compared this copy's log, and has found it to be a prefix of its own. */
  hasContinued(shard: string): boolean {
    return this.#followed.get(shard)?.hasContinued === true;
  }

  unfollow(shard: string): void {
    if (this.#followed.delete(shard)) this.#send({ type: 'unfollow', shard });
  }

  close(): void {
    this.#closed = true;
    this.#watch.close();
    this.#outbox?.close();
    const { clock } = this.#options;
    if (this.#timer !== null) clock.clearTimeout(this.#timer);
    for (const timer of this.#retries) clock.clearTimeout(timer);
    this.#connection?.close(CLOSE.normal, 'nothing more to follow');
    this.#connection = null;
  }

  async #dial(): Promise<void> {
    this.#timer = null;
    const { net, address, clusterId, self, leader, incarnation } = this.#options;
    let connection: Connection;
    try {
      connection = await net.connect(address, {
        path: COPY_PATH,
        subprotocol: COPY_SUBPROTOCOL,
        maxPayloadBytes: MAX_COPY_FRAME_BYTES,
        timeoutMs: CONNECT_TIMEOUT_MS,
      });
    } catch {
      this.#scheduleDial();
      return;
    }
    if (this.#closed) {
      connection.close(CLOSE.normal, 'nothing more to follow');
      return;
    }
    this.#connection = connection;
    this.#outbox = new Outbox(this.#options.clock, (frame) => connection.send(frame));
    connection.onMessage = (frame) => this.#take(connection, frame);
    connection.onClose = () => {
      if (this.#connection !== connection) return;
      this.#connection = null;
      this.#outbox?.close();
      this.#scheduleDial();
    };
    this.#send({
      type: 'hello',
      clusterId,
      broker: self,
      incarnation,
      to: leader,
      probes: true,
    });
    for (const [shard, { epoch }] of this.#followed) this.#ask(shard, epoch);
  }

  #scheduleDial(): void {
    if (this.#closed || this.#timer !== null) return;
    this.#watch.lose();
    this.#options.onTrouble?.();
    this.#timer = this.#options.clock.setTimeout(() => unawaited(this.#dial()), RETRY_MS);
  }

  /**
   * Sends a `follow` request for the shard.
   * @param from The offset to ask from. Default: the log's end.
   */
  #ask(shard: string, epoch: number, from?: number): void {
    const followed = this.#followed.get(shard);
    if (followed?.epoch !== epoch) return;
    const { log } = followed;
    const { start, end: endBefore } = log;
    const end = from !== undefined && from > start ? from : endBefore;
    const lastEpoch = log.epochBefore(end);
    const request = {
      type: 'follow',
      shard,
      epoch,
      end,
      lastEpoch,
      ...(log.canTrim && { start }),
      ...(this.#options.uncompared?.has(shard) === true && { uncompared: true as const }),
    } as const;
    if (log.isEmpty) return this.#send(request);
    const connection = this.#connection;
    // Without a connection nothing is sent now. The next connection asks for every shard.
    if (connection === null) return;
    const send = (digests: Digests | null): void => {
      if (this.#followed.get(shard) !== followed || this.#connection !== connection) return;
      if (digests === null || log.end !== endBefore) this.#ask(shard, epoch);
      else this.#send({ ...request, ...digests });
    };
    // A failed read is ignored here, since the store stops the broker after a disk failure.
    log.digestsBefore(end).then(send, () => {});
  }

  #send(message: FollowMessage): void {
    if (this.#connection !== null) this.#outbox?.send(message);
  }

  #take(connection: Connection, frame: string | Uint8Array): void {
    let messages: (LeadMessage | Alive)[];
    try {
      messages = [codec.decode(frame)].flat().map(readLead);
    } catch {
      connection.terminate();
      return;
    }
    const isCurrent = this.#connection === connection;
    if (isCurrent) this.#watch.heard();
    for (const message of messages) {
      if (message.type !== 'alive') this.#route(connection, message);
      else if (isCurrent) this.#outbox?.keepAlive();
    }
  }

  #route(connection: Connection, message: LeadMessage): void {
    const followed = this.#followed.get(message.shard);
    // Messages of an earlier epoch, or for a shard that is no longer followed here, are dropped.
    if (followed?.epoch !== message.epoch) return;
    this.#handle(connection, followed, message).catch(() => {
      // A disk failure stops the broker elsewhere, and a dropped log needs nothing. Any other error means
      // that the records do not fit this log, so the connection is dropped and both sides compare their logs
      // again.
      if (this.#followed.get(message.shard) === followed) connection.terminate();
    });
  }

  async #handle(connection: Connection, followed: Followed, message: LeadMessage): Promise<void> {
    const { log, epoch } = followed;
    const { shard } = log;
    switch (message.type) {
      case 'records': {
        // A copy that still has room does not wait for a compaction, since its leader's appends would wait too.
        if (this.#options.lacksSpace?.() === true) await this.#options.freeing?.();
        if (this.#closed || this.#followed.get(shard) !== followed) return;
        if (this.#options.lacksSpace?.() === true) return this.#passOver(followed, message);
        const records = message.records.map(([of, payload]) => ({ epoch: of, payload }));
        const end = await log.appendAt(message.from, records);
        if (end === null) {
          this.#ask(shard, epoch);
          return;
        }
        followed.hasContinued = true;
        this.#options.onAcknowledged?.(log, Math.min(end, message.acknowledged ?? 0));
        if (this.#connection === connection && this.#followed.get(shard)?.epoch === epoch) {
          this.#send({ type: 'ack', shard, epoch, end });
        }
        return;
      }
      case 'acknowledged':
        followed.hasContinued = true;
        this.#options.onAcknowledged?.(log, Math.min(log.end, message.end));
        return;
      case 'truncate':
        // If the digests differ, the copy asks again from `to`. The leader must see the difference itself,
        // since it may still count this copy as in sync.
        if (await hasOtherRecords(log, message)) return this.#ask(shard, epoch, message.to);
        await this.#options.cut(log, message, () => !this.#closed && this.#followed.get(shard) === followed);
        this.#ask(shard, epoch);
        return;
      case 'probe':
        this.#send({ ...message, type: 'probed' });
        return;
      case 'compared':
        this.#options.uncompared?.compared(shard);
        return;
      case 'refused':
        this.#retryAfter(followed.backoff.next(), () => this.#ask(shard, epoch));
    }
  }

  /**
   * Skips records for which the disk has no room. The leader is told, so that appends do not wait for this
   * copy. The message still proves that this log is a prefix of the leader's, which
   * a trim needs in order to free space.
   */
  #passOver(followed: Followed, { from, acknowledged = 0 }: Extract<LeadMessage, { type: 'records' }>): void {
    if (from === followed.log.end) {
      followed.hasContinued = true;
      this.#options.onAcknowledged?.(followed.log, Math.min(from, acknowledged));
    }
    this.#send({ type: 'unfollow', shard: followed.log.shard, isFull: true });
    if (followed.waitsForSpace !== true) this.#askOnceThereIsSpace(followed, SPACE_POLLS);
  }

  #askOnceThereIsSpace(followed: Followed, pollsLeft: number): void {
    const { log, epoch } = followed;
    followed.waitsForSpace = true;
    this.#retryAfter(SPACE_POLL_MS, () => {
      followed.waitsForSpace = false;
      if (this.#followed.get(log.shard) !== followed) return;
      if (pollsLeft > 1 && this.#options.lacksSpace?.() === true)
        this.#askOnceThereIsSpace(followed, pollsLeft - 1);
      else this.#ask(log.shard, epoch);
    });
  }

  #retryAfter(delayMs: number, retry: () => void): void {
    const timer = this.#options.clock.setTimeout(() => {
      this.#retries.delete(timer);
      retry();
    }, delayMs);
    this.#retries.add(timer);
  }
}

/** Whether the records that a cut would leave have the leader's epoch but different content. */
async function hasOtherRecords(log: ShardLog, cut: Cut): Promise<boolean> {
  const { to, lastEpoch } = cut;
  if (to <= log.start || to > log.end || log.epochBefore(to) !== lastEpoch) return false;
  return differ((await log.digestsBefore(to)) ?? {}, cut);
}

/** Validates a message from the leader, as far as this file uses its fields. Throws if one is wrong. */
function readLead(message: unknown): LeadMessage | Alive {
  const m = (typeof message === 'object' && message !== null ? message : {}) as Record<string, unknown>;
  if (m['type'] === 'alive') return { type: 'alive' };
  const fits =
    typeof m['shard'] === 'string' &&
    isCount(m['epoch']) &&
    (m['type'] === 'refused' ||
      m['type'] === 'compared' ||
      (m['type'] === 'probe' && isCount(m['round'])) ||
      (m['type'] === 'acknowledged' && isCount(m['end'])) ||
      (m['type'] === 'truncate' && isCount(m['to']) && isCount(m['beginAt'] ?? 0)) ||
      (m['type'] === 'records' &&
        isCount(m['from']) &&
        isCount(m['acknowledged'] ?? 0) &&
        areRecords(m['records'])));
  if (!fits) throw new Error('the leader sent a malformed message');
  return message as LeadMessage;
}

function areRecords(value: unknown): boolean {
  if (!Array.isArray(value)) return false;
  return value.every((one) => Array.isArray(one) && isCount(one[0]) && one[1] instanceof Uint8Array);
}

function isCount(value: unknown): boolean {
  return typeof value === 'number' && Number.isSafeInteger(value) && value >= 0;
}
