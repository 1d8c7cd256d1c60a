import type { Agent, ClientRequest, OutgoingHttpHeaders } from 'node:http';
import type { Writable } from 'node:stream';
import { EvenkeelError } from '../errors.ts';
import type { Clock } from '../platform/clock.ts';
import { fieldOf } from '../platform/thrown.ts';
import { unawaited } from '../platform/unawaited.ts';
import { Connections, type Call } from './connections.ts';
import { readHealth, type Answer, type Health } from './contract.ts';
import type { Reuse } from './reuse.ts';
import { HangWatch, type Open } from './hang-watch.ts';
import { answerOf, describeAnswer, hookRequest } from './hook-call.ts';
import type { Limits } from './options.ts';
import type { Greeting } from './start-check.ts';

const TICK_MS = 250;
const TICKS_PER_CHECK = 4;
const STALLED = 'its caller was slow, and the program has answered nothing meanwhile (--request-timeout)';
const BUSY = 'the program still sends data, but begins no new answer, so all its threads are busy or stuck';

interface Passing extends Call {
  /** It closes when the caller leaves. */
  readonly caller: Writable;
  readonly awaitsCaller?: () => boolean;
}

/** The process that has passed the check at the start. All calls go through here, and reach no other process. */
export class Program {
  readonly port: number;
  readonly reuse: Reuse;
  /** Resolves with the cause once this process can serve no more: it has ended, was replaced, or hangs. */
  readonly lost: Promise<Error>;
  readonly lose: (cause: Error) => void;
  readonly #clock: Clock;
  readonly #limits: Limits;
  readonly #connections: Connections;
  readonly #watch: HangWatch;
  readonly #first: Health;
  #error: string | null;
  #isChecking = false;
  #isWatched = true;
  /** The time since the program has last begun an answer, ms. */
  #unansweredMs = 0;
  #endTunnelWatch: (() => void) | null = null;

  /** @param child - the process id of the command, if the sidecar has started one */
  constructor(
    port: number,
    { health, reuse }: Greeting,
    child: number | undefined,
    clock: Clock,
    limits: Limits,
  ) {
    this.port = port;
    this.reuse = reuse;
    ({ promise: this.lost, resolve: this.lose } = Promise.withResolvers<Error>());
    this.#clock = clock;
    this.#limits = limits;
    this.#watch = new HangWatch(limits.hangMs);
    const verify = (agent: Agent): Promise<number> => this.#verify(agent);
    const isChild = health.pid === JSON.stringify(child);
    this.#connections = new Connections({ port, clock, verify, onLife: this.#watch.heard, reuse, isChild });
    this.#first = health;
    this.#error = health.error;
    this.#tick(1);
  }

  /** Throws what the last answer of the hook `health` says is wrong, or that the program takes no new calls. */
  check(): void {
    const { openMs, requestMs, hangMs } = this.#limits;
    if (this.#unansweredMs > Math.max(openMs, requestMs) + hangMs)
      throw new EvenkeelError('unavailable', BUSY);
    if (this.#error !== null) throw new EvenkeelError('unavailable', this.#error);
  }

  /** Passes a caller's request on once a connection is free. */
  pass({ send, refuse, caller, awaitsCaller }: Passing): void {
    const watched = (agent: Agent): ClientRequest | null => {
      const request = send(agent);
      if (request === null) return null;
      const cutIfStalled = (): void => {
        if (awaitsCaller?.() === true) request.destroy(new Error(STALLED));
      };
      return this.#watched(request, { limitMs: this.#limits.requestMs, cutIfStalled });
    };
    const call = { send: watched, refuse };
    if (!this.#connections.add(call)) return;
    // A busy program may free no connection for a long time, and the callers who give up must not pile up meanwhile.
    caller.once('close', () => this.#connections.withdraw(call) && refuse(new Error('the caller has left')));
  }

  /** A tunnel may have taken the program's last thread, so it counts like a request until a later `health` is answered. */
  noteTunnel(): void {
    this.#endTunnelWatch?.();
    this.#endTunnelWatch = this.#watch.add({ limitMs: this.#limits.requestMs });
  }

  call(hook: 'open' | 'close', headers: OutgoingHttpHeaders): Promise<Answer> {
    const limitMs = hook === 'open' ? this.#limits.openMs : this.#limits.closeMs;
    return new Promise((resolve, refuse) => {
      const send = (agent: Agent): ClientRequest => {
        const request = hookRequest(hook, { port: this.port, agent }, headers).end();
        resolve(answerOf(request));
        return this.#watched(request, { limitMs });
      };
      this.#connections.add({ send, refuse });
    });
  }

  stopWatching(): void {
    this.#isWatched = false;
  }

  #watched(request: ClientRequest, open: Open): ClientRequest {
    return request.on('response', this.#noteAnswer).on('close', this.#watch.add(open));
  }

  readonly #noteAnswer = (): void => void (this.#unansweredMs = 0);

  #tick(count: number): void {
    if (!this.#isWatched) return;
    this.#clock.setTimeout(() => this.#tick(count + 1), TICK_MS);
    this.#unansweredMs += TICK_MS;
    if (this.#watch.advance(TICK_MS))
      this.lose(
        new Error(`the program has answered nothing for ${Math.round(this.#watch.silentMs / 1_000)} s`),
      );
    if (count % TICKS_PER_CHECK !== 0 || this.#isChecking) return;
    this.#isChecking = true;
    unawaited(this.#connections.verify().finally(() => (this.#isChecking = false)));
  }

  async #verify(agent: Agent): Promise<number> {
    const endTunnelWatch = this.#endTunnelWatch;
    const request = hookRequest('health', { port: this.port, agent }).end();
    const answer = await answerOf(this.#watched(request, { limitMs: 0 })).catch((error) => {
      if (fieldOf(error, 'code') === 'ECONNREFUSED')
        this.lose(new Error('the program has stopped listening'));
      throw error;
    });
    endTunnelWatch?.();
    const health = readHealth(answer);
    this.#error = health === null ? describeAnswer('health', answer) : health.error;
    if (health === null) throw new Error(this.#error!);
    if (health.process === this.#first.process) return answer.status;
    const cause = new Error(
      `another process answers on the program's port (pid ${health.pid} after ${this.#first.pid}), so the program has restarted, or has several processes`,
    );
    this.lose(cause);
    throw cause;
  }
}
