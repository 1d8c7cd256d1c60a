import type { Clock } from '../../../platform/clock.ts';
import { ResettableTimer } from '../../../platform/resettable-timer.ts';
import { brokerCodec, MSGPACK_SUBPROTOCOL } from '../../../protocol/index.ts';
import type { FollowMessage, LeadMessage } from './protocol.ts';

const codec = brokerCodec(MSGPACK_SUBPROTOCOL);
/** Messages share a frame up to about this size. A larger one gets its own. */
const SHARED_FRAME_BYTES = 256 * 1024;
const OVERHEAD_BYTES = { message: 512, record: 16 };
/** How often each end of a connection says `alive`, ms. */
const ALIVE_MS = 500;

type Message = FollowMessage | LeadMessage;

/** Sends the messages of all shards on one connection. Those of one turn share a frame. */
export class Outbox {
  readonly #clock: Clock;
  readonly #write: (frame: string | Uint8Array) => void;
  readonly #pulse: ResettableTimer;
  #waiting: Message[] = [];
  #bytes = 0;

  constructor(clock: Clock, write: (frame: string | Uint8Array) => void) {
    this.#clock = clock;
    this.#write = write;
    this.#pulse = new ResettableTimer(clock);
  }

  /** Says `alive` now, and again and again until `close`. */
  keepAlive(): void {
    if (!this.#pulse.isSet) this.#sayAlive();
  }

  close(): void {
    this.#pulse.clear();
  }

  readonly #sayAlive = (): void => {
    this.#pulse.set(this.#sayAlive, ALIVE_MS);
    this.send({ type: 'alive' });
  };

  readonly send = (message: Message): void => {
    const bytes = sizeOf(message);
    if (this.#bytes + bytes > SHARED_FRAME_BYTES) this.#flush();
    if (this.#waiting.push(message) === 1) this.#clock.defer(this.#flush);
    this.#bytes += bytes;
  };

  readonly #flush = (): void => {
    const messages = this.#waiting;
    this.#waiting = [];
    this.#bytes = 0;
    if (messages.length > 0) this.#write(codec.encode(messages));
  };
}

function sizeOf(message: Message): number {
  let bytes = OVERHEAD_BYTES.message;
  if (message.type === 'records')
    for (const [, payload] of message.records) bytes += OVERHEAD_BYTES.record + payload.length;
  return bytes;
}
