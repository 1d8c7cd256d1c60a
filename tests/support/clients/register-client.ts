import type { AdminClient, AdminParams } from '../../../src/client/index.ts';
import { EvenkeelError } from '../../../src/errors.ts';
import { rpc, RpcFailure } from '../processes/cluster.ts';

/** The label that is the register. The name of its resource is the key. */
const LABEL = 'v';

export interface Seen {
  readonly value: string | null;
  /** The revision for a compare-and-set. */
  readonly resourceRevision: number;
}

/** A label of a resource as a register, with a client that retries. */
export interface RegisterClient {
  /** Rejects with `NotDone`. */
  read(key: string): Promise<Seen>;
  /**
   * Resolves with the revision, or `null` if the expected revision did not match. Rejects with `NotDone` or
   * `OutcomeUnknown`.
   */
  write(key: string, value: string, expectedRevision?: number): Promise<number | null>;
}

/** The write has no effect and will have none. */
export class NotDone extends Error {}
/** The write may take effect now, later or never. */
export class OutcomeUnknown extends Error {}

interface Shown {
  readonly resource: { readonly labels: Readonly<Record<string, string>>; readonly resourceRevision: number };
}

function seen({ resource: { labels, resourceRevision } }: Shown): Seen {
  return { value: labels[LABEL] ?? null, resourceRevision };
}

function alteration(key: string, value: string, expectedRevision?: number): AdminParams<'resource.alter'> {
  const labels = { [LABEL]: value };
  return { name: key, labels, ...(expectedRevision !== undefined && { expectedRevision }) };
}

/** Uses the client of the CLI. */
export class AdminRegisters implements RegisterClient {
  readonly #client: AdminClient;

  constructor(client: AdminClient) {
    this.#client = client;
  }

  async read(key: string): Promise<Seen> {
    try {
      return seen(await this.#client.call('resource.show', { name: key }));
    } catch (error) {
      if (error instanceof EvenkeelError && error.retriable) throw new NotDone(error.message);
      throw error;
    }
  }

  async write(key: string, value: string, expectedRevision?: number): Promise<number | null> {
    try {
      const { revision } = await this.#client.call(
        'resource.alter',
        alteration(key, value, expectedRevision),
      );
      return revision;
    } catch (error) {
      if (!(error instanceof EvenkeelError)) throw error;
      if (error.code === 'conflict') return null;
      if (error.data['outcome'] === 'unknown') throw new OutcomeUnknown(error.message);
      if (error.retriable) throw new NotDone(error.message);
      throw error;
    }
  }
}

/** After these errors the write is in no log. */
const NOT_RUN = new Set(['no_leader', 'overloaded']);
/** The time for one attempt at one node, ms. A stopped process never answers. */
const TRY_MS = 1_000;

/**
 * A client that sends each attempt to another node by POST, and repeats acknowledged requests. Such a retry
 * must have no second effect and must get the first answer.
 */
export class RepeatingRegisters implements RegisterClient {
  readonly #addresses: readonly string[];
  readonly #patienceMs: number;
  /** Retries with another answer than the first. */
  readonly differing: string[] = [];
  repeats = 0;
  #at: number;
  #session: number | null = null;
  #lastRequest = 0;

  constructor(addresses: readonly string[], first: number, patienceMs: number) {
    this.#addresses = addresses;
    this.#at = first;
    this.#patienceMs = patienceMs;
  }

  async read(key: string): Promise<Seen> {
    try {
      return seen(await this.#retry<Shown>('resource.show', { name: key }));
    } catch (error) {
      if (error instanceof OutcomeUnknown) throw new NotDone(error.message);
      throw error;
    }
  }

  async write(key: string, value: string, expectedRevision?: number): Promise<number | null> {
    if (this.#session === null) {
      try {
        this.#session = (await this.#retry<{ session: number }>('session.open', {})).session;
      } catch (error) {
        if (error instanceof OutcomeUnknown) throw new NotDone('no session was opened');
        throw error;
      }
    }
    const requestId = `${this.#session}:${(this.#lastRequest += 1)}`;
    const params = { ...alteration(key, value, expectedRevision), requestId };
    const first = await this.#alter(params);
    for (let other = 0; other < this.#addresses.length; other += 1) {
      this.#at += 1;
      try {
        const again = await this.#alter(params, 1);
        this.repeats += 1;
        if (again !== first) this.differing.push(`${requestId}: first ${first}, then ${again}`);
      } catch (error) {
        if (!(error instanceof NotDone || error instanceof OutcomeUnknown)) throw error;
      }
    }
    return first;
  }

  async #alter(params: Readonly<Record<string, unknown>>, tries?: number): Promise<number | null> {
    try {
      return (await this.#retry<{ revision: number }>('resource.alter', params, tries)).revision;
    } catch (error) {
      if (error instanceof RpcFailure && error.error.data.code === 'conflict') return null;
      throw error;
    }
  }

  async #retry<T>(method: string, params: Readonly<Record<string, unknown>>, tries = Infinity): Promise<T> {
    const end = performance.now() + this.#patienceMs;
    let uncertain = false;
    for (let tried = 1; ; tried += 1) {
      const address = this.#addresses[this.#at % this.#addresses.length] ?? '';
      try {
        return await rpc<T>(address, method, { deadlineMs: TRY_MS, ...params }, TRY_MS + 500);
      } catch (error) {
        if (error instanceof RpcFailure && !error.error.data.retriable) throw error;
        uncertain ||= !(error instanceof RpcFailure && NOT_RUN.has(error.error.data.code));
        if (tried >= tries || performance.now() > end) {
          throw uncertain ? new OutcomeUnknown(String(error)) : new NotDone(String(error));
        }
      }
      this.#at += 1;
      await new Promise((resolve) => setTimeout(resolve, 50));
    }
  }
}
