import type { Snapshot } from '../../../raft/index.ts';
import { EvenkeelError } from '../../errors.ts';
import type { Connection } from '../../platform/net/net.ts';
import { OutgoingCalls } from './calls.ts';
import { CHUNK_METHOD, decodeChunk, encodeChunkRequest } from './chunks.ts';
import { decodePeerFrame, encodePeerFrame } from './codec.ts';
import { dialLane, type DialOptions } from './dial.ts';
import { malformed } from './msgpack-reader.ts';

/**
 * The longest wait for a chunk, in ms. It is long because on a slow link a chunk waits for those before it.
 * Raft gives up on a silent peer sooner.
 */
const CHUNK_TIMEOUT_MS = 120_000;

/**
 * One socket over which this member fetches snapshots from a peer. Losing it ends only the requests under way: the peer
 * stays connected.
 */
export class SnapshotLane {
  readonly #peer: string;
  readonly #calls: OutgoingCalls;
  readonly #dialed: Promise<Connection>;
  #isClosed = false;

  constructor(options: Omit<DialOptions, 'onFrame' | 'onClosed'>) {
    this.#peer = options.peer;
    this.#calls = new OutgoingCalls(options.clock, options.peer);
    const hooks = {
      onFrame: (data: string | Uint8Array) => this.#received(data),
      onClosed: () => this.close(),
    };
    this.#dialed = dialLane({ ...options, ...hooks }, 'snapshots').then(({ connection }) => connection);
    this.#dialed.catch(() => this.close());
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** Rejects if the peer cannot be reached, or if the chunk was damaged on its way. */
  async fetch(snapshot: Snapshot, offset: number): Promise<Uint8Array | null> {
    const connection = await this.#dialed;
    // `close` has already rejected the pending calls, so nothing would end a call that starts now.
    if (this.#isClosed)
      throw new EvenkeelError(
        'unavailable',
        `the connection to ${this.#peer} was closed while it was opened`,
      );
    const params = encodeChunkRequest({ snapshot, offset });
    const call = { method: CHUNK_METHOD, params, deadlineMs: CHUNK_TIMEOUT_MS };
    const result = await this.#calls.start(call, (frame) => connection.send(encodePeerFrame(frame)));
    return decodeChunk(offset, result);
  }

  close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#calls.lose();
    this.#dialed.then(
      (connection) => connection.terminate(),
      () => {},
    );
  }

  #received(data: string | Uint8Array): void {
    try {
      const frame = typeof data === 'string' ? null : decodePeerFrame(data);
      if (frame?.kind !== 'answer' && frame?.kind !== 'failure') throw malformed('expected a chunk');
      this.#calls.settle(frame);
    } catch {
      this.close();
    }
  }
}
