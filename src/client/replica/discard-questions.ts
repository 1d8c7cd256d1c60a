import type { Clock } from '../../platform/clock.ts';
import type { DiscardMessage } from '../../protocol/index.ts';
import type { BrokerClient } from '../session/broker-client.ts';
import { SendQueue } from '../session/send-queue.ts';

interface Question {
  readonly copy: DiscardMessage;
  readonly answer: (keep: boolean) => void;
}

/** Asks the cluster whether a shard may lack acknowledged records of a copy that is about to be cut or dropped. */
export class DiscardQuestions {
  readonly #client: BrokerClient;
  readonly #queue: SendQueue;
  /** For each shard, the questions that have no answer yet. */
  readonly #open = new Map<string, readonly Question[]>();

  constructor(client: BrokerClient, clock: Clock) {
    this.#client = client;
    this.#queue = new SendQueue(client, clock, (shards) => this.#send(shards));
  }

  /** Resolves with whether the copy must be set aside and kept. It retries until the cluster has answered. */
  mustKeep(copy: DiscardMessage): Promise<boolean> {
    return new Promise((answer) => {
      this.#open.set(copy.shard, [...(this.#open.get(copy.shard) ?? []), { copy, answer }]);
      this.#queue.add(copy.shard);
    });
  }

  /** Called with every heartbeat that got a response. */
  beat(): void {
    this.#queue.flushSoon();
  }

  #send(shards: readonly string[]): Promise<void> | null {
    const questions = shards.flatMap((shard) => this.#open.get(shard)?.slice(0, 1) ?? []);
    if (questions.length === 0) return null;
    return this.#client.reportDiscards(questions.map(({ copy }) => copy)).then((keep) => {
      for (const question of questions) this.#answer(question, keep.has(question.copy.shard));
    });
  }

  #answer(question: Question, keep: boolean): void {
    const { shard } = question.copy;
    const later = this.#open.get(shard)?.filter((each) => each !== question) ?? [];
    if (later.length === 0) this.#open.delete(shard);
    else {
      this.#open.set(shard, later);
      this.#queue.add(shard);
    }
    question.answer(keep);
  }
}
