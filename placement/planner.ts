import { besideStanding, causesOf, overlooksLate, replan, type Replanned } from './replan.ts';
import { layout, PLACED, reasons, type ComputedLayout, type Reasons } from './layout/index.ts';
import {
  compareShards,
  compareStrings,
  EVENTS,
  hasLevelLeaders,
  isLive,
  namedObjective,
  type Assignment,
  type Findings,
  type Hold,
  type LayoutHeader,
  type PassResult,
  type PlacementSnapshot,
  type Reports,
  type WaitingRow,
} from './model/index.ts';
import {
  advanceMove,
  handOverAll,
  handOverForShutdown,
  mayLead,
  Pass,
  place,
  promote,
  settlingOf,
  spreadSuspects,
  startMoves,
  vacancies,
  type Cluster,
  type MoveQueue,
} from './walk/index.ts';
import { failingMoves, movesOffFailingLoads, reliefMoves, spareMoves, trialMoves } from './service/index.ts';

/**
 * What the planner remembers of the last layout that it computed. This is a cache: without it the planner is
 * slower, but decides the same.
 */
interface Memo {
  readonly findings: Findings;
  /** The id of the layout that stood after that pass. */
  readonly layoutId: number | undefined;
  /** What the shards without a leader were waiting on; empty if some got one. */
  readonly vacancyKey: readonly unknown[];
  readonly expiresAtMs: number;
  /**
   * Whether every shard without a leader is waiting for the cold start of its workers to end. A further
   * broker can only delay that end, so its arrival needs no new layout.
   */
  readonly awaitsWorkers: boolean;
  /** The serial of the first event that was left unanswered, to wait for further events. */
  readonly settling: number | undefined;
  /**
   * The layout that was computed for the waiting events, and the key of its inputs. If the key is unchanged
   * when the events are due, the layout is reused.
   */
  readonly previewed: { readonly made: ComputedLayout; readonly inputKey: string } | null;
}

/**
 * The states in which a pass computes a layout, and what the pass does with that layout in each state. The
 * first state that applies counts.
 */
const STATES = {
  /** No layout stands, it has expired, or the events have waited long enough. */
  due: 'adopt',
  /** The layout has placed or promoted a shard, so the layout's aims must be written too. */
  leaderGiven: 'adopt',
  /** No event waits. Only the findings may have changed. */
  quiet: 'discard',
  /** The events cause no move, so they need not wait for further events. */
  nothingMoves: 'adopt',
  /** The events wait for further events that may follow, so the layout is only shown in plans. */
  settling: 'preview',
} as const;

interface Replanning {
  readonly adopted: Replanned | null;
  readonly preview: Replanned | null;
  readonly memo: Memo;
}

/**
 * Runs passes over a cluster. A pass computes a new layout if events ask for one, and then takes the next
 * steps towards the standing layout.
 */
export class Planner {
  readonly #cluster: Cluster;
  #memo: Memo | null = null;
  #reasons: Reasons | null = null;

  /**
   * @param cluster The rows to plan. The caller must write the results of each pass to it, and every other
   * change too.
   */
  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  /**
   * Decides one pass, without changing the cluster. Unless an event asks for a layout, the cost of a pass
   * depends only on the moves that are in flight or that it starts.
   *
   * @param nowMs Cluster time, ms.
   * @param reports What leaders have reported to this Raft leader.
   */
  pass(nowMs: number, reports: Reports): PassResult {
    return this.run(new Pass(this.#cluster, nowMs, reports)).result;
  }

  /**
   * Like `pass`, and also returns the moves that are left, and their reasons.
   *
   * @internal
   */
  run(pass: Pass): {
    readonly result: PassResult;
    readonly queue: MoveQueue;
    readonly preview: Replanned | null;
    readonly explainer: () => Reasons;
  } {
    const { cluster } = pass;
    const vacant = vacancies(pass);
    for (const row of cluster.moving) {
      // Skip a shard that is about to get a new leader, because the promotion ends or keeps the move in its
      // own write.
      if (!vacant.has(row.shard) || !row.replicas.some((id) => mayLead(pass, row, id)))
        advanceMove(pass, row);
    }
    const { adopted, preview, memo } = this.#replan(pass, vacant, spreadSuspects(pass, vacant));
    this.#memo = memo;
    const header = adopted?.decided.header ?? cluster.facts.layout;
    const queue = adopted?.queue ?? cluster.queue;
    const events = adopted === null && cluster.assignments.size > 0 ? cluster.facts.events : [];
    const { dueAtMs: atMs, isOutdated } = settlingOf(cluster, events, pass.nowMs);
    const hold = holdOn(pass, header, isOutdated);
    handOverAll(pass, trialMoves(pass));
    handOverForShutdown(pass, adopted?.decided.aims ?? []);
    handOverAll(pass, failingMoves(pass));
    handOverAll(pass, movesOffFailingLoads(pass));
    handOverAll(pass, spareMoves(pass));
    startMoves(pass, queue, hold, (entry) => this.#explainer(pass).why({ ...entry, shard: entry.row.shard }));
    handOverAll(pass, reliefMoves(pass, events[0]?.atMs ?? Infinity));
    for (const deadlineMs of [atMs, memo.expiresAtMs, header?.expiresAtMs ?? 0]) pass.wakeAt(deadlineMs);
    const stops = pass.stopped.count(queue);
    const result = {
      decided: adopted?.decided ?? null,
      steps: pass.steps,
      waiting: [...pass.waiting.values()].sort((a, b) => compareShards(a.shard, b.shard)),
      findings: memo.findings,
      left: { ...queue.left },
      ...(queue.bytesLeft > 0 && { bytesLeft: queue.bytesLeft }),
      hold,
      ...(stops.length > 0 && { stops }),
      pending: events.length === 0 ? null : { because: causesOf(pass), atMs },
      minimumLeaderMoves: events.length === 0 ? minimumLeft(pass, header, queue) : null,
      nextDeadlineMs: pass.nextDeadlineMs,
    };
    return { result, queue, preview, explainer: () => this.#explainer(pass) };
  }

  /**
   * Computes a layout if something may ask for one, and gives leaders to the shards that lack one.
   *
   * @param promoted how many shards have got a leader in this pass already
   */
  #replan(pass: Pass, vacant: ReadonlyMap<string, Assignment>, promoted: number): Replanning {
    const { cluster } = pass;
    const { layout: standing, events } = cluster.facts;
    const vacancyKey = vacancyKeyOf(pass, vacant, this.#memo?.awaitsWorkers === true);
    if (this.#memo !== null && promoted === 0 && !isDue(pass) && isCurrent(this.#memo, pass, vacancyKey))
      return { adopted: null, preview: null, memo: this.#memo };
    this.#reasons = null;
    const snapshot = afterSteps(pass);
    const beside = promoted > 0 ? null : besideStanding(pass, snapshot);
    const because = causesOf(pass);
    // Only free capacity has changed, so the event is the same. Other leaders might undo moves that it has caused.
    const keepsLeaders = standing !== null && because.length + vacant.size === 0 && cluster.unplaced > 0;
    const inputKey = beside === null && !keepsLeaders ? inputKeyOf(pass) : null;
    const made =
      beside ?? this.#previewed(inputKey, pass.nowMs) ?? layout(snapshot, pass.reports, { keepsLeaders });
    if (beside === null) this.#reasons = made.reasons;
    const filled = promoted + this.#fill(pass, made, vacant);
    if (filled > 0 && standing !== null && !because.some(({ event }) => EVENTS[event].replaces))
      because.push({ event: 'leader_needed' });
    const next = replan(pass, made, beside === null ? because : []);
    const use = STATES[stateOf(pass, next, filled)];
    const adopted = use === 'adopt' ? next : null;
    const isOpen = ({ shard }: { shard: string }): boolean =>
      !cluster.unserved.has(shard) || vacant.has(shard);
    const { waiting, unplaceable, unspread, conflicts } = made;
    const awaitsWorkers =
      waiting.length > 0 &&
      waiting.filter((row) => awaitsColdStart(pass, row)).length === cluster.unplaced + vacant.size;
    const memo = {
      awaitsWorkers,
      findings: {
        waiting: waiting.filter(isOpen),
        unplaceable: unplaceable.filter(isOpen),
        unspread,
        conflicts,
      },
      layoutId: (adopted?.decided.header ?? standing)?.id,
      vacancyKey: filled > 0 ? [] : vacancyKeyOf(pass, vacant, awaitsWorkers),
      expiresAtMs: made.expiresAtMs ?? Infinity,
      settling: adopted === null ? events[0]?.serial : undefined,
      previewed: use === 'preview' && inputKey !== null ? { made, inputKey } : null,
    };
    return { adopted, preview: use === 'preview' ? next : null, memo };
  }

  #previewed(inputKey: string | null, nowMs: number): ComputedLayout | undefined {
    const { previewed = null, expiresAtMs = 0 } = this.#memo ?? {};
    return previewed?.inputKey === inputKey && nowMs < expiresAtMs ? previewed.made : undefined;
  }

  /**
   * Gives leaders to new and vacant shards, as the layout says. Returns the number of steps that this has
   * added to the pass.
   */
  #fill(pass: Pass, made: ComputedLayout, vacant: ReadonlyMap<string, Assignment>): number {
    const before = pass.steps.length;
    for (const aim of made.aims) {
      const { shard, promote: to } = aim;
      const row = to === null ? undefined : vacant.get(shard);
      if (aim.place !== null) {
        place(pass, aim, aim.place, PLACED);
      } else if (row !== undefined && to !== null && !pass.written.has(shard) && mayLead(pass, row, to)) {
        const move = { shard, role: 'leader', from: row.leader, to, reason: 'failover' } as const;
        promote(pass, row, { to, keeps: aim.replicas }, this.#explainer(pass).why(move));
      }
    }
    return pass.steps.length - before;
  }

  #explainer({ cluster, nowMs, reports }: Pass): Reasons {
    return (this.#reasons ??= reasons(cluster.snapshotAt(nowMs), reports.late));
  }
}

function stateOf(pass: Pass, next: Replanned, filled: number): keyof typeof STATES {
  const { assignments, facts, queue } = pass.cluster;
  if (isDue(pass)) return 'due';
  if (filled > 0) return 'leaderGiven';
  if (assignments.size === 0 || facts.events.length === 0) return 'quiet';
  return next.queue.isEmpty && queue.isEmpty ? 'nothingMoves' : 'settling';
}

function isDue(pass: Pass): boolean {
  const { layout: standing, events } = pass.cluster.facts;
  const dueMs =
    standing === null
      ? 0
      : Math.min(settlingOf(pass.cluster, events, pass.nowMs).dueAtMs, standing.expiresAtMs ?? Infinity);
  return pass.cluster.assignments.size > 0 && (pass.nowMs >= dueMs || overlooksLate(pass));
}

/** Whether another layout would tell nothing new. */
function isCurrent(memo: Memo, { cluster, nowMs }: Pass, vacancyKey: readonly unknown[]): boolean {
  const { layout: standing, events } = cluster.facts;
  if (nowMs >= memo.expiresAtMs || memo.layoutId !== standing?.id) return false;
  // With no move left, a new event may lead to the state `nothingMoves`.
  if (cluster.queue.isEmpty && memo.settling !== events[0]?.serial) return false;
  return memo.vacancyKey.length === vacancyKey.length && memo.vacancyKey.every((x, i) => x === vacancyKey[i]);
}

/** Stands for all that a layout reads but the time; `null` if it would also read this pass's steps or reports. */
function inputKeyOf({ cluster, written, reports }: Pass): string | null {
  const { unheard, unconfirmed, late } = reports;
  if (written.size + unheard.size + unconfirmed.size + (late?.size ?? 0) > 0) return null;
  // The direction of a deploy depends on how long a worker has been stopping.
  if ([...cluster.brokers.values()].some(({ shutdown }) => shutdown === 'stopping')) return null;
  return JSON.stringify([cluster.version, cluster.writes, cluster.facts]);
}

function afterSteps({ cluster, nowMs, written }: Pass): PlacementSnapshot {
  const snapshot = cluster.snapshotAt(nowMs);
  if (written.size === 0) return snapshot;
  return { ...snapshot, assignments: snapshot.assignments.map((row) => written.get(row.shard) ?? row) };
}

function awaitsColdStart({ cluster }: Pass, { shard, reason }: WaitingRow): boolean {
  return (
    reason === 'settling' && cluster.hasOwnPace(shard) && cluster.resourceOf(shard).replicationFactor === 1
  );
}

/** Values that change whenever a shard without a leader may have got a chance of one. Empty if all have one. */
function vacancyKeyOf(
  pass: Pass,
  vacant: ReadonlyMap<string, Assignment>,
  awaitsWorkers: boolean,
): unknown[] {
  const { cluster, reports, policy } = pass;
  if (vacant.size === 0 && cluster.unplaced === 0) return [];
  if (awaitsWorkers) return [vacant.size, cluster.unplaced, policy.settleMs, policy.ephemeralSettleMs];
  let generations = 0;
  for (const { generation } of vacant.values()) generations = (generations + generation) % 2 ** 32;
  const unheard = [...reports.unheard].sort(compareStrings);
  const { unplaced, version, queue } = cluster;
  const free = unplaced === 0 ? [] : [...cluster.brokers.keys()].map((id) => pass.freeCapacity(id));
  return [vacant.size, generations, unplaced, version, queue.isEmpty, policy.settleMs, ...free, ...unheard];
}

/** The proven minimum of the leadership moves that are left. With level leaders and no move left it needs no proof. */
function minimumLeft({ cluster }: Pass, header: LayoutHeader | null, queue: MoveQueue): number | null {
  if (header === null) return 0;
  if (header.discarded) return null;
  // A layout of this pass has judged the same rows itself.
  if (queue !== cluster.queue) return header.minimumLeaderMoves;
  const left = queue.left.leaderMoves;
  if (header.minimumLeaderMoves !== null) return left;
  return left === 0 && hasLevelLeaders(namedObjective(header.objective.after)) && !capCutsShare(cluster)
    ? 0
    : null;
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
