import type { MemberId } from '../../../raft/index.ts';
import { MAX_MEMBER_ID_BYTES } from './messages.ts';
import type { MsgpackReader } from './msgpack-reader.ts';
import { MsgpackWriter } from './msgpack-writer.ts';

/** The sender and receiver in each frame of messages. */
export interface MessagesHeader {
  readonly clusterId: string;
  readonly from: MemberId;
  readonly to: MemberId;
  readonly fromDirectory: string;
  /** The receiver's directory id, as it gave it in its welcome. */
  readonly toDirectory: string;
  readonly bootId: string;
}

const writtenHeaders = new WeakMap<MessagesHeader, Uint8Array>();

/** Returns the encoded header. Each header object is encoded once: a connection sends the same one with every frame. */
export function writtenHeader(header: MessagesHeader): Uint8Array {
  const known = writtenHeaders.get(header);
  if (known !== undefined) return known;
  const writer = new MsgpackWriter();
  for (const text of [header.clusterId, header.from, header.to]) writer.string(text);
  for (const text of [header.fromDirectory, header.toDirectory, header.bootId]) writer.string(text);
  const written = writer.finish();
  writtenHeaders.set(header, written);
  return written;
}

/**
 * The last header that a connection received. The next frame usually repeats it byte for byte, and then it is not
 * decoded again.
 */
export class LastHeader {
  #written = new Uint8Array();
  #header: MessagesHeader | null = null;

  read(reader: MsgpackReader): MessagesHeader {
    if (this.#header !== null && reader.skip(this.#written)) return this.#header;
    const start = reader.position;
    const id = (): string => reader.string(MAX_MEMBER_ID_BYTES);
    this.#header = {
      clusterId: id(),
      from: id(),
      to: id(),
      fromDirectory: id(),
      toDirectory: id(),
      bootId: id(),
    };
    this.#written = reader.copyFrom(start);
    return this.#header;
  }
}
