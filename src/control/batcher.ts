import {
  batchOf,
  MAX_BATCHED_COMMANDS,
  type Batchable,
  type BatchedResult,
  type Command,
  type Proposed,
} from '../command/index.ts';
import { EvenkeelError } from '../errors.ts';
import type { Clock, Timer } from '../platform/clock.ts';
import { unawaited } from '../platform/unawaited.ts';
import { errorOf } from '../state/index.ts';

/**
 * The longest time that a command waits for the entry in flight before it is proposed anyway, ms. The limit
 * keeps a slow quorum from adding much to any deadline.
 */
export const MAX_WAIT_MS = 20;
/** A batch is proposed once it has this many rows. Applying that many takes a few milliseconds. */
const ROWS_PER_BATCH = 500;
/** When the size of a batch is estimated, this many broker ids count as one row. */
const IDS_PER_ROW = 10;

interface BatcherOptions {
  readonly clock: Clock;
  readonly propose: (command: Command) => Promise<Proposed>;
  /** How many rows name a broker. */
  readonly copiesOn: (broker: string) => number;
}

interface Waiting {
  readonly command: Batchable;
  readonly resolve: (proposed: Proposed) => void;
  readonly reject: (error: unknown) => void;
}

/**
 * Lets the commands of many brokers share log entries (a group commit). A command is proposed at once if no
 * entry is in flight. Commands that arrive meanwhile share the next entry, in the order of their arrival.
 */
export class Batcher {
  readonly #options: BatcherOptions;
  #waiting: Waiting[] = [];
  #rows = 0;
  #inFlight = 0;
  #timer: Timer | null = null;

  constructor(options: BatcherOptions) {
    this.#options = options;
  }

  /**
   * Proposes a command, possibly in a batch. The promise resolves or rejects as if the command had an entry
   * of its own.
   */
  propose(command: Batchable): Promise<Proposed> {
    const { clock } = this.#options;
    return new Promise((resolve, reject) => {
      this.#waiting.push({ command, resolve, reject });
      this.#rows += estimateRows(command, this.#options);
      const isFull = this.#waiting.length >= MAX_BATCHED_COMMANDS || this.#rows >= ROWS_PER_BATCH;
      if (isFull || this.#inFlight === 0) this.flush();
      else this.#timer ??= clock.setTimeout(() => this.flush(), MAX_WAIT_MS);
    });
  }

  /** Proposes the waiting commands now. */
  flush(): void {
    if (this.#timer !== null) this.#options.clock.clearTimeout(this.#timer);
    this.#timer = null;
    const waiting = this.#waiting;
    if (waiting.length === 0) return;
    this.#waiting = [];
    this.#rows = 0;
    this.#inFlight++;
    const written = waiting.length === 1 ? this.#writeEach(waiting) : this.#writeTogether(waiting);
    unawaited(
      written.then(() => {
        if (--this.#inFlight === 0) this.flush();
      }),
    );
  }

  async #writeEach(waiting: readonly Waiting[]): Promise<void> {
    await Promise.all(
      waiting.map(({ command, resolve, reject }) => this.#options.propose(command).then(resolve, reject)),
    );
  }

  async #writeTogether(waiting: readonly Waiting[]): Promise<void> {
    try {
      const { revision, value } = await this.#options.propose(batchOf(waiting.map(({ command }) => command)));
      const results = value as readonly BatchedResult[];
      waiting.forEach(({ resolve, reject }, i) => {
        const result = results[i];
        if (result === undefined)
          reject(new Error('the batch was applied without a result for this command'));
        else if (result.ok) resolve({ revision, value: result.value });
        else reject(errorOf({ ok: false, revision, error: result }));
      });
    } catch (error) {
      // One broker's invalid command must not fail the commands of the other brokers, so propose each command
      // by itself.
      if (isInvalid(error)) return this.#writeEach(waiting);
      for (const { reject } of waiting) reject(error);
    }
  }
}

/** Whether an entry was refused for its content or size, before it reached the log. */
function isInvalid(error: unknown): boolean {
  return (
    error instanceof EvenkeelError && (error.code === 'invalid_argument' || error.code === 'limit_exceeded')
  );
}

/** A broker's start or end may rewrite every row that names it, and the Raft leader takes an entry's changes in one turn. */
function estimateRows(command: Batchable, { copiesOn }: BatcherOptions): number {
  if (command.type === 'registerBroker') return 1 + copiesOn(command.broker.id);
  if (command.type === 'setLifecycle')
    return 1 + copiesOn(command.broker) + (command.unheard?.length ?? 0) / IDS_PER_ROW;
  if (command.type === 'placement') return command.rows.length;
  return 'shards' in command ? command.shards.length : 1;
}
