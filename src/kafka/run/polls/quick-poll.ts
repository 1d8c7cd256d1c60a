import type { LogDirs } from '../../input/log-dirs.ts';
import { ascending, isSameOrder, nameOf, topicOf, without } from '../../model.ts';
import { topicsOf, type Move } from '../../steps.ts';
import { partitionIn, type Cluster } from './cluster.ts';
import type { Context } from '../context.ts';
import { CallFailure } from '../call-failure.ts';

/**
 * What the quick polls read, in turn. Every second quick poll lists the reassignments, and so can see the batch end.
 */
const TURNS = ['moving', 'brokers', 'moving', 'topics', 'moving', 'sizes'] as const;
/** How many readings of the sizes it takes to measure how fast producers write. */
const READINGS_FOR_SPEED = 2;
/** The sizes are read at most this often. Over a shorter time, the speed of producers would be that of a burst. */
const SIZES_EVERY_MS = 10_000;

/** A step that only waits, with the state of the cluster that it expects meanwhile. */
export interface Waiting {
  readonly cluster: Cluster;
  readonly moving: readonly Move[];
  /** The moves that cannot start yet. */
  readonly blocked: readonly Move[];
  /** Whether those moves wait for another reassignment. */
  readonly isBehindOthers: boolean;
  /** Whether they wait for space on a disk, which only a full poll checks. */
  readonly lacksSpace: boolean;
}

/**
 * The result of a quick poll. With news, the step needs a full poll, which can reuse `moving`. Without news, the
 * step goes on waiting.
 */
export type Finding =
  | { readonly isNews: true; readonly moving?: Cluster['moving'] }
  | { readonly isNews: false; readonly inFlight?: readonly Move[]; readonly logDirs?: LogDirs | null };

/**
 * Cheap polls that find out whether a waiting step has to act. Each quick poll makes one call, or two just after
 * a partition has reached its target.
 */
export class QuickPolls {
  readonly #context: Context;
  #count = 0;
  /** The moves that have reached their targets, according to the last list of reassignments. */
  #arrived: readonly Move[] = [];
  /** How many of the next quick polls also read the sizes, whatever their turn. */
  #readingsDue = 0;
  #sizesAtMs = -Infinity;

  constructor(context: Context) {
    this.#context = context;
  }

  async next(waiting: Waiting): Promise<Finding> {
    const turn = this.#nextTurn();
    const finding = await this.#take(turn, waiting);
    if (finding.isNews) this.#readingsDue = 0;
    if (finding.isNews || this.#readingsDue === 0) return finding;
    this.#readingsDue--;
    const sizes = turn === 'sizes' ? finding : await this.#sizes(waiting);
    // Without sizes, finished partitions may be busy unnoticed. Reporting news makes the step take them off
    // the throttle lists.
    if (!sizes.isNews && sizes.logDirs !== null) return { ...sizes, ...finding };
    this.#readingsDue = 0;
    return { isNews: true };
  }

  #nextTurn(): (typeof TURNS)[number] {
    const { clock } = this.#context;
    const turn = TURNS[this.#count++ % TURNS.length]!;
    if (turn !== 'sizes') return turn;
    if (clock.now() - this.#sizesAtMs < SIZES_EVERY_MS) return 'moving';
    this.#sizesAtMs = clock.now();
    return turn;
  }

  #take(turn: (typeof TURNS)[number], waiting: Waiting): Promise<Finding> | Finding {
    // Another reassignment may give a broker back at any time, which only a full poll shows.
    const { arePresent, areExpected } = this.#context.neighbours;
    if ((arePresent || (areExpected && waiting.blocked.length > 0)) && turn !== 'sizes')
      return { isNews: true };
    if (turn === 'brokers') return this.#brokers(waiting);
    if (turn === 'topics') return this.#topics(waiting);
    if (turn === 'moving') return this.#moving(waiting);
    if (waiting.lacksSpace) return { isNews: true };
    if (waiting.moving.length > 0) return this.#sizes(waiting);
    return waiting.isBehindOthers && waiting.cluster.moving.size > 0
      ? this.#sizesOfOthers(waiting)
      : this.#moving(waiting);
  }

  /**
   * Lists the reassignments. It reports news when the step's last move has ended, or when other reassignments
   * have changed.
   */
  async #moving({ cluster, moving: own }: Waiting): Promise<Finding> {
    const moving = await this.#context.admin.reassignments();
    const targets = new Map(own.map((move) => [nameOf(move), move.to]));
    const others = (all: Cluster['moving']): string =>
      JSON.stringify([...all].filter(([name, { target }]) => !isSameOrder(target, targets.get(name) ?? [])));
    const inFlight = own.filter((move) => moving.has(nameOf(move)));
    const known = new Set(this.#arrived);
    this.#arrived = own.filter((move) => !moving.has(nameOf(move)));
    const hasArrival = this.#arrived.some((move) => !known.has(move));
    if (hasArrival) this.#readingsDue = READINGS_FOR_SPEED;
    // With fast calls, taking a partition off the throttle lists costs less than measuring whether that is needed.
    const mustAct = (own.length > 0 && inFlight.length === 0) || (hasArrival && this.#context.admin.isFast);
    return mustAct || others(moving) !== others(cluster.moving)
      ? { isNews: true, moving }
      : { isNews: false, inFlight };
  }

  async #brokers({ cluster, moving, blocked }: Waiting): Promise<Finding> {
    const { admin, fullPolls, throttles } = this.#context;
    const now = { ...cluster, ...(await admin.brokers(fullPolls.needed)) };
    const moves = [...moving, ...blocked].filter((move) => partitionIn(cluster, move) !== undefined);
    const textOf = (each: Cluster): string =>
      JSON.stringify([
        ascending(each.brokers?.keys() ?? []),
        each.cordoned,
        throttles.compare(moves, each).limits,
      ]);
    return { isNews: textOf(now) !== textOf(cluster) || throttles.differs('brokers', moving, now) };
  }

  async #topics({ cluster, moving, blocked }: Waiting): Promise<Finding> {
    const { admin, throttles } = this.#context;
    const moves = [...moving, ...blocked];
    const names = new Set([
      ...topicsOf(moves),
      ...throttles.topics.filter((name) => cluster.topics.has(name)),
    ]);
    const now = { ...cluster, topics: await admin.topics([...names]) };
    const isCalledOff = (move: Move): boolean =>
      without(move.to, partitionIn(now, move)!.replicas).length > 0;
    const hasChanged = moves.some((move) => healthOf(move, now) !== healthOf(move, cluster));
    return { isNews: hasChanged || moving.some(isCalledOff) || throttles.differs('topics', moving, now) };
  }

  /** Reads the sizes of the partitions in flight, which show whether the reassignment that the step waits for gets further. */
  async #sizesOfOthers({ cluster }: Waiting): Promise<Finding> {
    const topics = [...new Set([...cluster.moving.keys()].map(topicOf))];
    const logDirs = await this.#context.admin.logDirs({ topics });
    return { isNews: false, logDirs: logDirs instanceof CallFailure ? null : logDirs };
  }

  /**
   * Reads the sizes. It reports news if the producers of finished partitions use a notable part of the
   * throttle.
   */
  async #sizes({ cluster, moving }: Waiting): Promise<Finding> {
    const { admin, traffic, throttles, clock, noteOnce } = this.#context;
    const logDirs = await admin.logDirs({
      topics: [...new Set([...topicsOf(moving), ...traffic.foreignTopics])],
    });
    if (logDirs instanceof CallFailure) noteOnce(`${logDirs.message}. The progress lacks the bytes`);
    if (logDirs === null || logDirs instanceof CallFailure) return { isNews: false, logDirs: null };
    traffic.measure(moving, logDirs, clock.now());
    const arrived = this.#arrived.filter((move) => moving.includes(move));
    const isNews = traffic.isNotable(arrived, throttles.compare(moving, cluster).limits, cluster);
    return isNews ? { isNews } : { isNews, logDirs };
  }
}

/**
 * Returns a fingerprint of everything that could block a move. The start or the end of the move does not
 * change it.
 */
function healthOf(move: Move, cluster: Cluster): string {
  const { replicas = [], state } = partitionIn(cluster, move) ?? {};
  const { id, minInSync } = cluster.topics.get(move.topic) ?? {};
  const lagging = move.from.filter(
    (broker) => replicas.includes(broker) && state?.isr.includes(broker) === false,
  );
  return JSON.stringify([replicas.length > 0, id, minInSync, state?.leader === null, lagging]);
}
