import { isServing, soundCopies, type Reports } from '../../../placement/model/index.ts';
import type { AssignmentRow, BrokerRow, Change, Served, StateView } from '../../state/index.ts';
import type { Leases } from '../leases/leases.ts';
import { silenceUntilFreeMs } from '../leases/timings.ts';
import type { ControlOptions } from '../options.ts';
import type { PassesOptions } from '../passes/runner.ts';
import type { TermReports } from '../reports/term-reports.ts';
import { Backlog } from './backlog.ts';
import { CrashWaits } from './crash-waits.ts';
import { Failover } from './failover.ts';
import { isLarge } from './large.ts';
import { LostConnections } from './lost-connections.ts';
import { Returns } from './returns.ts';
import { ServeFirst } from './serve-first.ts';
import { Unresponsive } from './unresponsive.ts';
import { UnservedShards } from './unserved-shards.ts';
import { Witnesses } from './witnesses.ts';

/** Nodes that are always slow must still replace a leader that hangs, so a backlog excuses only this much, ms. */
const MOST_BACKLOG_MS = 60_000;

interface Term {
  readonly leases: Leases;
  readonly reports: TermReports;
  nowMs(): number;
  declare(
    broker: string,
    incarnation: number,
    lifecycle: 'down',
    how?: { late: readonly string[] },
  ): Promise<void>;
}

/**
 * Tracks the shards that nobody serves, and this term's guesses about their brokers. A wrong guess costs
 * time, but never shortens a lease.
 */
export class Outages {
  readonly unserved: UnservedShards;
  readonly unresponsive: Unresponsive;
  readonly lostConnections: LostConnections;
  readonly witnesses: Witnesses;
  readonly backlog: Backlog;
  readonly returns = new Returns();
  readonly failover: Failover;
  readonly serveFirst: ServeFirst;
  readonly #crashWaits: CrashWaits;
  readonly #term: Term;
  readonly #silenceMs: number;
  readonly #state: StateView;

  constructor(term: Term, { node: { state }, clock, timings, log }: ControlOptions, writing: PassesOptions) {
    const { liveness } = term.leases;
    this.#term = term;
    this.#state = state;
    this.#silenceMs = silenceUntilFreeMs(timings);
    this.unserved = new UnservedShards(state, clock, () => term.nowMs());
    this.backlog = new Backlog(() => term.nowMs());
    this.unresponsive = new Unresponsive(state, liveness, term.reports.shards, timings);
    this.failover = new Failover(writing, this.unserved, () => this.overdue().keys());
    this.serveFirst = new ServeFirst({ state, liveness, unserved: this.unserved, nowMs: () => term.nowMs() });
    this.#crashWaits = new CrashWaits(state, timings.expiryMs);
    this.witnesses = new Witnesses({
      state,
      clock,
      leases: term.leases,
      nowMs: () => term.nowMs(),
      declare({ id: broker, incarnation }, late) {
        log.info({ broker, incarnation }, 'declaring a broker down that its followers have lost too');
        return term.declare(broker, incarnation, 'down', { late });
      },
    });
    this.lostConnections = new LostConnections({ state, liveness, clock }, (broker, incarnation) => {
      log.info({ broker, incarnation }, 'declaring a broker down whose connection has closed');
      // If this declaration fails, the broker is declared down later for its silence.
      term.declare(broker, incarnation, 'down').catch(() => {});
    });
  }

  note(change: Change): void {
    this.#crashWaits.note(change);
    if (change.kind === 'removed') this.unserved.forget(change.shard);
    if (change.kind !== 'assignment') return;
    const row = change.assignment;
    if (change.previous !== null) this.unresponsive.changed(change.previous, row, this.#term.nowMs());
    this.unserved.note(row, { restarted: this.#term.leases.restartLoops.has(row.shard) });
  }

  /**
   * Returns the shards whose leader has not confirmed in time. The next failover gives them another leader. That time
   * starts again after a backlog of the nodes.
   */
  overdue(): Map<string, Served> {
    const limitMs = this.#term.leases.liveness.patience * this.#state.policy.fenceTimeoutMs;
    const backlogMs = this.backlog.clearForMs < limitMs ? MOST_BACKLOG_MS : 0;
    return this.unserved.unconfirmed(limitMs + backlogMs, (row) => this.#waitsForLoad(row));
  }

  /** Returns those of the overdue shards for which the leader is to blame. A copy that loads is nobody's fault. */
  blamed(overdue: ReadonlyMap<string, Served>): string[] {
    const { copies } = this.#term.reports;
    return [...overdue.keys()].filter(
      (shard) => !copies.isLoading(shard, this.#state.assignments.get(shard)?.leader ?? ''),
    );
  }

  /** Whether the leader's copy loads, and no other copy could serve sooner. */
  #waitsForLoad(row: AssignmentRow): boolean {
    const loads = (id: string): boolean => this.#term.reports.copies.isLoading(row.shard, id);
    const isReady = (id: string): boolean => isServing(this.#state.brokers.get(id)) && !loads(id);
    return loads(row.leader) && !soundCopies(row).some(isReady);
  }

  /**
   * Whether a broker may be silent only because the answer to its registration was held up in a backlog. Without that answer
   * it can send no heartbeat.
   */
  excuses(row: BrokerRow): boolean {
    const { liveness } = this.#term.leases;
    return (
      isLarge(this.#state) &&
      !liveness.hasHeard(row) &&
      this.backlog.clearForMs < this.#silenceMs &&
      this.#term.nowMs() - row.registeredAtMs < MOST_BACKLOG_MS
    );
  }

  forPlanner(
    nowMs: number,
  ): Pick<Reports, 'unconfirmed' | 'late' | 'loading' | 'awaitedUntilMs' | 'backsOffUntilMs'> {
    const unconfirmed = this.overdue();
    return {
      unconfirmed,
      late: this.unresponsive.late(this.blamed(unconfirmed), nowMs),
      loading: this.#term.reports.copies.loading(),
      awaitedUntilMs: new Map(this.returns.awaited(this.#state, nowMs)),
      backsOffUntilMs: this.#crashWaits.at(nowMs),
    };
  }

  close(): void {
    this.lostConnections.close();
    this.witnesses.close();
  }
}
