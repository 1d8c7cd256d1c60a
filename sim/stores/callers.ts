import { request } from 'node:http';
import type { SimRandom } from '../world/random.ts';
import type { SimWorld } from '../world/world.ts';
import type { HttpNetwork } from './http.ts';
import { CLOSE_FRAMES, RESOURCE, type Pod } from './service.ts';

const KEYS = 300;
const CALL_EVERY_MS = 50;
/** How long a caller waits, ms. One in ten is impatient. */
const PATIENCE_MS = { usual: 25_000, impatient: 1_500 };
const FIND_OWNER_MS = 100;

/** One attempt to change a key. */
export interface Call {
  readonly id: number;
  readonly key: string;
  readonly atMs: number;
  readonly isPatient: boolean;
  isAcknowledged: boolean;
}

/** Sends changes at a steady rate, over HTTP, WebSockets and `run`. */
export class Callers {
  readonly calls: Call[] = [];
  readonly #world: SimWorld;
  readonly #random: SimRandom;
  readonly #http: HttpNetwork;
  /** The pods that run. */
  readonly #pods: readonly Pod[];
  #isStopped = false;

  constructor(world: SimWorld, random: SimRandom, http: HttpNetwork, pods: readonly Pod[]) {
    this.#world = world;
    this.#random = random;
    this.#http = http;
    this.#pods = pods;
  }

  async run(): Promise<void> {
    for (; !this.#isStopped; await this.#world.pause(CALL_EVERY_MS)) this.#call();
  }

  /** Resolves when the last caller has its answer, or has given up. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#world.pause(PATIENCE_MS.usual);
  }

  #call(): void {
    const random = this.#random;
    const call: Call = {
      id: this.calls.length,
      key: `k${random.below(KEYS)}`,
      atMs: this.#world.nowMs,
      isPatient: !random.chance(0.1),
      isAcknowledged: false,
    };
    this.calls.push(call);
    const patienceMs = call.isPatient ? PATIENCE_MS.usual : PATIENCE_MS.impatient;
    const way = random.pick(['http', 'http', 'webSocket', 'run'] as const);
    if (way === 'run') this.#world.guard(this.#runAtOwner(call, patienceMs));
    else this.#send(call, way === 'webSocket', patienceMs);
  }

  async #runAtOwner(call: Call, patienceMs: number): Promise<void> {
    for (; this.#world.nowMs < call.atMs + patienceMs; await this.#world.pause(FIND_OWNER_MS)) {
      const owner = this.#pods.find(({ worker }) => worker.owns(RESOURCE, call.key) !== null);
      if (owner === undefined) continue;
      call.isAcknowledged = await owner.change(call.key, call.id).then(
        () => true,
        () => false,
      );
      return;
    }
  }

  /** Sends the call to any ready pod, as a load balancer does. */
  #send(call: Call, isWebSocket: boolean, patienceMs: number): void {
    const ready = this.#pods.filter(({ worker }) => worker.ready);
    if (ready.length === 0) return;
    const sent = request({
      host: this.#random.pick(ready).id,
      path: `/${call.key}/${call.id}`,
      method: isWebSocket ? 'GET' : 'POST',
      headers: isWebSocket ? { connection: 'upgrade', upgrade: 'websocket' } : {},
      agent: this.#http.agent,
    });
    this.#world.schedule(patienceMs, 'gives up', () => sent.socket?.destroy());
    sent.on('error', () => {});
    sent.on('response', (answer) => {
      call.isAcknowledged = answer.statusCode === 200;
      answer.on('error', () => {}).resume();
    });
    sent.on('upgrade', (_answer, socket, head) => {
      const read = (frame: Buffer): void => void (call.isAcknowledged ||= frame.equals(CLOSE_FRAMES.done));
      read(head);
      socket.on('error', () => {}).on('data', read);
      socket.on('end', () => socket.end());
    });
    sent.end();
  }
}
