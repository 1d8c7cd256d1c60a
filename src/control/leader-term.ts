import { policyInForce, type Reports } from '../../placement/model/index.ts';
import type { Batchable, Command, CommandOf, Proposed, RequestRef } from '../command/index.ts';
import { EvenkeelError } from '../errors.ts';
import type { Change, ChangeSet } from '../state/index.ts';
import { unawaited } from '../platform/unawaited.ts';
import { sleep, within } from '../platform/waits.ts';
import { Batcher } from './batcher.ts';
import { leaseAt, type Lease } from './leases/long-leases.ts';
import { Containment } from './workers/containment.ts';
import type { ControlOptions } from './options.ts';
import { Pace } from './passes/pace.ts';
import { Passes } from './passes/passes.ts';
import type { PassesOptions } from './passes/runner.ts';
import type { PassStats } from './passes/stats.ts';
import { affectsPlan } from './planner/affects-plan.ts';
import type { LeaseOver } from './leases/proofs-of-death.ts';
import { Leases } from './leases/leases.ts';
import { Outages } from './outages/outages.ts';
import { DelayedStops } from './registration/delayed-stops.ts';
import { BrokersInTransition } from './registration/in-transition.ts';
import { TermReports } from './reports/term-reports.ts';
import { UpkeepProposals } from './upkeep/proposals.ts';

/** The pause before `proposalsResolved` tries again, ms. */
const RESOLVE_RETRY_MS = 1_000;

/** The deadline of an entry that the leader itself proposes, ms. */
export const WRITE_DEADLINE_MS = 10_000;

/** The operator's request behind an entry. */
interface Caller {
  readonly request?: RequestRef | undefined;
  readonly by?: string | undefined;
}

/** What is known about a broker that is declared gone. */
interface Declaration {
  readonly leaseEnded?: boolean;
  readonly leaseOver?: LeaseOver | undefined;
  /** Other brokers that may have failed with it, although they do not count as unheard yet. */
  readonly late?: readonly string[];
}

/**
 * One term of this node as Raft leader, from its no-op entry until the node loses the term. The object has
 * everything that the leader knows and the log does not, so a new leader starts without that knowledge.
 */
export class LeaderTerm {
  readonly term: number;
  readonly leases: Leases;
  readonly registrations: BrokersInTransition;
  readonly delayedStops: DelayedStops;
  readonly reports: TermReports;
  readonly outages: Outages;
  readonly workers: Containment;
  readonly passes: Passes;
  readonly pace: Pace;
  /** The members whose state is out of date, because their logs stand still. Their brokers should use other nodes. */
  membersLeftBehind: readonly string[] = [];
  readonly #batcher: Batcher;
  readonly #storingDefault: UpkeepProposals;
  readonly #options: ControlOptions;
  #sessions = 0;
  #closed = false;
  #unsubscribe: () => void = () => {};

  constructor(options: ControlOptions, term: number, stats: PassStats) {
    const { node, clock } = options;
    this.#options = options;
    this.term = term;
    this.#batcher = new Batcher({
      clock,
      propose: (command) => this.propose(command),
      copiesOn: (broker) => node.state.copies.get(broker) ?? 0,
    });
    this.#storingDefault = new UpkeepProposals(
      this,
      options.log,
      'could not store the default of dampAfterDowns',
    );
    this.leases = new Leases(this, options);
    this.registrations = new BrokersInTransition(node.state, () => this.nowMs());
    this.delayedStops = new DelayedStops(this, node.state, options.log);
    this.pace = new Pace(options, this.leases.rounds);
    const writing: PassesOptions = {
      clock,
      state: node.state,
      host: options.planner,
      log: options.log,
      stats,
      pace: this.pace,
      nowMs: () => this.nowMs(),
      reports: (nowMs, shards) => this.#reportsAt(nowMs, shards),
      propose: async (command) => (await this.propose(command)).value,
      betweenOrders: node.betweenOrders?.bind(node),
    };
    this.passes = new Passes(writing, () => this.outages);
    this.reports = new TermReports(this, options, writing);
    this.outages = new Outages(this, options, writing);
    this.workers = new Containment(this, options);
  }

  get isOver(): boolean {
    const now = this.#options.node.leadership();
    return this.#closed || !now.established || now.term !== this.term;
  }

  /**
   * Throws `no_leader` if this term is over. Call it after an `await`, because the leadership may have ended
   * meanwhile.
   */
  assertLeading(): void {
    if (this.isOver) throw new EvenkeelError('no_leader', 'this node has just lost its leadership; retry');
  }

  /** Cluster time in whole ms, as rows store it. */
  nowMs(): number {
    return Math.floor(this.#options.node.clusterTimeMs());
  }

  /** Returns the lease that a heartbeat gets now, and the time until the next heartbeat is due. */
  lease(): Lease {
    return leaseAt(this.nowMs(), this.#options.timings, this.#options.node.state);
  }

  /** Updates `membersLeftBehind`, which is read too often to be computed each time. */
  noteMembers(): void {
    const standingStill = this.#options.node.standingStill?.() ?? [];
    this.membersLeftBehind = standingStill.flatMap(({ member, isLeftBehind }) =>
      isLeftBehind ? member : [],
    );
  }

  start(): void {
    this.#follow();
  }

  close(): void {
    this.#closed = true;
    this.#unsubscribe();
    this.#batcher.flush();
    this.passes.close();
    this.outages.close();
    this.reports.close();
  }

  /**
   * Returns the lineage for a new cluster, which is the wall time in ms. Two clusters with the same id do not
   * get their first broker in the same millisecond, so their lineages differ.
   */
  newLineage(): number {
    return Math.max(1, Math.floor(this.#options.clock.wallNow()));
  }

  nextSession(): { term: number; n: number } {
    return { term: this.term, n: ++this.#sessions };
  }

  /**
   * Proposes a command for this term only. If the term ends first, a later Raft leader never writes the
   * command.
   */
  propose(
    command: Command,
    request?: { readonly session: number; readonly n: number },
    by?: string,
  ): Promise<Proposed> {
    const applied = this.#options.node.propose(command, {
      deadlineMs: WRITE_DEADLINE_MS,
      inTerm: this.term,
      ...(request === undefined ? {} : { request }),
      ...(by === undefined ? {} : { by }),
    });
    return this.outages.backlog.watch(applied);
  }

  /**
   * Like `propose`, for a command on behalf of a broker. The command may share its entry with the commands of
   * other brokers.
   */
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
   * Resolves once every earlier proposal of this term is applied or lost, or the term is over. It proposes an
   * empty entry and waits for that entry, because entries are applied in order. It never rejects.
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
   * Proposes an entry that ends the broker's incarnation. The entry states when the broker's last lease ends,
   * so the broker gets no new lease until the entry is applied or lost. If the entry is refused, the broker
   * gets leases again.
   *
   * @param onUnknown - called if the outcome is unknown at the deadline, with a promise that resolves once
   * the outcome is known
   */
  async proposeEnding(
    broker: string,
    command: CommandOf<'registerBroker' | 'setLifecycle' | 'evictBroker'>,
    { onUnknown = () => {}, request, by }: Caller & { onUnknown?: (resolved: Promise<void>) => void } = {},
  ): Promise<Proposed> {
    const release = this.leases.liveness.withholdLeases(broker);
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

  /**
   * Returns when the broker's incarnation was last heard, cluster time in ms. If this leader has never heard
   * it, the result is when this leader began to listen.
   */
  silentSinceMs(broker: string, incarnation: number): number {
    return Math.max(0, Math.ceil(this.nowMs() - this.leases.liveness.silentForMs(broker, incarnation)));
  }

  /**
   * Declares a broker's incarnation down or left. The entry carries the broker's last sign of life, from
   * which the end of its lease follows.
   */
  async declare(
    broker: string,
    incarnation: number,
    lifecycle: 'down' | 'left',
    { leaseEnded = false, leaseOver, late = [] }: Declaration = {},
  ): Promise<void> {
    const silentSinceMs =
      lifecycle === 'left' || leaseOver?.proof === 'died'
        ? Math.ceil(this.nowMs())
        : this.silentSinceMs(broker, incarnation);
    const unheard = [...new Set([...this.#unheardBut(broker), ...late])].filter((id) => id !== broker);
    const others = unheard.length === 0 ? {} : { unheard };
    const unplanned = lifecycle === 'down' && !leaseEnded;
    if (unplanned) this.storeDampingDefault();
    const command = {
      type: 'setLifecycle',
      broker,
      incarnation,
      lifecycle,
      silentSinceMs,
      ...others,
      ...(unplanned && { unplanned }),
      ...(leaseEnded && { leaseEnded }),
      ...(leaseOver && { leaseOver }),
    } as const;
    await this.proposeEnding(broker, command);
  }

  /**
   * Writes the default of `dampAfterDowns` into the policy. Call it before a down can count, for the reason that
   * `policyOfLog` gives.
   */
  storeDampingDefault(): void {
    const { policy, policyRevision } = this.#options.node.state;
    if (this.#storingDefault.isBusy || policy.dampAfterDowns !== undefined) return;
    const { dampAfterDowns } = policyInForce(policy);
    this.#storingDefault.propose({
      type: 'setPolicy',
      expectedRevision: policyRevision,
      patch: { dampAfterDowns },
    });
  }

  /**
   * Evicts a broker. The broker gets no lease from this call on, so its last lease began before the time of
   * the entry.
   */
  evict(
    eviction: Omit<Extract<Command, { type: 'evictBroker' }>, 'type' | 'unheard'>,
    caller?: Caller,
  ): Promise<Proposed> {
    const command = { type: 'evictBroker', ...eviction, unheard: this.#unheardBut(eviction.broker) } as const;
    return this.proposeEnding(eviction.broker, command, caller);
  }

  /** Gathers what the planner needs to know beyond the replicated state. */
  #reportsAt(nowMs: number, shards?: readonly string[]): Reports {
    const { brokers, moving } = this.#options.node.state;
    return this.reports.shards.view(moving.values(), brokers, {
      ...this.leases.forPlanner(nowMs, shards),
      ...this.outages.forPlanner(nowMs),
      ...this.workers.forPlanner(),
      ...this.reports.unsaved.forPlanner(),
      ...this.reports.work.forPlanner(moving, nowMs),
      ...this.reports.vitals.forPlanner(brokers),
      ...this.reports.links.forPlanner(),
      freeBytes: this.reports.freeSpace.view(brokers.values()),
    });
  }

  #unheardBut(broker: string): string[] {
    return this.leases.liveness
      .unheard(this.#options.node.state.brokers.values())
      .filter((id) => id !== broker);
  }

  /** Whether an assignment names the broker, as a copy or as the destination of a move. */
  isNamed(broker: string): boolean {
    return this.#options.node.state.copies.has(broker);
  }

  #follow(): void {
    const { node } = this.#options;
    this.leases.restartLoops.clear();
    this.reports.marks.rescan();
    this.outages.unserved.rescan();
    unawaited(this.outages.unserved.scan());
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
    this.leases.note(change);
    this.workers.note(change);
    this.outages.note(change);
    this.reports.note(change);
    this.registrations.note(change);
  }
}
