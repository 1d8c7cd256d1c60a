import { EvenkeelError } from '../../errors.ts';
import type { Clock } from '../../platform/clock.ts';
import { CLOSE } from '../../platform/net/close-codes.ts';
import type { WebSocket } from '../../platform/net/ws.ts';
import { Queue } from '../../platform/queue.ts';
import { ResettableTimer } from '../../platform/resettable-timer.ts';
import { unawaited } from '../../platform/unawaited.ts';
import { SILENCE_MS, type Delivery } from '../worker/owners.ts';
import { lastTicketNumber, noteTicketNumber } from '../worker/tickets.ts';
import { Lane } from './lane.ts';
import {
  errorReply,
  parseFrame,
  type Call,
  type Frame,
  type Reply,
  type SentCall,
  type SentReply,
} from './messages.ts';
import { CALL_LIMITS } from './options.ts';
import { Outbox } from './outbox.ts';

/** A frame takes no further call or reply once it has this many characters. */
const FULL_FRAME = 256 * 1024;
/** What a call or a reply adds to a frame besides its texts, in characters. */
const OVERHEAD = 200;
/** A reply of up to this many characters, as every refusal is, takes no more room than the error that would replace it. */
const SMALL_REPLY = 1_000;
/** Escapes can make a key six times as long in a frame, and a full frame can have three bytes for each character. */
export const MAX_FRAME_BYTES = 16 * CALL_LIMITS.bytes;
/** A link closes once it has carried nothing for one to two such periods, before a firewall may forget it, ms. */
const IDLE_MS = 15_000;
/** How long the other end may take to read its last replies after a close, ms. It may be busy or paused. */
const CLOSE_MS = 10_000;

interface LinkOptions {
  readonly clock: Clock;
  /** The other worker, for messages. */
  readonly peer: string;
  /** Answers a call of the other worker. It never rejects. */
  readonly take: (call: Call, waitMs: number, lane: Lane) => Promise<Reply>;
  /** Called once the link takes no further calls. */
  readonly onSpent: () => void;
  /** Called once its socket has closed, or will never open. */
  readonly onGone: () => void;
}

/** A call of this worker that has no reply yet. */
interface Open {
  readonly id: number;
  readonly call: Call;
  readonly endMs: number;
  readonly timer: ResettableTimer;
  readonly resolve: (reply: Reply) => void;
  readonly reject: (error: EvenkeelError) => void;
  isSent: boolean;
}

/**
 * One WebSocket between two workers, which carries the calls of both. Each end writes once in a turn of its event loop.
 *
 * An end closes it with `CLOSE.allAnswered` only while no call is open in either direction, and begins none afterwards.
 * So a call that has crossed that close has not begun, and can be sent again.
 */
export class Link {
  /** Called if the link closes while it is still being dialed. */
  onAbandoned = (): void => {};
  readonly #options: LinkOptions;
  readonly #open = new Map<number, Open>();
  readonly #timer: ResettableTimer;
  /** The calls of the other worker that have not begun, by their depth. */
  readonly #lanes = new Map<number, Lane>();
  readonly #onPong: (() => void)[] = [];
  readonly #unsent = new Queue<Open>();
  #socket: WebSocket | null = null;
  #outbox: Outbox | null = null;
  #phase: 'connecting' | 'open' | 'closed' = 'connecting';
  /** The replies for the next frame, and their size in characters. */
  #replies: SentReply[] = [];
  #replySize = 0;
  #lastId = 0;
  /** How many calls of the other worker have no reply yet. */
  #answering = 0;
  #isFlushDue = false;
  #wasUsed = false;
  #hasReplied = false;
  #closesWhenIdle = false;

  constructor(options: LinkOptions) {
    this.#options = options;
    this.#timer = new ResettableTimer(options.clock);
  }

  get openCalls(): number {
    return this.#open.size;
  }

  get isOpen(): boolean {
    return this.#phase === 'open';
  }

  /** Whether the link has been closed, but the other worker may not have read all its replies. */
  get isClosing(): boolean {
    return this.#phase === 'closed' && this.#socket !== null && this.#hasReplied;
  }

  /** Begins to use a socket whose other end has proved itself. */
  opened(socket: WebSocket): void {
    this.#socket = socket;
    this.#phase = 'open';
    this.#outbox = new Outbox(socket, () => {
      for (const lane of this.#lanes.values()) lane.wake();
      if (this.#unsent.size > 0) this.#flushSoon();
    });
    socket.on('pong', () => this.#onPong.splice(0).forEach((onPong) => onPong()));
    socket.on('message', (data: Buffer) => this.#read(data.toString()));
    // The event `close` follows an error.
    socket.on('error', () => {});
    socket.once('close', (code) => {
      this.#timer.clear();
      this.#socket = null;
      this.#outbox?.drop();
      this.fail('the connection has closed', { hasAnsweredAll: code === CLOSE.allAnswered });
    });
    this.#closeIfUnused();
    this.#flushSoon();
  }

  /** Returns one attempt to send a call. It rejects with `unavailable` if the handler has not begun, and else with `outcome_unknown`. */
  deliveryOf(call: Call, endMs: number): Delivery<Reply> {
    const { clock } = this.#options;
    const { promise, resolve, reject } = Promise.withResolvers<Reply>();
    const timer = new ResettableTimer(clock);
    const open: Open = { id: ++this.#lastId, call, endMs, timer, resolve, reject, isSent: false };
    let isOverdue = false;
    const awaitLastReply = (why: string): void => {
      if (isOverdue) return;
      isOverdue = true;
      if (!open.isSent) return this.#giveUp(open, why);
      timer.set(() => {
        // The connection may be dead, so later calls get a new one. Those under way keep their chance.
        this.retire();
        this.#giveUp(open, why);
      }, SILENCE_MS);
    };
    return {
      run: () => {
        this.#open.set(open.id, open);
        this.#unsent.push(open);
        this.#flushSoon();
        timer.set(() => awaitLastReply('it is silent'), Math.max(0, endMs - clock.now()));
        return promise;
      },
      superseded({ isOwnerUp }) {
        // An owner that is not down will reply, and only its refusal lets the call go to the new owner.
        if (!isOwnerUp || !open.isSent) awaitLastReply('it has lost the shard, and is silent');
      },
    };
  }

  closeWhenIdle(): void {
    this.#closesWhenIdle = true;
    this.#flushSoon();
  }

  /** Sends no new calls, and closes once those under way have ended. */
  retire(): void {
    this.#options.onSpent();
    this.closeWhenIdle();
  }

  /** Ends the link, and fails the calls that have no reply. */
  fail(why: string, { hasAnsweredAll = false } = {}): void {
    this.#end();
    if (this.#socket === null) this.#options.onGone();
    for (const open of this.#open.values()) {
      if (hasAnsweredAll) open.isSent = false;
      this.#giveUp(open, why);
    }
  }

  #giveUp({ id, timer, isSent, reject }: Open, why: string): void {
    const { peer } = this.#options;
    timer.clear();
    this.#open.delete(id);
    this.#flushSoon();
    reject(
      isSent
        ? new EvenkeelError('outcome_unknown', `${peer} has not answered: ${why}`, { outcome: 'unknown' })
        : new EvenkeelError('unavailable', `${peer} has not got the call: ${why}`),
    );
  }

  #read(text: string): void {
    if (this.#phase !== 'open') return;
    const frame = parseFrame(text);
    if (frame === null) {
      this.#close(CLOSE.protocol);
      return this.fail('it has sent a malformed frame');
    }
    const [lastTicket, calls, replies] = frame;
    this.#wasUsed = true;
    noteTicketNumber(lastTicket);
    for (const [id, waitMs, call] of calls) unawaited(this.#answer(id, call, waitMs));
    for (const [id, ...reply] of replies) {
      const open = this.#open.get(id);
      this.#open.delete(id);
      open?.timer.clear();
      open?.resolve(reply);
    }
    if (this.#closesWhenIdle) this.#flushSoon();
  }

  async #answer(id: number, call: Call, waitMs: number): Promise<void> {
    this.#answering++;
    const answer = await this.#options.take(call, waitMs, this.#laneOf(call));
    this.#answering--;
    if (this.#phase !== 'open') return;
    const isFull = this.#outbox!.replyBytes >= CALL_LIMITS.unreadBytesAtMost;
    const reply = isFull && answer[1].length > SMALL_REPLY ? droppedReply() : answer;
    this.#hasReplied = true;
    this.#replies.push([id, ...reply]);
    this.#replySize += OVERHEAD + reply[1].length;
    if (this.#replySize >= FULL_FRAME) this.#write([], 0);
    this.#flushSoon();
  }

  #laneOf({ ticket }: Call): Lane {
    const create = (): Lane =>
      new Lane(this.#options.clock, {
        unreadBytes: () => this.#outbox!.replyBytes,
        ping: (onPong) => {
          this.#onPong.push(onPong);
          this.#socket?.ping();
        },
      });
    return this.#lanes.getOrInsertComputed(ticket?.depth ?? 0, create);
  }

  #flushSoon(): void {
    if (this.#isFlushDue || this.#phase === 'closed') return;
    this.#isFlushDue = true;
    this.#options.clock.defer(() => {
      this.#isFlushDue = false;
      if (this.#phase === 'open') this.#flush();
      if (this.#closesWhenIdle && this.#open.size + this.#answering === 0) this.#close(CLOSE.allAnswered);
    });
  }

  #flush(): void {
    const socket = this.#socket!;
    // Once the other end has begun to close, nothing is sent, and so the calls that wait are known not to have begun.
    if (socket.readyState !== socket.OPEN) return;
    const nowMs = this.#options.clock.now();
    let [calls, size]: [SentCall[], number] = [[], 0];
    while (this.#unsent.size > 0 && this.#outbox!.takesCalls) {
      const open = this.#unsent.shift()!;
      const { id, call, endMs } = open;
      if (!this.#open.has(id)) continue;
      open.isSent = true;
      calls.push([id, Math.ceil(endMs - nowMs), call]);
      size += OVERHEAD + call.key.length + call.json.length;
      if (size + this.#replySize < FULL_FRAME) continue;
      this.#write(calls, size);
      [calls, size] = [[], 0];
    }
    if (size + this.#replySize > 0) this.#write(calls, size);
  }

  /** Makes a frame of these calls and the replies that have gathered. */
  #write(calls: readonly SentCall[], callSize: number): void {
    const frame: Frame = [lastTicketNumber(), calls, this.#replies];
    const replyPart = this.#replySize / (this.#replySize + callSize);
    [this.#replies, this.#replySize] = [[], 0];
    this.#outbox!.add(JSON.stringify(frame), replyPart);
  }

  #closeIfUnused(): void {
    this.#wasUsed = false;
    this.#timer.set(() => {
      if (this.#wasUsed || this.#open.size + this.#answering + this.#replies.length > 0)
        this.#closeIfUnused();
      else this.#close(CLOSE.allAnswered);
    }, IDLE_MS);
  }

  #close(code: number): void {
    const socket = this.#socket;
    if (this.#phase === 'closed') return;
    this.#end();
    if (socket === null) return this.onAbandoned();
    this.#outbox?.end();
    socket.close(code);
    this.#timer.set(() => socket.terminate(), CLOSE_MS);
  }

  #end(): void {
    if (this.#phase === 'closed') return;
    this.#phase = 'closed';
    for (const lane of this.#lanes.values()) lane.close();
    this.#options.onSpent();
  }
}

function droppedReply(): Reply {
  const message = `the handler has run, but its answer was dropped, because ${CALL_LIMITS.unreadBytesAtMost} bytes of answers were waiting for this caller: make fewer such calls at once`;
  return errorReply(new EvenkeelError('outcome_unknown', message, { outcome: 'unknown' }));
}
