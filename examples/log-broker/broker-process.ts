// Starts broker.py, and calls it through its standard input and output. No port takes these calls, so only the agent can make them.
import { spawn, type ChildProcessByStdio } from 'node:child_process';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Readable, Writable } from 'node:stream';

/** No call takes this long unless the process or its disk hangs. */
const HUNG_MS = 10_000;

interface Answer {
  readonly id: number;
  readonly result?: unknown;
  readonly error?: string;
}

/** Where the process listens for other brokers, and the text with which they log in. */
export interface PeerPort {
  readonly host: string;
  readonly port: number;
  readonly login: string;
}

export class BrokerProcess {
  /** Resolves with the address of the port for other brokers. */
  readonly address: Promise<string>;
  /** Resolves once the process has ended, and so touches no file any more. */
  readonly ended: Promise<void>;
  readonly #child: ChildProcessByStdio<Writable, Readable, null>;
  readonly #waiting = new Map<number, (answer: Omit<Answer, 'id'>) => void>();
  #lastId = 0;
  #whyEnded: string | null = null;

  constructor(python: string, peerPort: PeerPort) {
    // `detached` keeps Ctrl-C from ending the process before the agent has handed its shards over.
    const child = spawn(python, ['-B', join(import.meta.dirname, 'broker.py')], {
      detached: true,
      stdio: ['pipe', 'pipe', 'inherit'],
    });
    this.#child = child;
    child.on('error', (error) => (this.#whyEnded ??= error.message));
    // A write fails only if the process has ended, which rejects the call below.
    child.stdin.on('error', () => {});
    createInterface(child.stdout).on('line', (line) => this.#take(line));
    this.ended = new Promise<void>((resolve) => child.once('close', () => resolve())).then(() => {
      this.#whyEnded ??= `broker.py has ended with ${child.signalCode ?? child.exitCode}`;
      for (const settle of this.#waiting.values()) settle({ error: this.#whyEnded });
    });
    this.address = this.call<string>('listen', peerPort).catch(async (error: unknown) => {
      await this.kill();
      throw error;
    });
  }

  get hasEnded(): boolean {
    return this.#whyEnded !== null;
  }

  /** Always settles, since a process that does not answer is killed. */
  async call<T>(method: string, params: object): Promise<T> {
    if (this.#whyEnded !== null) throw new Error(this.#whyEnded);
    const id = ++this.#lastId;
    const timer = setTimeout(() => void this.kill(), HUNG_MS);
    const { result, error } = await new Promise<Omit<Answer, 'id'>>((settle) => {
      this.#waiting.set(id, settle);
      this.#child.stdin.write(`${JSON.stringify({ id, method, ...params })}\n`);
    });
    clearTimeout(timer);
    this.#waiting.delete(id);
    if (error !== undefined) throw new Error(error);
    return result as T;
  }

  kill(): Promise<void> {
    this.#child.kill('SIGKILL');
    return this.ended;
  }

  #take(line: string): void {
    try {
      const answer = JSON.parse(line) as Answer;
      this.#waiting.get(answer.id)?.(answer);
    } catch {
      // A process that is killed may leave half a line.
      void this.kill();
    }
  }
}
