import type { Reports } from '../../placement/model/index.ts';
import type { Batchable, Command, CommandOf, Proposed, RequestRef } from '../command/index.ts';
import { EvenkeelError } from '../errors.ts';
import type { Change, ChangeSet, Served } from '../state/index.ts';
import { unawaited } from '../platform/unawaited.ts';
import { sleep, within } from '../platform/waits.ts';
import { Batcher } from './batcher.ts';
import { CutOvers } from './reports/cut-over.ts';
import { leasedUntil, Liveness } from './leases/liveness.ts';
import { leaseAt, type Lease } from './leases/long-leases.ts';
import { OwnerReports } from './reports/owner-reports.ts';
import { Returns } from './outages/returns.ts';
import { UnservedShards } from './outages/unserved-shards.ts';
import { Containment } from './workers/containment.ts';
import { Failover } from './outages/failover.ts';
import { LoadRecorder } from './load/recorder.ts';
import type { ControlOptions } from './options.ts';
import { Pace } from './passes/pace.ts';
import { Passes, type PassesOptions } from './passes/passes.ts';
import type { PassStats } from './passes/stats.ts';
import { affectsPlan } from './planner/affects-plan.ts';
import { ReportBook } from './reports/report-book.ts';
import { RestartLoops } from './leases/restart-loops.ts';
import { QuorumRounds } from './leases/rounds.ts';
import { PendingRegistrations } from './registration/pending-registrations.ts';
import { LostConnections } from './outages/lost-connections.ts';
import { Recovery } from './reports/recovery.ts';
import { RefusedBrokers } from './registration/refused-brokers.ts';
import { Unresponsive } from './outages/unresponsive.ts';
import { FreeSpace } from './reports/free-space.ts';
import type { LeaseOver } from './leases/proofs-of-death.ts';
import { Stalls } from './leases/stalls.ts';
import { CrashWaits } from './outages/crash-waits.ts';

/** Pause before `proposalsResolved` tries again, ms. */
const RESOLVE_RETRY_MS = 1_000;

/** Deadline of an entry that the leader itself proposes, ms. */
export const WRITE_DEADLINE_MS = 10_000;

/** The operator's request behind an entry. */
interface Caller {
  readonly request?: RequestRef | undefined;
  readonly by?: string | undefined;
}

/**
 * One term of this node as leader, from its no-op until the node loses the term. It holds everything that the leader
 * knows and the log does not, so a new leader starts without it.
 */
export class LeaderTerm {
  readonly term: number;
  readonly liveness: Liveness;
  readonly reports: ReportBook;
  readonly loads: LoadRecorder;
  readonly rounds: QuorumRounds;
  readonly pace: Pace;
  readonly passes: Passes;
  readonly failover: Failover;
  /** `null` in a dry run, which takes no step of a move. */
  readonly cutOvers: CutOvers | null;
  readonly unserved: UnservedShards;
  readonly unresponsive: Unresponsive;
  readonly recovery: Recovery;
  readonly lostConnections: LostConnections;
  /** Brokers that leave once no assignment names them, with the incarnation that asked to leave. */
  readonly leaving = new Map<string, number>();
  readonly pendingRegistrations = new PendingRegistrations();
  readonly refusedBrokers: RefusedBrokers;
  readonly ownerReports = new OwnerReports();
  readonly freeSpace = new FreeSpace();
  readonly returns = new Returns();
  readonly containment: Containment;
  readonly stalls: Stalls;
  readonly #batcher: Batcher;
  readonly #crashWaits: CrashWaits;
  readonly #restartLoops: RestartLoops;
  readonly #options: ControlOptions;
  #sessions = 0;
  #closed = false;
  #unsubscribe: () => void = () => {};

  constructor(options: ControlOptions, term: number, stats: PassStats) {
    const { node, clock, timings } = options;
    this.#options = options;
    this.term = term;
    this.liveness = new Liveness(clock, timings);
    this.#batcher = new Batcher({ clock, state: node.state, propose: (command) => this.propose(command) });
    this.#restartLoops = new RestartLoops(node.state, timings);
    this.#crashWaits = new CrashWaits(node.state, timings.expiryMs);
    this.recovery = new Recovery(node.state);
    this.refusedBrokers = new RefusedBrokers(node.state, () => this.nowMs());
    this.lostConnections = new LostConnections(
      { state: node.state, liveness: this.liveness, clock },
      (broker, incarnation) => {
        options.log.info({ broker, incarnation }, 'declaring a broker down whose connection has closed');
        // If this fails, the broker's silence ends its incarnation later.
        this.declare(broker, incarnation, 'down').catch(() => {});
      },
    );
    this.unserved = new UnservedShards(node.state, clock, () => this.nowMs());
    this.containment = new Containment(this, options);
    this.stalls = new Stalls(this, options);
    this.reports = new ReportBook(this.nowMs());
    this.unresponsive = new Unresponsive(node.state, this.liveness, this.reports, timings);
    this.rounds = new QuorumRounds(clock, () => node.confirmLeadership(timings.leaseMs));
    this.pace = new Pace(options, this.rounds);
    const writing: PassesOptions = {
      clock,
      state: node.state,
      host: options.planner,
      log: options.log,
      stats,
      pace: this.pace,
      nowMs: () => this.nowMs(),
      reports: (nowMs) => this.#reportsAt(nowMs),
      propose: async (command) => (await this.propose(command)).value,
    };
    this.passes = new Passes(writing);
    this.failover = new Failover(writing, this.unserved);
    const { liveness, reports } = this;
    const propose = (command: Batchable): Promise<Proposed> => this.proposeShared(command);
    this.cutOvers =
      options.isDryRun === true ? null : new CutOvers({ ...writing, liveness, reports, propose });
    this.loads = new LoadRecorder({
      ...options,
      propose: (command) => this.propose(command),
      onWritten: () => this.passes.wake(),
    });
  }

  get isOver(): boolean {
    const now = this.#options.node.leadership();
    return this.#closed || !now.established || now.term !== this.term;
  }

  /** Call this after an `await`: the leadership may have ended meanwhile. */
  assertLeading(): void {
    if (this.isOver) throw new EvenkeelError('no_leader', 'this node has just lost its leadership; retry');
  }

  /** Cluster time in whole ms, as rows store it. */
  nowMs(): number {
    return Math.floor(this.#options.node.clusterTimeMs());
  }

  /** The lease that a heartbeat gets now, and when the next one is due. */
  lease(): Lease {
    return leaseAt(this.nowMs(), this.#options.timings, this.#options.node.state);
  }

  start(): void {
    this.#follow();
  }

  close(): void {
    this.#closed = true;
    this.#unsubscribe();
    this.#batcher.flush();
    this.passes.close();
    this.failover.close();
    this.lostConnections.close();
    this.loads.close();
  }

  /** Two clusters with one id do not get their first broker in the same millisecond, so wall time tells them apart. */
  newLineage(): number {
    return Math.max(1, Math.floor(this.#options.clock.wallNow()));
  }

  nextSession(): { term: number; n: number } {
    return { term: this.term, n: ++this.#sessions };
  }

  /** Proposes a command in this term only: a later leader of the quorum never writes it. */
  propose(
    command: Command,
    request?: { readonly session: number; readonly n: number },
    by?: string,
  ): Promise<Proposed> {
    return this.#options.node.propose(command, {
      deadlineMs: WRITE_DEADLINE_MS,
      inTerm: this.term,
      ...(request === undefined ? {} : { request }),
      ...(by === undefined ? {} : { by }),
    });
  }

  /** Like `propose`, for what a broker has said or asked. The command may share its entry with those of other brokers. */
  proposeShared(command: Batchable): Promise<Proposed> {
    return this.#batcher.propose(command);
  }

  /** Resolves once the state has every entry that was committed before the call. */
  readBarrier(): Promise<void> {
    return this.#options.node.readBarrier(this.#options.timings.leaseMs);
  }

  sleep(ms: number): Promise<void> {
    return sleep(this.#options.clock, ms);
  }

  /** Returns whether the promise resolves within `ms`. The promise must not reject. */
  within(promise: Promise<void>, ms: number): Promise<boolean> {
    const resolved = promise.then(() => true);
    return within(this.#options.clock, ms, resolved, () => false);
  }

  /**
   * Resolves once every earlier proposal of this term is applied or lost, or the term is over. It proposes an empty
   * entry and waits for it, since entries are applied in order. Never rejects.
   */
  async proposalsResolved(): Promise<void> {
    while (!this.isOver) {
      try {
        await this.propose({ type: 'placement', rows: [] });
        return;
      } catch {
        await this.sleep(RESOLVE_RETRY_MS);
      }
    }
  }

  /**
   * Proposes an entry that ends the broker's incarnation. The entry says when the broker's last lease ends, so the
   * broker gets no new lease until the entry is applied or lost. If the entry is refused, the broker gets leases
   * again.
   *
   * @param onUnknown called if the outcome is unknown at the deadline, with a promise that resolves once it is known
   */
  async proposeEnding(
    broker: string,
    command: CommandOf<'registerBroker' | 'setLifecycle' | 'evictBroker'>,
    { onUnknown = () => {}, request, by }: Caller & { onUnknown?: (resolved: Promise<void>) => void } = {},
  ): Promise<Proposed> {
    const release = this.liveness.withholdLeases(broker);
    try {
      const proposed = await (command.type === 'evictBroker'
        ? this.propose(command, request, by)
        : this.proposeShared(command));
      release();
      return proposed;
    } catch (error) {
      const isUnknown = error instanceof EvenkeelError && error.data['outcome'] === 'unknown';
      if (isUnknown) onUnknown(this.proposalsResolved().finally(release));
      else release();
      throw error;
    }
  }

  /** When an incarnation was last heard, or this leader started to listen, cluster time in ms. */
  silentSinceMs(broker: string, incarnation: number): number {
    return Math.max(0, Math.ceil(this.nowMs() - this.liveness.silentForMs(broker, incarnation)));
  }

  /** Declares an incarnation gone. The entry carries its last sign of life, from which the end of its lease follows. */
  async declare(
    broker: string,
    incarnation: number,
    lifecycle: 'down' | 'left',
    { leaseEnded = false, leaseOver }: { leaseEnded?: boolean; leaseOver?: LeaseOver | undefined } = {},
  ): Promise<void> {
    const silentSinceMs =
      lifecycle === 'left' || leaseOver?.proof === 'died'
        ? Math.ceil(this.nowMs())
        : this.silentSinceMs(broker, incarnation);
    const unheard = this.#unheardBut(broker);
    const others = unheard.length === 0 ? {} : { unheard };
    const command = {
      type: 'setLifecycle',
      broker,
      incarnation,
      lifecycle,
      silentSinceMs,
      ...others,
      ...(lifecycle === 'down' && !leaseEnded && { unplanned: true }),
      ...(leaseEnded && { leaseEnded }),
      ...(leaseOver && { leaseOver }),
    } as const;
    await this.proposeEnding(broker, command);
  }

  /** Evicts a broker. It gets no lease from this call on, so its last one began before the time of the entry. */
  evict(
    eviction: Omit<Extract<Command, { type: 'evictBroker' }>, 'type' | 'unheard'>,
    caller?: Caller,
  ): Promise<Proposed> {
    const command = { type: 'evictBroker', ...eviction, unheard: this.#unheardBut(eviction.broker) } as const;
    return this.proposeEnding(eviction.broker, command, caller);
  }

  /** Returns what the planner needs beyond the state. */
  #reportsAt(nowMs: number): Reports {
    const { node, timings } = this.#options;
    const { state } = node;
    const leasedUntilMs = leasedUntil(state, nowMs, timings);
    const nonExclusive = new Set(
      [...leasedUntilMs.keys()].filter((id) => this.liveness.understandsNonExclusive(id)),
    );
    for (const [id, untilMs] of this.returns.awaited(state, nowMs)) {
      leasedUntilMs.set(id, Math.max(untilMs, leasedUntilMs.get(id) ?? 0));
      nonExclusive.delete(id);
    }
    const unconfirmed = this.overdue();
    return this.reports.view(state.moving.values(), state.brokers, {
      leasedUntilMs,
      leaderLeasedUntilMs: this.#restartLoops.leases(state),
      nonExclusive,
      unheard: new Set(this.liveness.unheard(state.brokers.values())),
      unconfirmed,
      patience: this.liveness.patience,
      late: this.unresponsive.late(unconfirmed.keys(), nowMs),
      freeBytes: this.freeSpace.view(state.brokers.values()),
      backsOffUntilMs: this.#crashWaits.at(nowMs),
      ...this.containment.reports,
    });
  }

  #unheardBut(broker: string): string[] {
    return this.liveness.unheard(this.#options.node.state.brokers.values()).filter((id) => id !== broker);
  }

  /** Whether an assignment names the broker, as a copy or as the destination of a move. */
  isNamed(broker: string): boolean {
    return this.#options.node.state.copies.has(broker);
  }

  #follow(): void {
    const { node } = this.#options;
    this.#restartLoops.clear();
    this.unserved.rescan();
    unawaited(this.unserved.scan());
    this.#unsubscribe = node.feed.subscribe(
      node.state.revision,
      (set) => this.#take(set),
      () => {
        this.#follow();
        this.passes.wake();
      },
    );
  }

  #take(set: ChangeSet): void {
    for (const change of set.changes) this.#note(change);
    if (affectsPlan(set)) this.passes.wake();
  }

  #note(change: Change): void {
    this.#restartLoops.note(change);
    this.#crashWaits.note(change);
    this.containment.note(change);
    if (change.kind === 'assignment') {
      const row = change.assignment;
      if (change.previous !== null) this.unresponsive.changed(change.previous, row, this.nowMs());
      this.reports.catchUps.changed(row);
      this.freeSpace.changed(row, change.previous);
      this.unserved.note(row, { restarted: this.#restartLoops.has(row.shard) });
    } else if (change.kind === 'removed') {
      this.unserved.forget(change.shard);
      this.reports.forget(change.shard, change.renamedTo);
      this.loads.forget(change.shard, change.renamedTo);
    } else if (change.kind === 'brokerRemoved') {
      this.liveness.forget(change.id);
      this.ownerReports.forget(change.id);
      this.containment.traffic.forget(change.id);
      this.freeSpace.forget(change.id);
      this.leaving.delete(change.id);
    }
  }

  /** Shards whose leader has not confirmed in time. The next pass names another leader. */
  overdue(): Map<string, Served> {
    return this.unserved.unconfirmed(this.liveness.patience * this.#options.node.state.policy.fenceTimeoutMs);
  }
}
