import { compareStrings, isServing, type Reports } from '../../../placement/model/index.ts';
import type { BrokenLink, HeartbeatAnswer, HeartbeatParams } from '../../node/index.ts';
import { LINK_REPORTED_AFTER_MS, type LinksMessage } from '../../protocol/index.ts';
import type { BrokerRow, StateView } from '../../state/index.ts';
import type { Liveness } from '../leases/liveness.ts';
import { Checkers } from './checkers.ts';

/**
 * A leader is told of a broker that has been unable to reach it for this long, ms. With the wait for its next heartbeat,
 * that is just before it would put the copies of that broker out of sync.
 */
const CUT_OFF_AFTER_MS = 8_000;
/** A new Raft leader has heard every running broker after this many heartbeats. A longer gap is a pause. */
const BEATS_TO_HEAR = 2.5;

/** The last heartbeat of a broker that makes checks. Times are cluster time, ms. */
interface Reporter {
  readonly incarnation: number;
  readonly links: LinksMessage;
  readonly atMs: number;
  /** Since when its heartbeats have come without a pause. */
  readonly steadySinceMs: number;
  /** Whether another broker has reached this incarnation, and nobody has failed to since. */
  isReached: boolean;
  /** Whether hand-overs to it need not wait for a check, because it is reached or nobody could check it. */
  isCleared: boolean;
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
 * Knows which brokers cannot reach each other. The nodes dial no broker, so they ask up to three other brokers to check an
 * address: after each registration, and for as long as anybody fails to reach it. A broker is *unreachable* if all of
 * those fail, and until one succeeds. A single checker may be at fault itself, so it can only mark a broker that has
 * just registered, and that nobody has reached.
 *
 * Reports count only between brokers that are both heard, since a dead broker cannot be reached either. A cluster whose
 * resources are all ephemeral makes no checks.
 */
export class LinkBook {
  readonly #state: StateView;
  readonly #liveness: Liveness;
  readonly #nowMs: () => number;
  readonly #beganAtMs: number;
  readonly #reporters = new Map<string, Reporter>();
  /** The incarnation of each broker whose heartbeats have no `links`. Such a broker is never checked. */
  readonly #others = new Map<string, number>();
  readonly #checkers = new Checkers();
  #findings = NO_FINDINGS;
  #plannedWith = '';

  constructor(state: StateView, liveness: Liveness, nowMs: () => number) {
    this.#state = state;
    this.#liveness = liveness;
    this.#nowMs = nowMs;
    this.#beganAtMs = nowMs();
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
    const { isReached = false, isCleared = false } = before ?? {};
    this.#reporters.set(broker, { incarnation, links, atMs, steadySinceMs, isReached, isCleared });
  }

  forget(broker: string): void {
    this.#reporters.delete(broker);
    this.#others.delete(broker);
  }

  /** Judges the reports again. Returns whether the planner would now get other facts. */
  update(): boolean {
    this.#findings =
      this.#reporters.size > 0 && needsLinks(this.#state) ? this.#judge() : this.#withoutChecks();
    const before = this.#plannedWith;
    this.#plannedWith = [
      ...this.#listUnchecked(),
      ...this.broken.map(({ from, to }) => `${from}>${to}`),
    ].join();
    return this.#plannedWith !== before;
  }

  /** Returns the fields for the answer to a broker's heartbeat. */
  answerTo(broker: string): Pick<HeartbeatAnswer, 'checkLinks' | 'cutOff'> {
    const { broken, checks } = this.#findings;
    const reporter = this.#reporters.get(broker);
    if (reporter === undefined) return {};
    const checkLinks = checks.get(broker);
    // Nobody can reach a broker while it is paused, so failures count only from the end of its last pause.
    const isSteady = reporter.atMs - reporter.steadySinceMs >= CUT_OFF_AFTER_MS;
    const cutOff = broken.flatMap(({ from, to, forMs }) =>
      isSteady && to === broker && forMs >= CUT_OFF_AFTER_MS ? from : [],
    );
    return { ...(checkLinks && { checkLinks }), ...(cutOff.length > 0 && { cutOff }) };
  }

  forPlanner(): Pick<Reports, 'links'> {
    const { broken } = this;
    const unchecked = new Set(this.#listUnchecked());
    if (broken.length + unchecked.size === 0) return {};
    const cutOff = new Map<string, Set<string>>();
    for (const { from, to } of broken) cutOff.set(to, (cutOff.get(to) ?? new Set<string>()).add(from));
    return { links: { unchecked, cutOff } };
  }

  get #hearingMs(): number {
    return BEATS_TO_HEAR * this.#liveness.heartbeatMs;
  }

  get #hasHeardAll(): boolean {
    return this.#nowMs() - this.#beganAtMs >= this.#hearingMs;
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
      if (reporter?.incarnation === incarnation ? !reporter.isCleared : isAwaited) unchecked.push(id);
    }
    return unchecked.length > 0 && needsLinks(this.#state) ? unchecked : [];
  }

  #withoutChecks(): Findings {
    const marked = this.#hasHeardAll
      ? [...this.#state.brokers.values()].filter(({ unreachable }) => unreachable)
      : [];
    return { ...NO_FINDINGS, verdicts: marked.map((row) => ({ row, unreachable: false })) };
  }

  #judge(): Findings {
    const heard = [...this.#reporters].flatMap(
      ([id, { incarnation }]) => this.#heardRow(id, incarnation) ?? [],
    );
    const { failing, reached } = this.#gather(heard);
    const lasting = failing.filter(({ forMs }) => forMs >= LINK_REPORTED_AFTER_MS);
    const doubted = new Set(lasting.map(({ to }) => to));
    // A broker that has registered under an earlier Raft leader may lead many shards, so one failed round is not enough.
    const isNew = ({ to }: Pick<BrokenLink, 'to'>): boolean =>
      this.#state.brokers.get(to)!.registeredAtMs >= this.#beganAtMs;
    const failed = new Set([...lasting, ...failing.filter(isNew)].map(({ from, to }) => `${from}>${to}`));
    const checks = new Map<string, string[]>();
    const verdicts: Findings['verdicts'][number][] = [];
    for (const row of heard) {
      const { id, unreachable = false } = row;
      const reporter = this.#reporters.get(id)!;
      reporter.isReached ||= reached.has(id);
      reporter.isCleared ||= reporter.isReached;
      if (reporter.isReached && !doubted.has(id) && !unreachable) continue;
      const checkers = this.#checkers.of(id, heard);
      for (const checker of checkers) checks.set(checker, [...(checks.get(checker) ?? []), id]);
      const isClear = reached.has(id) || (checkers.length === 0 && this.#hasHeardAll);
      const needed = isNew({ to: id }) && !reporter.isReached ? 1 : 2;
      const isCut =
        !isClear && checkers.length >= needed && checkers.every((from) => failed.has(`${from}>${id}`));
      if (isCut) reporter.isReached = false;
      if (unreachable ? isClear : isCut) verdicts.push({ row, unreachable: !unreachable });
      reporter.isCleared = reporter.isReached || isClear;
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

/** Whether some resource is durable. A cluster without resources counts too, so that its first stream finds the checks done. */
function needsLinks({ resources }: StateView): boolean {
  for (const { durable } of resources.values()) if (durable) return true;
  return resources.size === 0;
}
