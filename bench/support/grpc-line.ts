import { once } from 'node:events';
import { connect, type Socket } from 'node:net';

const PREFACE = 'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n';
const FRAME = { data: 0, headers: 1, reset: 3, settings: 4, ping: 6, windowUpdate: 8 };
const FLAG = { endStream: 1, ack: 1, endHeaders: 4 };
const FRAME_HEADER_BYTES = 9;
const INITIAL_WINDOW_SETTING = 4;
const DEFAULT_WINDOW_BYTES = 65_535;
/** More than a benchmark receives on one connection. */
const RECEIVE_WINDOW_BYTES = 2 ** 30;
/** HPACK (RFC 7541): `:method POST` and `:scheme http` from the static table, and the four fields of the first call. */
const LATER_HEADERS = Buffer.from([0x83, 0x86, 0x80 + 65, 0x80 + 64, 0x80 + 63, 0x80 + 62]);

interface Call {
  readonly onMessage: () => void;
  readonly onEnd: () => void;
}

/**
 * An HTTP/2 connection for short calls of one gRPC method. `node:http2` needs about as much CPU for a call as etcd does,
 * which would halve etcd's rate on a small machine. This one decodes no response: a failed call has no message.
 */
export class GrpcLine {
  readonly #socket: Socket;
  readonly #calls = new Map<number, Call>();
  #headers: Buffer;
  #nextStream = 1;
  #unread: Buffer = Buffer.alloc(0);
  #sendWindowBytes = DEFAULT_WINDOW_BYTES;
  /** Requests that the server's window has not admitted yet, or that wait for the end of this turn. */
  readonly #waiting: { readonly frames: Buffer; readonly dataBytes: number }[] = [];

  static async open(port: number, method: string): Promise<GrpcLine> {
    const socket = connect({ port, host: '127.0.0.1', noDelay: true });
    await once(socket, 'connect');
    return new GrpcLine(socket, method);
  }

  private constructor(socket: Socket, method: string) {
    this.#socket = socket;
    const text = (value: string): number[] => [value.length, ...Buffer.from(value)];
    this.#headers = Buffer.from(
      [
        [0x83, 0x86],
        [0x44, ...text(method)],
        [0x41, ...text('127.0.0.1')],
        [0x5f, ...text('application/grpc')],
        [0x40, ...text('te'), ...text('trailers')],
      ].flat(),
    );
    const window = Buffer.alloc(4);
    window.writeUInt32BE(RECEIVE_WINDOW_BYTES);
    socket.write(PREFACE);
    socket.write(frame(FRAME.settings, 0, 0, Buffer.from([0, INITIAL_WINDOW_SETTING, ...window])));
    socket.write(frame(FRAME.windowUpdate, 0, 0, window));
    socket.on('data', (data: Buffer) => this.#read(data));
    // `close` follows.
    socket.on('error', () => undefined);
    socket.on('close', () => this.#calls.forEach(({ onEnd }) => onEnd()));
  }

  /** @param request a Protocol Buffers message of at most 16 KiB */
  call(request: Buffer): Promise<void> {
    return new Promise((resolve, reject) => {
      let isAnswered = false;
      this.#start(request, FLAG.endStream, {
        onMessage: () => (isAnswered = true),
        onEnd: () => (isAnswered ? resolve() : reject(new Error('the gRPC call failed'))),
      });
    });
  }

  /** Starts a call whose responses are a stream. Returns a function that sends a further request. */
  stream(request: Buffer, onMessage: () => void): (request: Buffer) => void {
    const stream = this.#nextStream;
    this.#start(request, 0, { onMessage, onEnd: () => undefined });
    return (further) => {
      const data = grpcMessage(further);
      this.#send(frame(FRAME.data, 0, stream, data), data.length);
    };
  }

  close(): void {
    this.#socket.destroy();
  }

  #start(request: Buffer, flags: number, call: Call): void {
    const stream = this.#nextStream;
    this.#nextStream += 2;
    this.#calls.set(stream, call);
    const data = grpcMessage(request);
    const frames = Buffer.concat([
      frame(FRAME.headers, FLAG.endHeaders, stream, this.#headers),
      frame(FRAME.data, flags, stream, data),
    ]);
    this.#headers = LATER_HEADERS;
    this.#send(frames, data.length);
  }

  #send(frames: Buffer, dataBytes: number): void {
    if (this.#waiting.push({ frames, dataBytes }) === 1) process.nextTick(() => this.#flush());
  }

  #flush(): void {
    const admitted: Buffer[] = [];
    for (const { frames, dataBytes } of this.#waiting) {
      if (dataBytes > this.#sendWindowBytes) break;
      this.#sendWindowBytes -= dataBytes;
      admitted.push(frames);
    }
    this.#waiting.splice(0, admitted.length);
    if (admitted.length > 0) this.#socket.write(Buffer.concat(admitted));
  }

  #read(data: Buffer): void {
    const bytes = this.#unread.length === 0 ? data : Buffer.concat([this.#unread, data]);
    let at = 0;
    while (at + FRAME_HEADER_BYTES <= bytes.length) {
      const end = at + FRAME_HEADER_BYTES + bytes.readUIntBE(at, 3);
      if (end > bytes.length) break;
      this.#take(bytes.subarray(at, end));
      at = end;
    }
    this.#unread = bytes.subarray(at);
  }

  #take(whole: Buffer): void {
    const type = whole.readUInt8(3);
    const flags = whole.readUInt8(4);
    const stream = whole.readUInt32BE(5);
    if (stream !== 0) {
      const call = this.#calls.get(stream);
      if (type === FRAME.data) call?.onMessage();
      if (type !== FRAME.reset && (flags & FLAG.endStream) === 0) return;
      this.#calls.delete(stream);
      call?.onEnd();
    } else if (type === FRAME.windowUpdate) {
      this.#sendWindowBytes += whole.readUInt32BE(FRAME_HEADER_BYTES);
      this.#flush();
    } else if ((type === FRAME.ping || type === FRAME.settings) && flags !== FLAG.ack) {
      const echo = type === FRAME.ping ? whole.subarray(FRAME_HEADER_BYTES) : Buffer.alloc(0);
      this.#socket.write(frame(type, FLAG.ack, 0, echo));
    }
  }
}

function frame(type: number, flags: number, stream: number, payload: Buffer): Buffer {
  const whole = Buffer.allocUnsafe(FRAME_HEADER_BYTES + payload.length);
  whole.writeUIntBE(payload.length, 0, 3);
  whole.writeUInt8(type, 3);
  whole.writeUInt8(flags, 4);
  whole.writeUInt32BE(stream, 5);
  whole.set(payload, FRAME_HEADER_BYTES);
  return whole;
}

/** Puts gRPC's prefix of five bytes before a message. */
export function grpcMessage(body: Buffer): Buffer {
  const whole = Buffer.allocUnsafe(5 + body.length);
  whole.writeUInt8(0, 0);
  whole.writeUInt32BE(body.length, 1);
  whole.set(body, 5);
  return whole;
}

/** Encodes a Protocol Buffers message whose fields 1, 2 and so on are bytes or messages. */
export function protobuf(...fields: Buffer[]): Buffer {
  return Buffer.concat(
    fields.flatMap((field, i) => [Buffer.from([((i + 1) << 3) | 2, ...varint(field.length)]), field]),
  );
}

/** Encodes a Protocol Buffers message whose fields 1, 2 and so on are small numbers. */
export function protobufOfNumbers(...fields: number[]): Buffer {
  return Buffer.from(fields.flatMap((field, i) => [(i + 1) << 3, ...varint(field)]));
}

function varint(value: number): number[] {
  return value < 128 ? [value] : [(value & 127) | 128, ...varint(value >> 7)];
}
