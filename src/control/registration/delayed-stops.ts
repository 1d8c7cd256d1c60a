import { isServing } from '../../../placement/model/index.ts';
import { DEFAULT_STOP_MS } from '../../protocol/index.ts';
import type { ShutdownParams } from '../../node/index.ts';
import { logGiveUp, timedOut } from '../../platform/give-up.ts';
import { firstOf } from '../../platform/text/lists.ts';
import { rowsWithCopyOn, type StateView } from '../../state/index.ts';
import type { LeaderTerm } from '../leader-term.ts';
import type { ControlLog } from '../options.ts';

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
  readonly #term: LeaderTerm;
  readonly #state: StateView;
  readonly #log: ControlLog;
  /** When each waiting broker first asked to stop, cluster time in ms. */
  readonly #asked = new Map<string, { readonly incarnation: number; readonly atMs: number }>();

  constructor(term: LeaderTerm, state: StateView, log: ControlLog) {
    this.#term = term;
    this.#state = state;
    this.#log = log;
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
    if (this.#asked.get(broker)?.incarnation !== incarnation) {
      this.#asked.set(broker, { incarnation, atMs: term.nowMs() });
      this.#log.info({ broker, awaited }, 'a stopping broker waits until others have checked their records');
    }
    const limitMs = Math.floor(PART_OF_LIMIT * timeoutMs);
    const giveUpAtMs = this.#asked.get(broker)!.atMs + limitMs;
    while (awaited.length > 0 && term.nowMs() < giveUpAtMs) {
      if (term.nowMs() >= returnAtMs) return awaited;
      term.reports.vitals.awaitChecks(awaited, term.nowMs());
      await term.sleep(POLL_MS);
      term.assertLeading();
      awaited = this.#awaitedChecks(broker);
    }
    if (awaited.length > 0) {
      const wait = {
        until: `${broker} can stop`,
        undone: `the check of ${firstOf(awaited)} has not ended`,
        afterwards: 'it stops, and appends to the shards that they share wait for that check',
      };
      logGiveUp(this.#log, timedOut(wait, limitMs));
    }
    return [];
  }

  /** Returns the checking brokers that would have the only copy in sync of some shard without this broker. */
  #awaitedChecks(broker: string): string[] {
    const { brokers } = this.#state;
    const vitals = this.#term.reports.vitals.list(brokers);
    const checking = new Set(vitals.flatMap((each) => (each.checking ? each.broker : [])));
    if (checking.size === 0) return [];
    const awaited = new Set<string>();
    for (const { replicas, inSync } of rowsWithCopyOn(this.#state, broker)) {
      if (!inSync.includes(broker)) continue;
      const staying = replicas.filter((id) => id !== broker && this.#stays(id));
      const stayingInSync = staying.filter((id) => inSync.includes(id));
      if (stayingInSync.length > 1) continue;
      // If no other copy is in sync yet, the first that catches up will be left alone.
      for (const id of stayingInSync.length === 1 ? stayingInSync : staying)
        if (checking.has(id)) awaited.add(id);
    }
    return [...awaited];
  }

  /** A broker that waits to stop does not count as staying, so brokers that are stopped together do not wait for each other. */
  #stays(id: string): boolean {
    const row = this.#state.brokers.get(id);
    return (
      isServing(row) && row?.shutdown === undefined && this.#asked.get(id)?.incarnation !== row?.incarnation
    );
  }
}
