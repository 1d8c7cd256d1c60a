import { EventEmitter } from 'node:events';
import type { Worker } from 'node:worker_threads';
import type { ToPlanner } from '../../../../src/control/planner/messages.ts';

/** A planner's thread for which the test answers. */
export class HandThread extends EventEmitter {
  readonly got: ToPlanner[] = [];
  keepsProcessAlive = true;
  /** Set by `terminate`: lets the thread exit. */
  exit: (() => void) | null = null;

  get worker(): Worker {
    return this as unknown as Worker;
  }

  /** The type of each message, and for a call its name. */
  get kinds(): string[] {
    return this.got.map((message) => (message.type === 'call' ? message.call.call : message.type));
  }

  get calls(): Extract<ToPlanner, { type: 'call' }>[] {
    return this.got.filter((message) => message.type === 'call');
  }

  answer(answer: unknown, call = this.calls.at(-1)): void {
    this.emit('message', { type: 'answered', id: call?.id, answer });
  }

  fail(message: string, call = this.calls.at(-1)): void {
    this.emit('message', { type: 'failed', id: call?.id, message });
  }

  unref(): void {
    this.keepsProcessAlive = false;
  }

  postMessage(message: ToPlanner): void {
    this.got.push(message);
  }

  async terminate(): Promise<void> {
    await new Promise<void>((resolve) => (this.exit = resolve));
    this.emit('exit', 1);
  }
}
