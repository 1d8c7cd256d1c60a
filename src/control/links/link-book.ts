import { compareStrings, isServing, Partners, type Reports } from '../../../placement/model/index.ts';
import type { BrokenLink, HeartbeatAnswer, HeartbeatParams } from '../../node/index.ts';
import { LINK_REPORTED_AFTER_MS, type LinksMessage } from '../../protocol/index.ts';
import type { BrokerRow, StateView } from '../../state/index.ts';
import type { Liveness } from '../leases/liveness.ts';

/**
 * A leader is told of a broker that has been unable to reach it for this long, ms. With the wait for its next heartbeat,
 * that is just before it would put the copies of that broker out of sync.
 */
const CUT_OFF_AFTER_MS = 8_000;
/** A new Raft leader has heard every running broker after this many heartbeats. A longer gap is a pause. */
const BEATS_TO_HEAR = 2.5;
/** A broker that has been silent for this many heartbeats may be gone, so no leader should resign in its favour. */
const BEATS_TO_DOUBT = 1.5;

/**
 * What the checks have shown about one incarnation of a broker.
 *
 * - `unchecked`: no partner has reached it yet, so planned hand-overs to it wait.
 * - `alone`: no running partner could check it.
 * - `reached`: a partner has reached it.
 * - `unreachable`: all its checkers have failed, and none has succeeded since.
 */
type Reach = 'unchecked' | 'alone' | 'reached' | 'unreachable';

/** The last heartbeat of a broker that makes checks. Times are cluster time, ms. */
interface Reporter {
  readonly incarnation: number;
  readonly links: LinksMessage;
  readonly atMs: number;
  /** Since when its heartbeats have come without a pause. */
  readonly steadySinceMs: number;
  reach: Reach;
}

/** What follows from the reports at one moment. */
interface Findings {
  readonly broken: readonly BrokenLink[];
  /** By broker: the brokers that it should check. */
  readonly checks: ReadonlyMap<string, readonly string[]>;
  /** The brokers whose `unreachable` must change. */
  readonly verdicts: readonly { readonly row: BrokerRow; readonly unreachable: boolean }[];
}

const NO_FINDINGS: Findings = { broken: [], checks: new Map(), verdicts: [] };

/**
 * Knows which brokers cannot reach each other. The nodes dial no broker, so they ask up to three of a broker's `Partners`
 * to check its address: until one has reached it, and for as long as a partner fails to. A broker is *unreachable* if all
 * of those fail, and until one succeeds. A single checker may be at fault itself, so it can only mark a broker that has
 * registered under this Raft leader, and that nobody has reached.
 *
 * Reports count only between brokers that are both heard, since a dead broker cannot be reached either. A failure between
 * brokers that are not partners is shown, but marks nobody and holds no move back.
 */
export class LinkBook {
  readonly #state: StateView;
  readonly #liveness: Liveness;
  readonly #nowMs: () => number;
  readonly #beganAtMs: number;
  readonly #reporters = new Map<string, Reporter>();
  /** The incarnation of each broker whose heartbeats have no `links`. Such a broker is never checked. */
  readonly #others = new Map<string, number>();
  #partners: Partners;
  #findings = NO_FINDINGS;
  #plannedWith = '';

  constructor(state: StateView, liveness: Liveness, nowMs: () => number) {
    this.#state = state;
    this.#liveness = liveness;
    this.#nowMs = nowMs;
    this.#beganAtMs = nowMs();
    this.#partners = new Partners(state.resources.values());
  }

  /** The links that have been failing for a while, or that lead to an unreachable broker. */
  get broken(): readonly BrokenLink[] {
    return this.#findings.broken;
  }

  get verdicts(): Findings['verdicts'] {
    return this.#findings.verdicts;
  }

  note({ broker, incarnation, links }: HeartbeatParams): void {
    if (links === undefined) {
      this.#reporters.delete(broker);
      this.#others.set(broker, incarnation);
      return;
    }
    const atMs = this.#nowMs();
    const known = this.#reporters.get(broker);
    const before = known?.incarnation === incarnation ? known : undefined;
    const isSteady = before !== undefined && atMs - before.atMs <= this.#hearingMs;
    const steadySinceMs = isSteady ? before.steadySinceMs : atMs;
    const isMarked = this.#state.brokers.get(broker)?.unreachable === true;
    const reach = before?.reach ?? (isMarked ? 'unreachable' : 'unchecked');
    this.#reporters.set(broker, { incarnation, links, atMs, steadySinceMs, reach });
  }

  forget(broker: string): void {
    this.#reporters.delete(broker);
    this.#others.delete(broker);
  }

  /** Judges the reports again. Returns whether the planner would now get other facts. */
  update(): boolean {
    this.#partners = new Partners(this.#state.resources.values());
    this.#findings = this.#judge();
    const before = this.#plannedWith;
    this.#plannedWith = [
      ...this.#listUnchecked(),
      ...this.#listNeeded(this.broken).map(({ from, to }) => `${from}>${to}`),
    ].join();
    return this.#plannedWith !== before;
  }

  /** Returns the fields for the answer to a broker's heartbeat. */
  answerTo(broker: string): Pick<HeartbeatAnswer, 'checkLinks' | 'cutOff'> {
    const { broken, checks } = this.#findings;
    const reporter = this.#reporters.get(broker);
    if (reporter === undefined) return {};
    // A broker keeps checking a partner that it fails to reach, so that the cut is known before a shard moves across it.
    const failing = (reporter.links.failing ?? []).map((link) => ({ from: broker, to: link.broker }));
    const checkLinks = [
      ...new Set([...(checks.get(broker) ?? []), ...this.#listNeeded(failing).map(({ to }) => to)]),
    ];
    // Nobody can reach a broker while it is paused, so failures count only from the end of its last pause.
    const isSteady = reporter.atMs - reporter.steadySinceMs >= CUT_OFF_AFTER_MS;
    const recentMs = this.#nowMs() - BEATS_TO_DOUBT * this.#liveness.heartbeatMs;
    const isPresent = (id: string): boolean => (this.#reporters.get(id)?.atMs ?? -Infinity) >= recentMs;
    const cutOff = broken.flatMap(({ from, to, forMs }) =>
      isSteady && to === broker && forMs >= CUT_OFF_AFTER_MS && isPresent(from) ? from : [],
    );
    return { ...(checkLinks.length > 0 && { checkLinks }), ...(cutOff.length > 0 && { cutOff }) };
  }

  /** Returns each broker that its partners fail to reach, with those partners. */
  notReached(): Map<string, Set<string>> {
    const found = new Map<string, Set<string>>();
    for (const { from, to } of this.#listNeeded(this.broken)) found.getOrInsert(to, new Set()).add(from);
    return found;
  }

  forPlanner(): Pick<Reports, 'links'> {
    const cutOff = this.notReached();
    const unchecked = new Set(this.#listUnchecked());
    return cutOff.size + unchecked.size === 0 ? {} : { links: { unchecked, cutOff } };
  }

  get #hearingMs(): number {
    return BEATS_TO_HEAR * this.#liveness.heartbeatMs;
  }

  /** Returns those of the links that are between partners. */
  #listNeeded<Link extends Pick<BrokenLink, 'from' | 'to'>>(links: readonly Link[]): Link[] {
    const { brokers } = this.#state;
    return links.filter(({ from, to }) => this.#partners.are(brokers.get(from), brokers.get(to)));
  }

  #listUnchecked(): string[] {
    const nowMs = this.#nowMs();
    const unchecked: string[] = [];
    for (const row of this.#state.brokers.values()) {
      const { id, incarnation, addresses, registeredAtMs } = row;
      if (addresses['copy'] === undefined || !isServing(row) || this.#others.get(id) === incarnation)
        continue;
      const reporter = this.#reporters.get(id);
      // Only its first heartbeat tells whether a broker takes part in the checks.
      const isAwaited = nowMs - Math.max(registeredAtMs, this.#beganAtMs) < this.#hearingMs;
      const isInDoubt =
        reporter?.incarnation === incarnation
          ? reporter.reach === 'unchecked' || reporter.reach === 'unreachable'
          : isAwaited;
      if (isInDoubt && this.#partners.includes(row)) unchecked.push(id);
    }
    return unchecked;
  }

  #judge(): Findings {
    const heard = [...this.#reporters]
      .flatMap(([id, { incarnation }]) => this.#heardRow(id, incarnation) ?? [])
      .sort((a, b) => compareStrings(a.zone ?? '', b.zone ?? '') || compareStrings(a.id, b.id));
    const hasHeardAll = this.#nowMs() - this.#beganAtMs >= this.#hearingMs;
    const { failing, reached } = this.#gather(heard);
    // A broker that has registered under an earlier Raft leader may lead many shards, so one failed round is not enough.
    const isNew = (id: string): boolean => this.#state.brokers.get(id)!.registeredAtMs >= this.#beganAtMs;
    const needed = this.#listNeeded(failing);
    const lasting = needed.filter(({ forMs }) => forMs >= LINK_REPORTED_AFTER_MS);
    const doubted = new Set(lasting.map(({ to }) => to));
    const failed = new Set(
      [...lasting, ...needed.filter(({ to }) => isNew(to))].map(({ from, to }) => `${from}>${to}`),
    );
    const checks = new Map<string, string[]>();
    const verdicts: Findings['verdicts'][number][] = [];
    for (const [place, row] of heard.entries()) {
      const { id, unreachable = false } = row;
      const reporter = this.#reporters.get(id)!;
      if (reached.has(id)) reporter.reach = 'reached';
      else if (hasHeardAll && isBeyondChecks(row, needed)) reporter.reach = 'unchecked';
      if (reporter.reach === 'reached' && !doubted.has(id) && !unreachable) continue;
      const checkers = listCheckers(heard, place, this.#partners);
      for (const checker of checkers) checks.getOrInsert(checker, []).push(id);
      if (checkers.length === 0) {
        if (hasHeardAll && reporter.reach !== 'reached') reporter.reach = 'alone';
      } else if (!reached.has(id)) {
        const fewest = isNew(id) && reporter.reach !== 'reached' ? 1 : 2;
        if (checkers.length >= fewest && checkers.every((from) => failed.has(`${from}>${id}`)))
          reporter.reach = 'unreachable';
        else if (reporter.reach === 'alone') reporter.reach = 'unchecked';
      }
      if (unreachable !== (reporter.reach === 'unreachable'))
        verdicts.push({ row, unreachable: !unreachable });
    }
    const broken = failing.filter(
      ({ to, forMs }) => forMs >= LINK_REPORTED_AFTER_MS || this.#state.brokers.get(to)?.unreachable === true,
    );
    broken.sort((a, b) => compareStrings(a.to, b.to) || compareStrings(a.from, b.from));
    return { broken, checks, verdicts };
  }

  /** Collects what the heard brokers say about the present registrations of heard brokers. */
  #gather(heard: readonly BrokerRow[]): { failing: BrokenLink[]; reached: Set<string> } {
    const nowMs = this.#nowMs();
    const failing: BrokenLink[] = [];
    const reached = new Set<string>();
    for (const { id: from } of heard) {
      const { links, atMs } = this.#reporters.get(from)!;
      for (const { broker: to, incarnation, address, reason, forMs } of links.failing ?? [])
        if (to !== from && this.#heardRow(to, incarnation))
          failing.push({ from, to, address, reason, forMs: forMs + nowMs - atMs });
      for (const { broker, incarnation } of links.reached ?? [])
        if (broker !== from && this.#heardRow(broker, incarnation)) reached.add(broker);
    }
    return { failing, reached };
  }

  #heardRow(id: string, incarnation: number): BrokerRow | undefined {
    const row = this.#state.brokers.get(id);
    return row?.incarnation === incarnation && isServing(row) && this.#liveness.sessionLives(row)
      ? row
      : undefined;
  }
}

/**
 * Whether nobody is left who could end a broker's mark. One without an address for copying is checked at its copies, and so
 * only by the brokers that share a shard with it.
 */
function isBeyondChecks({ id, addresses, unreachable }: BrokerRow, failing: readonly BrokenLink[]): boolean {
  return unreachable === true && addresses['copy'] === undefined && !failing.some(({ to }) => to === id);
}

/**
 * Chooses who checks the broker at `place` in a ring: the next two of its partners, and the one before it. The ring is
 * sorted by zone, so a cut between zones leaves a broker with a checker on its own side.
 */
function listCheckers(ring: readonly BrokerRow[], place: number, partners: Partners): string[] {
  const row = ring[place]!;
  if (!partners.includes(row)) return [];
  const isPartner = (other: BrokerRow): boolean => partners.are(row, other);
  const others = [...ring.slice(place + 1), ...ring.slice(0, place)];
  const first = others.find(isPartner);
  const second = others.find((other) => other !== first && isPartner(other));
  return [...new Set([first, second, others.findLast(isPartner)])].flatMap((other) => other?.id ?? []);
}
