import type { Worker } from 'node:worker_threads';
import { PendingCalls } from '../../platform/pending-calls.ts';
import { asError } from '../../platform/thrown.ts';
import type { FromPlanner, PlannerCall, StatePart, ToPlanner } from './messages.ts';
import { packAssignments } from './packed.ts';

export interface PlannerLinkEvents {
  /** Called whenever the thread has answered a call. */
  readonly onAnswer: () => void;
  /** Called if the thread dies. It is not called after `end`. */
  readonly onLost: (error: Error) => void;
}

/** The connection to one planner thread. Each call gets an answer, or rejects when the thread ends. */
export class PlannerLink {
  readonly #worker: Worker;
  readonly #pending = new PendingCalls<never>();
  #ended: Error | null = null;

  constructor(worker: Worker, { onAnswer, onLost }: PlannerLinkEvents) {
    this.#worker = worker;
    // The planner's thread must not keep the process alive.
    worker.unref();
    worker.on('message', (message: FromPlanner) => {
      onAnswer();
      this.#take(message);
    });
    const lose = (error: Error): void => {
      if (this.#ended !== null) return;
      this.#fail(error);
      onLost(error);
    };
    worker.on('error', (error) => lose(asError(error)));
    worker.on('exit', (code) => lose(new Error(`the planner's thread ended with exit code ${code}`)));
  }

  /** Empties the thread's copy of the state. */
  reset(): void {
    this.#post({ type: 'reset' });
  }

  feed(part: StatePart): void {
    this.#post({ type: 'part', part: { ...part, assignments: packAssignments(part.assignments) } });
  }

  ask<Answer>(call: PlannerCall): Promise<Answer> {
    if (this.#ended !== null) return Promise.reject(this.#ended);
    return this.#pending.start(call.call, (id) => this.#post({ type: 'call', id, call }));
  }

  /** Ends the thread. Open and later calls reject with this error. */
  async end(error: Error): Promise<void> {
    if (this.#ended === null) this.#fail(error);
    await this.#worker.terminate();
  }

  #take(message: FromPlanner): void {
    if (message.type === 'answered') this.#pending.resolve(message.id, message.answer as never);
    else this.#pending.reject(message.id, new Error(message.message));
  }

  #fail(error: Error): void {
    this.#ended = error;
    this.#pending.rejectAll(() => error);
  }

  #post(message: ToPlanner): void {
    this.#worker.postMessage(message, []);
  }
}
