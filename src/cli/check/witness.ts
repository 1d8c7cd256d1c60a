import { ERRORS, type ErrorCode } from '../../errors.ts';
import type {
  BrokerPush,
  Registration,
  ShardReportMessage,
  WatchedAssignment,
} from '../../protocol/index.ts';
import { Violation } from './rules.ts';

/** A request, an answer or a push of the broker protocol. */
export type Message = Readonly<Record<string, unknown>>;

/** The epoch at which a process says that it serves each shard. */
export type Serving = ReadonlyMap<string, number>;

/**
 * The tolerance for comparing times, since two processes on one machine may round their clocks differently,
 * ms.
 */
const CLOCK_SLACK_MS = 20;

/**
 * Follows the messages of one process, and judges what the process says that it serves. A verdict never
 * depends on the machine's speed. It assumes only that the answer was made after the question, and with no
 * more knowledge than was sent before the answer.
 */
export class Witness {
  /** The last registration that the node has accepted for this id, also from an earlier process. */
  registration: Registration | null;
  /** How many registrations and resumptions the node has accepted. */
  sessions = 0;
  hasWatch = false;
  /** The latest moment at which the process's lease can end. */
  leaseEndMs = -Infinity;
  /** The length of the process's latest lease. A node that lacks CPU grants longer ones. */
  leaseMs = 0;
  /** When the process said that it had stopped serving for good. */
  stoppedAtMs = Infinity;
  hasSentStopping = false;
  /** How often the process was told that another one has its id. */
  duplicateRefusals = 0;
  /** Whether the process has made a new registration although it knew that it was replaced. */
  hasFoughtBack = false;
  /** Whether the process's last accepted `register` had `nonExclusive`. */
  statesNonExclusive = false;
  /** The shards whose rows the process was sent with `exclusive: false`. */
  readonly #nonExclusive = new Set<string>();
  #isReplaced = false;
  /**
   * How many new registrations of the process may have been applied without its knowledge. Each excuses a
   * `stale_incarnation`.
   */
  #uncertain = 0;
  readonly #id: string;
  /** The `shard=epoch` of each active row that named the process as leader. */
  readonly #granted = new Set<string>();
  /** The epoch of each draining row, keyed by `shard@generation`. */
  readonly #fences = new Map<string, number>();
  readonly #drains: { readonly shard: string; readonly epoch: number; readonly atMs: number }[] = [];

  constructor(id: string, registration: Registration | null) {
    this.#id = id;
    this.registration = registration;
  }

  /** Takes a request as it arrives. Returns whether it changes what the process may serve. */
  sent(request: Message, atMs: number): boolean {
    if (isNewRegistration(request)) {
      this.hasFoughtBack ||= this.#isReplaced;
      this.#uncertain++;
    }
    if (request['type'] === 'shutdown' && request['step'] === 'stopping') this.hasSentStopping = true;
    if (request['step'] === 'stopped' || request['leaseEnded'] === true) {
      this.stoppedAtMs = Math.min(this.stoppedAtMs, atMs);
      return true;
    }
    if (request['type'] !== 'report' || !Array.isArray(request['shards']))
      return request['type'] === 'confirm';
    const drained = (request['shards'] as (ShardReportMessage | null)[]).flatMap((each) =>
      each?.drained ? [each] : [],
    );
    for (const { shard, generation } of drained)
      this.#drains.push({ shard, epoch: this.#fences.get(`${shard}@${generation}`) ?? 0, atMs });
    return drained.length > 0;
  }

  /**
   * Takes an answer as it is delivered.
   *
   * @param atMs - when its request arrived.
   * @throws {Violation}
   */
  answered(request: Message, atMs: number, answer: Message): void {
    if (answer['type'] === 'heartbeat.ok') {
      this.leaseMs = Number(answer['leaseMs']);
      this.leaseEndMs = Math.max(this.leaseEndMs, atMs + this.leaseMs);
    }
    if (answer['type'] === 'watch.ok') this.hasWatch = true;
    if (answer['type'] === 'register.ok') this.#registered(request);
    const error = answer['error'] as { code: ErrorCode; message: string } | undefined;
    if (isNewRegistration(request) && (error === undefined || !ERRORS[error.code].retriable))
      this.#uncertain--;
    if (error?.code === 'stale_incarnation' && this.#uncertain === 0) this.#isReplaced = true;
    if (error?.code === 'stale_incarnation' || error?.code === 'broker_connected') this.duplicateRefusals++;
    if (error?.code === 'invalid_argument' || error?.code === 'unknown_method')
      throw new Violation(
        'messages',
        this.#id,
        `sent a ${String(request['type'])} that was refused: ${error.message}`,
      );
  }

  /** Takes a push as it is delivered. */
  pushed(push: BrokerPush): void {
    if (push.type === 'watch.snapshot') for (const row of push.assignments) this.#see(row);
    if (push.type !== 'watch.changes') return;
    for (const change of push.changes) if (change.kind === 'assignment') this.#see(change.assignment);
  }

  /** Whether the process may serve this shard without a lease, and so beside a newer owner. */
  needsNoLease(shard: string): boolean {
    return this.statesNonExclusive && this.#nonExclusive.has(shard);
  }

  /** @throws {Violation} if the process may not have served these shards at any time since it was asked. */
  judge(serving: Serving, askedAtMs: number): void {
    for (const [shard, epoch] of serving) {
      const broken = (rule: Violation['rule'], when: string): Violation =>
        new Violation(rule, this.#id, `served ${shard} at epoch ${epoch} ${when}`);
      if (this.stoppedAtMs <= askedAtMs) throw broken('shutdown', 'after it had said that it had stopped');
      if (!this.#granted.has(`${shard}=${epoch}`)) {
        const isFenced = [...this.#fences].some(([row, at]) => row.startsWith(`${shard}@`) && at === epoch);
        throw isFenced
          ? broken('fence', 'while its row was draining')
          : broken('active', 'without an active row of that epoch');
      }
      if (
        this.#drains.some((drain) => drain.shard === shard && drain.epoch >= epoch && drain.atMs <= askedAtMs)
      )
        throw broken('fence', 'after it had reported the shard as drained');
      if (this.needsNoLease(shard)) continue;
      const overMs = Math.round(askedAtMs - this.leaseEndMs);
      if (overMs === Infinity) throw broken('lease', 'before any heartbeat was answered');
      if (overMs > CLOCK_SLACK_MS) throw broken('lease', `${overMs} ms after its lease had ended`);
    }
  }

  #registered(request: Message): void {
    const before = this.registration;
    const now = request['broker'] as Registration;
    this.sessions++;
    this.statesNonExclusive = request['nonExclusive'] === true;
    if (now.id !== this.#id) throw new Violation('register', this.#id, `registered as ${now.id}`);
    if (!isNewRegistration(request)) return;
    this.registration = now;
    if (before?.starts && before.storeId === now.storeId && (now.starts ?? 0) <= before.starts)
      throw new Violation(
        'starts',
        this.#id,
        `registered with starts ${now.starts ?? 'missing'} after ${before.starts}`,
      );
  }

  #see({ shard, leader, inSync, state, epoch, generation, exclusive }: WatchedAssignment): void {
    if (exclusive === false) this.#nonExclusive.add(shard);
    if (leader !== this.#id) return;
    if (state === 'active' && inSync.includes(leader)) this.#granted.add(`${shard}=${epoch}`);
    if (state === 'draining') this.#fences.set(`${shard}@${generation}`, epoch);
  }
}

function isNewRegistration(request: Message): boolean {
  return request['type'] === 'register' && typeof request['incarnation'] !== 'number';
}
