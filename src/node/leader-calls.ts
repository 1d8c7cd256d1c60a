// Tells a slow Raft leader from a link that loses large messages. A follower whose call has waited a while asks the leader, in a
// small message, whether it works on that call. Only a lost call is given up, so an overloaded leader gets no retries.
import { crc32 } from 'node:zlib';
import { BAD_LINK, EvenkeelError } from '../errors.ts';
import { ResettableTimer } from '../platform/resettable-timer.ts';
import { unawaited } from '../platform/unawaited.ts';
import type { PeerCaller } from './peer-caller.ts';
import type { LeadershipSource } from './silent-leader.ts';

const WORKS_ON_METHOD = 'node.worksOn';
/** How long a call waits before the question, and how long the question may take, ms. */
const PATIENCE_MS = 2_000;
/** A large call gets more time, as if its link were this slow. */
const SLOW_BYTES_PER_MS = 250;

/** The calls between members, with that check for those that go to the leader. */
export class LeaderCalls implements PeerCaller {
  readonly #peers: PeerCaller;
  readonly #node: LeadershipSource;
  /** How many calls with each fingerprint this member works on. */
  readonly #running = new Map<number, number>();
  #answers = 0;

  constructor(peers: PeerCaller, node: LeadershipSource) {
    this.#peers = peers;
    this.#node = node;
    peers.serve(WORKS_ON_METHOD, async (params) =>
      Uint8Array.of(this.#running.has(Number(Buffer.from(params).toString())) ? 1 : 0),
    );
  }

  get applicants(): PeerCaller['applicants'] {
    return this.#peers.applicants;
  }

  serve(method: string, service: Parameters<PeerCaller['serve']>[1]): void {
    if (!isChecked(method)) return this.#peers.serve(method, service);
    this.#peers.serve(method, async (params, context) => {
      const fingerprint = crc32(params, crc32(method));
      this.#count(fingerprint, 1);
      try {
        return await service(params, context);
      } finally {
        // The answer may still wait for its turn to be sent, and the reply to a question must not overtake it.
        this.#node.clock.defer(() => this.#count(fingerprint, -1));
      }
    });
  }

  call(peer: string, method: string, params: Uint8Array, deadlineMs: number): Promise<Uint8Array> {
    const answer = this.#peers.call(peer, method, params, deadlineMs);
    const leads = (): boolean => this.#node.leadership().leaderId === peer;
    if (!isChecked(method) || deadlineMs <= PATIENCE_MS || !leads()) return answer;
    const { promise, resolve, reject } = Promise.withResolvers<Uint8Array>();
    const timer = new ResettableTimer(this.#node.clock);
    let isOver = false;
    const check = async (): Promise<void> => {
      const isLost = await this.#isLost(peer, crc32(params, crc32(method)));
      // A leader that sends no heartbeats either is replaced by an election.
      if (isLost && leads()) reject(lostOnTheWay(peer));
      else if (!isOver) timer.set(() => unawaited(check()), PATIENCE_MS);
    };
    timer.set(() => unawaited(check()), PATIENCE_MS + params.byteLength / SLOW_BYTES_PER_MS);
    const end = (): void => {
      isOver = true;
      timer.clear();
    };
    answer.then(
      (bytes) => (end(), this.#answers++, resolve(bytes)),
      (error: Error) => (end(), reject(error)),
    );
    return promise;
  }

  async #isLost(peer: string, fingerprint: number): Promise<boolean> {
    const answersBefore = this.#answers;
    try {
      const [works] = await this.#peers.call(
        peer,
        WORKS_ON_METHOD,
        Buffer.from(`${fingerprint}`),
        PATIENCE_MS,
      );
      // An answer that has come just before this reply gets to end its call first.
      await new Promise<void>((resolve) => this.#node.clock.defer(resolve));
      return works === 0;
    } catch (error) {
      // Over TCP, a lost packet holds up all that follows it. A long queue does so too, but other answers then go on arriving.
      const isTimeout = error instanceof EvenkeelError && error.code === 'deadline_exceeded';
      return isTimeout && this.#answers === answersBefore;
    }
  }

  #count(fingerprint: number, by: 1 | -1): void {
    const count = (this.#running.get(fingerprint) ?? 0) + by;
    if (count === 0) this.#running.delete(fingerprint);
    else this.#running.set(fingerprint, count);
  }
}

/** The calls of brokers have a connection of their own, and a broker leaves a node that does not renew its lease. */
function isChecked(method: string): boolean {
  return !method.startsWith('broker.');
}

function lostOnTheWay(leaderId: string): EvenkeelError {
  const message = `the request or its answer was lost between this node and the Raft leader ${leaderId}: ask another node`;
  return new EvenkeelError('outcome_unknown', message, { outcome: 'unknown', reason: BAD_LINK });
}
