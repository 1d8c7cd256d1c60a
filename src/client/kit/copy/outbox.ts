import type { Clock } from '../../../platform/clock.ts';
import { brokerCodec, MSGPACK_SUBPROTOCOL } from '../../../protocol/index.ts';
import type { FollowMessage, LeadMessage } from './protocol.ts';

const codec = brokerCodec(MSGPACK_SUBPROTOCOL);
/** Messages share a frame up to about this size. A larger one gets its own. */
const SHARED_FRAME_BYTES = 256 * 1024;
const OVERHEAD_BYTES = { message: 512, record: 16 };

type Message = FollowMessage | LeadMessage;

/** Sends the messages of all shards on one connection. Those of one turn share a frame. */
export class Outbox {
  readonly #clock: Pick<Clock, 'defer'>;
  readonly #write: (frame: string | Uint8Array) => void;
  #waiting: Message[] = [];
  #bytes = 0;

  constructor(clock: Pick<Clock, 'defer'>, write: (frame: string | Uint8Array) => void) {
    this.#clock = clock;
    this.#write = write;
  }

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
