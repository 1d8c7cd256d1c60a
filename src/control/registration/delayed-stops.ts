import { isServing } from '../../../placement/model/index.ts';
import { DEFAULT_STOP_MS } from '../../protocol/index.ts';
import type { ShutdownParams } from '../../node/index.ts';
import { rowsWithCopyOn, type StateView } from '../../state/index.ts';
import type { Leases } from '../leases/leases.ts';
import type { ControlLog } from '../options.ts';
import type { TermReports } from '../reports/term-reports.ts';

/** What this file needs of the Raft leader's term. */
interface Term {
  readonly leases: Leases;
  readonly reports: TermReports;
  nowMs(): number;
  sleep(ms: number): Promise<void>;
  assertLeading(): void;
}

/** The part of a broker's time limit that the wait may take. The rest is for its hand-overs. */
const PART_OF_LIMIT = 0.75;
const POLL_MS = 100;

type Stop = Pick<ShutdownParams, 'broker' | 'incarnation' | 'timeoutMs'>;

/**
 * Delays the start of a shutdown that would leave a shard with only a copy that is still being checked, because such a shard
 * acknowledges nothing. The check runs at full speed meanwhile. The Raft leader does the waiting, so that it also protects
 * a rolling upgrade, in which the broker that stops is of an older release.
 */
export class DelayedStops {
  readonly #term: Term;
  readonly #state: StateView;
  readonly #log: ControlLog;
  /** For each broker that has had to wait, when its wait ends at the latest, cluster time in ms. */
  readonly #asked = new Map<string, { readonly incarnation: number; readonly untilMs: number }>();

  constructor(term: Term, state: StateView, log: ControlLog) {
    this.#term = term;
    this.#state = state;
    this.#log = log;
  }

  /** The brokers that have asked to stop, although their rows do not say so yet. */
  get waiting(): string[] {
    return [...this.#asked].flatMap(([id, { incarnation, untilMs }]) => {
      const row = this.#state.brokers.get(id);
      const waits = row?.incarnation === incarnation && isServing(row) && row.shutdown === undefined;
      return waits && this.#term.nowMs() <= untilMs ? id : [];
    });
  }

  /**
   * Waits until the broker may begin to stop, but for at most `forMs`.
   *
   * @returns the brokers whose checks it must still wait for
   */
  async wait(
    { broker, incarnation, timeoutMs = DEFAULT_STOP_MS }: Stop,
    forMs = Infinity,
  ): Promise<string[]> {
    const term = this.#term;
    const returnAtMs = term.nowMs() + forMs;
    let awaited = this.#awaitedChecks(broker);
    if (awaited.length === 0) return [];
    const limitMs = Math.floor(PART_OF_LIMIT * timeoutMs);
    if (this.#asked.get(broker)?.incarnation !== incarnation) {
      this.#asked.set(broker, { incarnation, untilMs: term.nowMs() + limitMs });
      this.#log.info({ broker, awaited }, 'a stopping broker waits until others have checked their records');
    }
    const giveUpAtMs = this.#asked.get(broker)!.untilMs;
    while (awaited.length > 0 && term.nowMs() < giveUpAtMs) {
      if (term.nowMs() >= returnAtMs) return awaited;
      term.reports.vitals.awaitChecks(awaited, term.nowMs());
      await term.sleep(POLL_MS);
      term.assertLeading();
      // The request of a broker that has died meanwhile must not count as a sign of life.
      const row = this.#state.brokers.get(broker);
      if (row === undefined || !term.leases.liveness.sessionLives(row)) return awaited;
      awaited = this.#awaitedChecks(broker);
    }
    if (awaited.length > 0)
      this.#log.warn(
        { broker, awaited },
        'a broker stops before others have checked their records, so some appends will wait',
      );
    return [];
  }

  /** Returns the checking brokers that would have the only copy in sync of some shard without this broker. */
  #awaitedChecks(broker: string): string[] {
    const { brokers } = this.#state;
    const vitals = this.#term.reports.vitals.list(brokers);
    const checking = new Set(vitals.flatMap((each) => (each.checking ? each.broker : [])));
    if (checking.size === 0) return [];
    // Brokers that are stopped together must not wait for each other.
    const leaving = new Set([broker, ...this.waiting]);
    const stays = (id: string): boolean =>
      !leaving.has(id) && isServing(brokers.get(id)) && brokers.get(id)?.shutdown === undefined;
    const awaited = new Set<string>();
    for (const { replicas, inSync } of rowsWithCopyOn(this.#state, broker)) {
      if (!inSync.includes(broker)) continue;
      const staying = replicas.filter(stays);
      const stayingInSync = staying.filter((id) => inSync.includes(id));
      if (stayingInSync.length > 1) continue;
      // If no other copy is in sync yet, the first that catches up will be left alone.
      for (const id of stayingInSync.length === 1 ? stayingInSync : staying)
        if (checking.has(id)) awaited.add(id);
    }
    return [...awaited];
  }
}
