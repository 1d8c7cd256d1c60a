import type { OutgoingHttpHeaders } from 'node:http';
import type { OwnedShard } from '../client/index.ts';
import { EvenkeelError } from '../errors.ts';
import { HEADERS } from './contract.ts';
import { describeAnswer } from './hook-call.ts';
import type { Program } from './program.ts';
import { NEEDS_HOOKS } from './start-check.ts';

/** The statuses with which servers answer a route that they lack. */
const NO_ROUTE = [404, 405, 501];

/** One call of the hook `open`, until its shard is closed. */
export interface Opening {
  readonly shard: number;
  readonly epoch: number;
}

/**
 * Calls the hooks `open` and `close`. Those of one shard never overlap, even if the worker has stopped waiting for one, and a
 * shard is closed before it is opened again.
 */
export class ShardHooks {
  readonly #program: Pick<Program, 'call' | 'lose'>;
  /** The shards that the program may have open. */
  readonly #open = new Map<number, Opening>();
  readonly #lastCall = new Map<number, Promise<unknown>>();
  #hasOpened = false;

  constructor(program: Pick<Program, 'call' | 'lose'>) {
    this.#program = program;
  }

  /** Closes the first shards, which an earlier sidecar may have left open. That also shows that the program has the hook. */
  async closeLeftovers(shards: number): Promise<void> {
    for (let shard = 0; shard < shards; shard++) {
      const answer = await this.#program.call('close', headersOf({ shard, epoch: 0 }));
      if (answer.status < 300) continue;
      const wanted = 'it must succeed also for a shard that is not open';
      const message = `${describeAnswer('close', answer)}, but ${wanted}. ${NEEDS_HOOKS}`;
      throw new EvenkeelError('invalid_argument', message);
    }
  }

  open({ shard, epoch, signal }: Pick<OwnedShard, 'shard' | 'epoch' | 'signal'>): Promise<Opening> {
    return this.#inTurn(shard, async () => {
      const earlier = this.#open.get(shard);
      if (earlier !== undefined) await this.#close(earlier);
      signal.throwIfAborted();
      const opening = { shard, epoch };
      this.#open.set(shard, opening);
      await this.#orDrop(opening, this.#call('open', opening));
      this.#hasOpened = true;
      return opening;
    });
  }

  close(opening: Opening): Promise<void> {
    return this.#inTurn(opening.shard, async () => {
      if (this.#open.get(opening.shard) === opening) await this.#orDrop(opening, this.#close(opening));
    });
  }

  #inTurn<T>(shard: number, work: () => Promise<T>): Promise<T> {
    const call = (this.#lastCall.get(shard) ?? Promise.resolve()).then(work, work);
    this.#lastCall.set(shard, call);
    return call;
  }

  /** A hook that has failed may have left a part of the shard behind. */
  async #orDrop(opening: Opening, call: Promise<void>): Promise<void> {
    try {
      await call;
    } catch (error) {
      await this.#close(opening).catch(() => {});
      throw error;
    }
  }

  async #close(opening: Opening): Promise<void> {
    await this.#call('close', opening);
    this.#open.delete(opening.shard);
  }

  async #call(hook: 'open' | 'close', opening: Opening): Promise<void> {
    const answer = await this.#program.call(hook, headersOf(opening));
    if (answer.status < 300) return;
    const problem = describeAnswer(hook, answer);
    // No call can test this hook before the sidecar owns a shard.
    if (!this.#hasOpened && hook === 'open' && NO_ROUTE.includes(answer.status))
      this.#program.lose(new EvenkeelError('invalid_argument', `${problem}. ${NEEDS_HOOKS}`));
    // The stack would show the sidecar's code, and not the program's.
    throw Object.assign(new Error(problem), { stack: '' });
  }
}

function headersOf({ shard, epoch }: Opening): OutgoingHttpHeaders {
  return { [HEADERS.shard]: shard, [HEADERS.epoch]: epoch };
}
