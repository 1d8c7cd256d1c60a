import { answerWith, besideStanding, causesOf, overlooksLate, type Replanned } from './replan.ts';
import { layout, PLACED, reasons, type ComputedLayout, type Reasons } from './layout/index.ts';
import {
  compareShards,
  compareStrings,
  dueAtMs,
  EVENTS,
  isLive,
  isOutdated,
  type Assignment,
  type Findings,
  type Hold,
  type LayoutHeader,
  type PassResult,
  type Reports,
  type PlacementSnapshot,
} from './model/index.ts';
import {
  advanceMove,
  handOverForShutdown,
  mayLead,
  Pass,
  place,
  promote,
  startMoves,
  vacancies,
  type Cluster,
  type Queue,
} from './walk/index.ts';

/** What the planner remembers of the last layout that it computed. Forgetting it costs only time. */
interface Memo {
  readonly findings: Findings;
  /** The layout that stood afterwards. */
  readonly layoutId: number | undefined;
  /** What the shards without a leader were waiting on; `null` if some got one. */
  readonly vacancyKey: string | null;
  readonly expiresAtMs: number;
  /** The first of the events that were left to settle. */
  readonly settling: number | undefined;
}

/** Runs passes over a cluster: answers its events with a layout, and walks to the layout that stands. */
export class Planner {
  readonly #cluster: Cluster;
  #memo: Memo | null = null;
  #reasons: Reasons | null = null;

  /** @param cluster Its owner writes the results of each pass to it, and every other change. */
  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  /**
   * Decides one pass, and changes nothing. Unless an event asks for a layout, it costs only what is in flight and what
   * it starts.
   *
   * @param nowMs Cluster time, ms.
   * @param reports What leaders have reported to this Raft leader.
   */
  pass(nowMs: number, reports: Reports): PassResult {
    return this.run(new Pass(this.#cluster, nowMs, reports)).result;
  }

  /**
   * Like `pass`, and also returns the moves that are left.
   *
   * @internal
   */
  run(pass: Pass): {
    readonly result: PassResult;
    readonly queue: Queue;
    readonly preview: Replanned | null;
  } {
    const { cluster, policy } = pass;
    const vacant = vacancies(pass);
    for (const row of cluster.moving) {
      // A promotion ends or keeps the move in its own write.
      if (!vacant.has(row.shard) || !row.replicas.some((id) => mayLead(pass, row, id)))
        advanceMove(pass, row);
    }
    const { answer, preview, memo } = this.#answer(pass, vacant);
    this.#memo = memo;
    const header = answer?.decided.header ?? cluster.facts.layout;
    const queue = answer?.queue ?? cluster.queue;
    const events = answer === null && cluster.assignments.size > 0 ? cluster.facts.events : [];
    const hold = holdOn(pass, header, isOutdated(events));
    handOverForShutdown(pass, answer?.decided.aims ?? []);
    startMoves(pass, queue, hold, (entry) => this.#explainer(pass).why({ ...entry, shard: entry.row.shard }));
    const atMs = dueAtMs(events, policy);
    for (const deadlineMs of [atMs, memo.expiresAtMs, header?.expiresAtMs ?? 0]) pass.wakeAt(deadlineMs);
    const stops = pass.stopped.count(queue);
    const result = {
      decided: answer?.decided ?? null,
      steps: pass.steps,
      waiting: [...pass.waiting.values()].sort((a, b) => compareShards(a.shard, b.shard)),
      findings: memo.findings,
      left: { ...queue.left },
      hold,
      ...(stops.length > 0 && { stops }),
      pending: events.length === 0 ? null : { because: causesOf(pass), atMs },
      minimumLeaderMoves: events.length === 0 ? minimumLeft(pass, header, queue) : null,
      nextDeadlineMs: pass.nextDeadlineMs,
    };
    return { result, queue, preview };
  }

  /** Computes a layout if something may ask for one, and gives leaders to the shards that lack one. */
  #answer(
    pass: Pass,
    vacant: ReadonlyMap<string, Assignment>,
  ): { answer: Replanned | null; preview: Replanned | null; memo: Memo } {
    const { cluster, nowMs, policy } = pass;
    const { layout: standing, events } = cluster.facts;
    const dueMs = standing === null ? 0 : Math.min(dueAtMs(events, policy), standing.expiresAtMs ?? Infinity);
    const hasRows = cluster.assignments.size > 0;
    const isDue = hasRows && (nowMs >= dueMs || overlooksLate(pass));
    const vacancyKey = vacancyKeyOf(pass, vacant);
    const known = this.#memo;
    if (known !== null && !isDue && nowMs < known.expiresAtMs) {
      // Only in a cluster at rest can events be answered early.
      const mayBeIdle = cluster.queue.isEmpty && known.settling !== events[0]?.serial;
      const isSeen = known.layoutId === standing?.id && !mayBeIdle;
      if (isSeen && (known.vacancyKey ?? '') === vacancyKey)
        return { answer: null, preview: null, memo: known };
    }
    this.#reasons = null;
    const snapshot = afterSteps(pass);
    const beside = besideStanding(pass, snapshot);
    const because = causesOf(pass);
    // Only free capacity has changed, so the event is the same. Other leaders might undo moves that it has caused.
    const keepsLeaders = standing !== null && because.length + vacant.size === 0 && cluster.unplaced > 0;
    const made = beside ?? layout(snapshot, pass.reports, { keepsLeaders });
    if (beside === null) this.#reasons = made.reasons;
    const hasFilled = this.#fill(pass, made, vacant);
    const isAsked = standing === null || because.some(({ event }) => EVENTS[event].replaces);
    if (hasFilled && !isAsked) because.push({ event: 'leader_needed' });
    const next = answerWith(pass, made, beside === null ? because : []);
    // Events that move nothing need not wait for others.
    const isIdle = hasRows && events.length > 0 && next.queue.isEmpty && cluster.queue.isEmpty;
    const answer = isDue || hasFilled || isIdle ? next : null;
    const isOpen = ({ shard }: { shard: string }): boolean =>
      !cluster.unserved.has(shard) || vacant.has(shard);
    const { waiting, unplaceable, unspread, conflicts } = made;
    const memo = {
      findings: {
        waiting: waiting.filter(isOpen),
        unplaceable: unplaceable.filter(isOpen),
        unspread,
        conflicts,
      },
      layoutId: (answer?.decided.header ?? standing)?.id,
      vacancyKey: hasFilled ? null : vacancyKey,
      expiresAtMs: made.expiresAtMs ?? Infinity,
      settling: answer === null ? events[0]?.serial : undefined,
    };
    return { answer, preview: answer === null && hasRows && events.length > 0 ? next : null, memo };
  }

  /** Places and promotes as the layout says. Returns whether some shard got a leader. */
  #fill(pass: Pass, made: ComputedLayout, vacant: ReadonlyMap<string, Assignment>): boolean {
    const before = pass.steps.length;
    for (const aim of made.aims) {
      const { shard, promote: to } = aim;
      const row = vacant.get(shard);
      if (aim.place !== null) {
        place(pass, aim, aim.place, PLACED);
      } else if (row !== undefined && to !== null && !pass.written.has(shard) && mayLead(pass, row, to)) {
        const move = { shard, role: 'leader', from: row.leader, to, reason: 'failover' } as const;
        promote(pass, row, { to, keeps: aim.replicas }, this.#explainer(pass).why(move));
      }
    }
    return pass.steps.length > before;
  }

  #explainer({ cluster, nowMs, reports }: Pass): Reasons {
    return (this.#reasons ??= reasons(cluster.snapshotAt(nowMs), reports.late));
  }
}

function afterSteps({ cluster, nowMs, written }: Pass): PlacementSnapshot {
  const snapshot = cluster.snapshotAt(nowMs);
  if (written.size === 0) return snapshot;
  return { ...snapshot, assignments: snapshot.assignments.map((row) => written.get(row.shard) ?? row) };
}

/** A text that changes whenever a shard without a leader may have got a chance of one. Empty if all have one. */
function vacancyKeyOf(pass: Pass, vacant: ReadonlyMap<string, Assignment>): string {
  const { cluster, reports, policy } = pass;
  if (vacant.size === 0 && cluster.unplaced === 0) return '';
  let generations = 0;
  for (const { generation } of vacant.values()) generations = (generations + generation) % 2 ** 32;
  const unheard = [...reports.unheard].sort(compareStrings);
  const { unplaced, version, queue } = cluster;
  const free = unplaced === 0 ? [] : [...cluster.brokers.keys()].map((id) => pass.freeCapacity(id));
  const rows = [vacant.size, generations, unplaced, version, queue.isEmpty];
  return JSON.stringify([rows, free, unheard, policy.settleMs]);
}

/** The proven minimum of the leadership moves that are left. With level leaders and no move left it needs no proof. */
function minimumLeft({ cluster }: Pass, header: LayoutHeader | null, queue: Queue): number | null {
  if (header === null) return 0;
  if (header.discarded) return null;
  // A layout of this pass has judged the same rows itself.
  if (queue !== cluster.queue) return header.minimumLeaderMoves;
  const left = queue.left.leaderMoves;
  const [, perResource, inTotal] = header.objective.after;
  if (header.minimumLeaderMoves !== null) return left;
  return left === 0 && perResource === 0 && inTotal === 0 && !capCutsShare(cluster) ? 0 : null;
}

/** The objective counts a broker as level at its cap, but a minimum is claimed only for balance by weight. */
function capCutsShare({ brokers, assignments, unserved }: Cluster): boolean {
  const live = [...brokers.values()].filter(isLive);
  const weights = live.reduce((sum, { weight }) => sum + weight, 0);
  const led = assignments.size - unserved.size;
  return live.some(({ maxShards, weight }) => maxShards !== null && maxShards * weights < led * weight);
}

function holdOn({ policy }: Pass, header: LayoutHeader | null, isSettling: boolean): Hold | null {
  if (policy.paused) return 'paused';
  if (isSettling) return 'settling';
  return policy.approval === 'rebalance' && header?.approved !== true ? 'awaits_approval' : null;
}
