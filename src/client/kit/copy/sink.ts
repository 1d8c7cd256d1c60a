import type { Clock, Timer } from '../../../platform/clock.ts';
import { brokerCodec, MSGPACK_SUBPROTOCOL } from '../../../protocol/index.ts';
import type { Connection, Net } from '../../../platform/net/net.ts';
import { unawaited } from '../../../platform/unawaited.ts';
import { Backoff } from '../../../platform/backoff.ts';
import { CLOSE } from '../../../platform/net/close-codes.ts';
import { Outbox } from './outbox.ts';
import {
  COPY_PATH,
  COPY_SUBPROTOCOL,
  MAX_COPY_FRAME_BYTES,
  type FollowMessage,
  type LeadMessage,
} from './protocol.ts';
import { differ, type Digests } from '../storage/digest.ts';
import type { ShardLog } from '../storage/shard-log.ts';

const codec = brokerCodec(MSGPACK_SUBPROTOCOL);
const CONNECT_TIMEOUT_MS = 2_000;
/** Wait before the next attempt to reach a leader, and before a refused request is repeated, ms. */
const RETRY_MS = 200;
/** A copy often sees a new epoch a moment before its leader, so the wait after a refusal is short at first. */
const AFTER_REFUSAL = { firstMs: 10, maxMs: RETRY_MS };

/** How often a copy whose disk is full looks for room, ms. */
const SPACE_POLL_MS = 1_000;
/** After this many looks it asks its leader all the same, because the leader may have trimmed all that the copy has. */
const SPACE_POLLS = 30;

/** A leader's word that a copy's log is not the beginning of its own. */
export type Cut = Extract<LeadMessage, { type: 'truncate' }>;

export interface CopySinkOptions {
  readonly net: Net;
  readonly clock: Clock;
  readonly clusterId: string;
  readonly self: string;
  /** The leader's address for copying. */
  readonly address: string;
  /** The number of this broker's registration. */
  readonly incarnation: number;
  /** Gives up the records of a log from `to` on, unless `isFollowed` says that the leader's word no longer counts. */
  readonly cut: (log: ShardLog, cut: Cut, isFollowed: () => boolean) => Promise<void>;
  /** Whether the disk has no room for further records. */
  readonly lacksSpace?: () => boolean;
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

/** Copies every shard that one other broker leads, over one connection. It dials again until it is closed. */
export class CopySink {
  readonly #options: CopySinkOptions;
  readonly #followed = new Map<string, Followed>();
  #connection: Connection | null = null;
  #outbox: Outbox | null = null;
  #timer: Timer | null = null;
  readonly #retries = new Set<Timer>();
  #closed = false;

  constructor(options: CopySinkOptions) {
    this.#options = options;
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

  /** Copies the shard from its leader at that epoch. */
  follow(log: ShardLog, epoch: number): void {
    const known = this.#followed.get(log.shard);
    if (known?.epoch === epoch && known.log === log) return;
    this.#followed.set(log.shard, { log, epoch, backoff: new Backoff(AFTER_REFUSAL) });
    this.#ask(log.shard, epoch);
  }

  /** Whether the leader has compared the log with its own, and has found that it continues there. */
  hasContinued(shard: string): boolean {
    return this.#followed.get(shard)?.hasContinued === true;
  }

  unfollow(shard: string): void {
    if (this.#followed.delete(shard)) this.#send({ type: 'unfollow', shard });
  }

  close(): void {
    this.#closed = true;
    const { clock } = this.#options;
    if (this.#timer !== null) clock.clearTimeout(this.#timer);
    for (const timer of this.#retries) clock.clearTimeout(timer);
    this.#connection?.close(CLOSE.normal, 'nothing more to follow');
    this.#connection = null;
  }

  async #dial(): Promise<void> {
    this.#timer = null;
    const { net, address, clusterId, self, incarnation } = this.#options;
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
    const outbox = (this.#outbox = new Outbox(this.#options.clock, (frame) => connection.send(frame)));
    connection.onMessage = (frame) => this.#take(connection, outbox, frame);
    connection.onClose = () => {
      if (this.#connection !== connection) return;
      this.#connection = null;
      this.#scheduleDial();
    };
    this.#send({ type: 'hello', clusterId, broker: self, incarnation, lists: true, acknowledged: true });
    for (const [shard, { epoch }] of this.#followed) this.#ask(shard, epoch);
  }

  #scheduleDial(): void {
    if (this.#closed || this.#timer !== null) return;
    this.#timer = this.#options.clock.setTimeout(() => unawaited(this.#dial()), RETRY_MS);
  }

  /** @param from where to ask from, if not from the log's end */
  #ask(shard: string, epoch: number, from?: number): void {
    const followed = this.#followed.get(shard);
    if (followed?.epoch !== epoch) return;
    const { log } = followed;
    const { start, end: endBefore } = log;
    const end = from !== undefined && from > start ? from : endBefore;
    const lastEpoch = log.epochBefore(end);
    const request = { type: 'follow', shard, epoch, end, lastEpoch, ...(log.canTrim && { start }) } as const;
    if (log.isEmpty) return this.#send(request);
    const connection = this.#connection;
    // A new connection asks for every shard.
    if (connection === null) return;
    const send = (digests: Digests | null): void => {
      if (this.#followed.get(shard) !== followed || this.#connection !== connection) return;
      if (digests === null || log.end !== endBefore) this.#ask(shard, epoch);
      else this.#send({ ...request, ...digests });
    };
    // If the disk failed, the store stops this broker.
    log.digestsBefore(end).then(send, () => {});
  }

  #send(message: FollowMessage): void {
    if (this.#connection !== null) this.#outbox?.send(message);
  }

  #take(connection: Connection, outbox: Outbox, frame: string | Uint8Array): void {
    let messages: LeadMessage[];
    try {
      const decoded = codec.decode(frame);
      outbox.readsLists = Array.isArray(decoded);
      messages = [decoded].flat().map(readLead);
    } catch {
      connection.terminate();
      return;
    }
    for (const message of messages) this.#route(connection, message);
  }

  #route(connection: Connection, message: LeadMessage): void {
    const followed = this.#followed.get(message.shard);
    // The message is of an earlier epoch, or of a shard that this broker no longer follows here.
    if (followed?.epoch !== message.epoch) return;
    this.#handle(connection, followed, message).catch(() => {
      // If the disk failed, the store stops this broker. If the log was dropped, nothing is left to do. Otherwise the
      // leader sent records that do not fit this log: on a new connection both sides compare their logs again.
      if (this.#followed.get(message.shard) === followed) connection.terminate();
    });
  }

  async #handle(connection: Connection, followed: Followed, message: LeadMessage): Promise<void> {
    const { log, epoch } = followed;
    const { shard } = log;
    switch (message.type) {
      case 'records': {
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
        // The leader must see the difference itself, since it may still count this copy as in sync.
        if (await hasOtherRecords(log, message)) return this.#ask(shard, epoch, message.to);
        await this.#options.cut(log, message, () => !this.#closed && this.#followed.get(shard) === followed);
        this.#ask(shard, epoch);
        return;
      case 'refused':
        this.#retryAfter(followed.backoff.next(), () => this.#ask(shard, epoch));
    }
  }

  /**
   * Leaves out records for which the disk has no room. The leader gets no answer, and so takes the copy out of the in-sync set like
   * any copy that lags. The message still shows that the log continues the leader's, and a trim needs that to make room.
   */
  #passOver(followed: Followed, { from, acknowledged = 0 }: Extract<LeadMessage, { type: 'records' }>): void {
    if (from === followed.log.end) {
      followed.hasContinued = true;
      this.#options.onAcknowledged?.(followed.log, Math.min(from, acknowledged));
    }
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

/** Whether the records that a cut would leave have the leader's epoch, but not its content. */
async function hasOtherRecords(log: ShardLog, cut: Cut): Promise<boolean> {
  const { to, lastEpoch } = cut;
  if (to <= log.start || to > log.end || log.epochBefore(to) !== lastEpoch) return false;
  return differ((await log.digestsBefore(to)) ?? {}, cut);
}

/** Checks the fields that this file uses; throws if one is wrong. */
function readLead(message: unknown): LeadMessage {
  const m = (typeof message === 'object' && message !== null ? message : {}) as Record<string, unknown>;
  const fits =
    typeof m['shard'] === 'string' &&
    isCount(m['epoch']) &&
    (m['type'] === 'refused' ||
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
