import { EvenkeelError } from '../../errors.ts';
import type { Connection } from '../../platform/net/net.ts';
import { inSeries, Semaphore, type Gate } from '../../platform/semaphore.ts';

/**
 * How many reads of `/data` may run at a time. Each needs up to `MAX_BYTES_PER_READ` of memory, and a
 * multiple of that as JSON.
 */
export const MAX_RUNNING_READS = { connection: 4, broker: 16 };
const MAX_OPEN_READS = 10_000;
/** A client that leaves this many bytes of answers unread gets no further records. */
const MAX_UNREAD_BYTES = 64 * 1024 * 1024;

/** Lets the reads of one connection run a few at a time. A request is small and its answer large, so a client could otherwise fill the broker's memory. */
export class DataReadTurns {
  readonly #connection: Pick<Connection, 'bufferedBytes'>;
  readonly #gate: Gate;
  #open = 0;
  #isClosed = false;

  /** @param ofBroker The limit on reads that all connections of the broker share. */
  constructor(connection: Pick<Connection, 'bufferedBytes'>, ofBroker: Gate) {
    this.#connection = connection;
    this.#gate = inSeries(new Semaphore(MAX_RUNNING_READS.connection), ofBroker);
  }

  /**
   * Runs the read once the limits allow it.
   *
   * @param prepare Runs first, without a turn, so that its wait holds up no other read.
   * @throws `overloaded`
   */
  async run<T>(read: () => Promise<T>, prepare?: () => Promise<void>): Promise<T> {
    if (this.#open >= MAX_OPEN_READS) throw overloaded(`${MAX_OPEN_READS} reads have no answer yet`);
    this.#open++;
    try {
      if (prepare !== undefined) await prepare();
      return await new Promise<T>((resolve) => {
        const begin = (): void => resolve(this.#readIfWanted(read).finally(() => this.#gate.leave(begin)));
        this.#gate.enter(begin);
      });
    } finally {
      this.#open--;
    }
  }

  /** Drops the reads that wait, because nobody would get their answers. */
  close(): void {
    this.#isClosed = true;
  }

  async #readIfWanted<T>(read: () => Promise<T>): Promise<T> {
    if (this.#isClosed) throw new EvenkeelError('unavailable', 'the connection has closed');
    if (this.#connection.bufferedBytes > MAX_UNREAD_BYTES)
      throw overloaded('earlier answers are still unread');
    return read();
  }
}

function overloaded(why: string): EvenkeelError {
  return new EvenkeelError('overloaded', `${why} on this connection: take some answers, and retry`);
}
