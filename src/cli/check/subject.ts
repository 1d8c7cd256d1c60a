import { join } from 'node:path';
import { unawaited } from '../../platform/unawaited.ts';
import { within } from '../../platform/waits.ts';
import type { BrokerPush } from '../../protocol/index.ts';
import { DEV_CLUSTER_ID } from '../dev/group.ts';
import { CLIENT_VARIABLES } from '../framework/connection.ts';
import type { CliEnvironment } from '../framework/environment.ts';
import { KEYS_VARIABLE } from './keys.ts';
import { Program } from './program.ts';
import { Proxy, type ProxyObserver } from './proxy.ts';
import { Violation } from './rules.ts';
import { Witness, type Message, type Serving } from './witness.ts';

/**
 * How long the proxy delays a request that changes what may be served, so that the program can first say what
 * it serves, ms.
 */
const ANSWER_WAIT_MS = 500;

export interface SubjectHost {
  readonly environment: CliEnvironment;
  readonly command: readonly string[];
  readonly directory: string;
  /** The address of the node. */
  readonly node: string;
  /** Creates the resources that a registration with these labels needs. */
  prepare(labels: unknown): Promise<void>;
  /** For each shard, the highest epoch at which any process has said that it serves. */
  readonly newest: Map<string, number>;
  /** Ends the check. */
  fail(error: unknown): void;
}

/** One process of the checked program under an id, with its proxy. */
export class Subject {
  readonly id: string;
  readonly proxy: Proxy;
  readonly witness: Witness;
  program: Program | null = null;
  /** What the process last said that it serves, or `null` before its first answer. */
  serving: Serving | null = null;
  /** When the question behind that answer was asked. */
  askedAtMs = -Infinity;
  /** Whether the check has told the process to end. */
  mayEnd = false;
  readonly #host: SubjectHost;
  #unanswered = 0;

  /** @param before The earlier process with this id. */
  constructor(id: string, host: SubjectHost, before?: Subject) {
    this.id = id;
    this.#host = host;
    this.proxy = new Proxy(host.environment, host.node);
    this.witness = new Witness(id, before?.witness.registration ?? null);
  }

  async start(): Promise<void> {
    const { environment, command, directory } = this.#host;
    const endpoint = await this.proxy.listen(this.#observer());
    this.program = new Program(command, {
      ...environment.env,
      // The CLI's variables are cleared, since the user's shell may have the settings of a real cluster.
      ...Object.fromEntries([...CLIENT_VARIABLES, 'EVENKEEL_PROFILE'].map((name) => [name, undefined])),
      EVENKEEL_CHECK: '1',
      EVENKEEL_CHECK_KEYS: KEYS_VARIABLE,
      EVENKEEL_ENDPOINTS: endpoint,
      EVENKEEL_CLUSTER_ID: DEV_CLUSTER_ID,
      EVENKEEL_ID: this.id,
      EVENKEEL_DATA_DIR: join(directory, this.id),
    });
  }

  /** Asks again, unless a question is open. */
  poll(): void {
    if (this.#unanswered === 0) unawaited(this.ask());
  }

  /**
   * Asks the process what it serves, and judges the answer. It never rejects, since a violation ends the
   * check through `fail`.
   */
  async ask(): Promise<void> {
    const { environment, newest } = this.#host;
    const askedAtMs = environment.clock.now();
    const newestThen = new Map(newest);
    this.#unanswered++;
    const serving = await this.program?.ask();
    this.#unanswered--;
    if (!serving) return;
    this.serving = serving;
    this.askedAtMs = askedAtMs;
    this.#judging(() => {
      this.witness.judge(serving, askedAtMs);
      for (const [shard, epoch] of serving) {
        const later = newestThen.get(shard) ?? 0;
        if (epoch < later && !this.witness.needsNoLease(shard))
          throw new Violation(
            'epoch',
            this.id,
            `served ${shard} at epoch ${epoch} after it was served at ${later}`,
          );
        newest.set(shard, Math.max(epoch, newest.get(shard) ?? 0));
      }
    });
  }

  async kill(): Promise<void> {
    this.mayEnd = true;
    this.program?.signal('SIGKILL');
    await this.proxy.close();
  }

  #observer(): ProxyObserver {
    const host = this.#host;
    return {
      sent: async (request, atMs) => {
        if (request['type'] === 'register')
          await host
            .prepare((request['broker'] as Message | undefined)?.['labels'])
            .catch((error) => host.fail(error));
        // The process is asked before the request is passed on. Otherwise the node would act at once, and its
        // next row would hide a mistake.
        if (this.witness.sent(request, atMs))
          await within(host.environment.clock, ANSWER_WAIT_MS, this.ask(), () => {});
      },
      answered: (request, atMs, answer) => this.#judging(() => this.witness.answered(request, atMs, answer)),
      pushed: (push) => this.witness.pushed(push as BrokerPush),
      malformed: (reason) =>
        host.fail(new Violation('messages', this.id, `sent a malformed frame: ${reason}`)),
    };
  }

  #judging(judge: () => void): void {
    try {
      judge();
    } catch (error) {
      this.#host.fail(error);
    }
  }
}
