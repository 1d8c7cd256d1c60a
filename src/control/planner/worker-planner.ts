import type { Worker } from 'node:worker_threads';
import type { Clock } from '../../platform/clock.ts';
import type { Plan } from '../../../placement/model/index.ts';
import { EvenkeelError } from '../../errors.ts';
import type { StateView } from '../../state/index.ts';
import type { ChangeFeed } from '../../watch/index.ts';
import { unawaited } from '../../platform/unawaited.ts';
import type { ControlLog } from '../options.ts';
import { ResettableTimer } from '../../platform/resettable-timer.ts';
import { nextTurn } from '../../platform/slices.ts';
import type { CallName, InputOf } from './calls.ts';
import { InlinePlanner, type AnswerOf, type OpenPlan, type PlannerHost } from './host.ts';
import { factsOf } from './input.ts';
import { PlannerLink } from './link.ts';
import type { DecidedPlan, PlanLists, ShownPlan, Slice } from './messages.ts';
import { unpackSteps, type PackedSteps } from './packed.ts';
import { spawnPlanner } from './thread.ts';
import { StateFeeder } from './state-feeder.ts';

/** After this many threads in a row have died without an answer, no more are started. */
const MAX_LOST_THREADS = 3;
/** A thread on demand frees its rows after this long without a job, ms. An open console reads the plan at least once a minute. */
const IDLE_MS = 120_000;

export interface WorkerPlannerOptions {
  readonly clock: Clock;
  readonly log: ControlLog;
  /** Starts the thread. Default: `spawnPlanner`. */
  readonly spawn?: () => Worker;
  /**
   * The host that takes over once too many threads have died. The caller starts and stops that host. Default:
   * planning on the main thread.
   */
  readonly fallback?: PlannerHost;
  /** If true, the thread starts with its first job, gets changes only before a job, and frees its rows while it is idle. */
  readonly isOnDemand?: boolean;
}

interface Job {
  readonly run: (link: PlannerLink) => Promise<void>;
  readonly reject: (error: Error) => void;
}

/**
 * Makes plans in a worker thread, so that no pass blocks the thread that runs Raft. The worker keeps a copy
 * of the state, and gets the changes in small parts. A finished plan stays in the worker, and is read in
 * slices. Between two messages, the main thread does other work.
 */
export class WorkerPlanner implements PlannerHost {
  readonly #state: StateView;
  readonly #clock: Clock;
  readonly #log: ControlLog;
  readonly #feeder: StateFeeder;
  readonly #spawnThread: () => Worker;
  readonly #fallback: PlannerHost | undefined;
  readonly #isOnDemand: boolean;
  readonly #idleTimer: ResettableTimer;
  #isLeading = false;
  /** The link to the thread of this leader term. */
  #link: PlannerLink | null = null;
  #hasRows = false;
  #lostThreads = 0;
  /** The host that has taken over because too many threads have died, or `null`. */
  #successor: PlannerHost | null = null;
  #pumping = false;
  /** The jobs that wait. They run one at a time. */
  readonly #jobs: Job[] = [];
  #isBusy = false;
  #ended: Promise<void> = Promise.resolve();

  constructor(
    state: StateView,
    feed: ChangeFeed,
    { clock, log, spawn = spawnPlanner, fallback, isOnDemand = false }: WorkerPlannerOptions,
  ) {
    this.#state = state;
    this.#spawnThread = spawn;
    this.#fallback = fallback;
    this.#isOnDemand = isOnDemand;
    this.#idleTimer = new ResettableTimer(clock);
    this.#clock = clock;
    this.#log = log;
    this.#feeder = new StateFeeder(state, feed, () => this.#pump());
  }

  start(): void {
    this.#isLeading = true;
    if (this.#successor === null && !this.#isOnDemand) this.#prepareThread();
  }

  async call<Name extends CallName>(name: Name, input: () => InputOf<Name>): Promise<AnswerOf<Name>> {
    return this.#successor?.call(name, input) ?? (this.#callThread(name, input) as Promise<AnswerOf<Name>>);
  }

  /** Ends the thread with its copy of the state. The next leader term starts a new one. */
  stop(): void {
    const error = new EvenkeelError('no_leader', 'this node lost its leadership while it made a plan; retry');
    const link = this.#link;
    this.#isLeading = false;
    this.#dropThread(error);
    if (link !== null) this.#ended = link.end(error);
  }

  async close(): Promise<void> {
    this.stop();
    await this.#ended;
  }

  #callThread(name: CallName, input: () => InputOf<CallName>): Promise<unknown> {
    const ask = <Answer>(link: PlannerLink): Promise<Answer> =>
      link.ask({ call: name, params: { input: input(), facts: factsOf(this.#state) } });
    // The findings need no rows, so they skip the queue.
    if (name === 'findings')
      return this.#link?.ask({ call: name, params: { input: input() } }) ?? Promise.resolve([]);
    // A pass and a layout go ahead of the waiting questions, because each question may visit every shard.
    if (name === 'plan') return this.#queue(async (link) => this.#open(link, await ask(link)), 'first');
    if (name === 'layOut') return this.#layOut(ask);
    if (name === 'fullPlan' || name === 'standingPlan')
      return this.#queue(async (link) => this.#readAll(link, await ask(link)));
    return this.#queue(ask);
  }

  /** The job lasts until the plan is closed, because a further layout would keep the thread from sending this one. */
  #layOut(ask: (link: PlannerLink) => Promise<DecidedPlan>): Promise<OpenPlan> {
    const { promise: opened, resolve, reject } = Promise.withResolvers<OpenPlan>();
    const work = async (link: PlannerLink): Promise<void> => {
      const open = this.#open(link, await ask(link));
      await new Promise<void>((close) => resolve({ ...open, close }));
    };
    this.#queue(work, 'first').catch(reject);
    return opened;
  }

  /** Starts the thread and the feed of its rows, unless they run. */
  #prepareThread(): void {
    this.#idleTimer.clear();
    const link = (this.#link ??= new PlannerLink(this.#spawnThread(), {
      onAnswer: () => (this.#lostThreads = 0),
      onLost: (error) => this.#lose(error),
    }));
    if (!this.#hasRows) this.#feeder.start(() => link.reset());
    this.#hasRows = true;
  }

  #stopFeed(): void {
    this.#idleTimer.clear();
    this.#feeder.stop();
    this.#hasRows = false;
  }

  #dropThread(error: Error): void {
    this.#link = null;
    this.#stopFeed();
    for (const { reject } of this.#jobs.splice(0)) reject(error);
  }

  /** Runs `work` once the thread's copy of the state is current and the jobs ahead of it are done. */
  #queue<T>(work: (link: PlannerLink) => Promise<T>, turn: 'first' | 'last' = 'last'): Promise<T> {
    return new Promise((resolve, reject) => {
      if (!this.#isLeading) {
        reject(
          new EvenkeelError('no_leader', 'this node does not lead the quorum and makes no plans; retry'),
        );
        return;
      }
      const run = (link: PlannerLink): Promise<void> => Promise.try(work, link).then(resolve, reject);
      if (turn === 'first') this.#jobs.unshift({ run, reject });
      else this.#jobs.push({ run, reject });
      this.#prepareThread();
      this.#pump();
    });
  }

  /**
   * Sends one part of the state to the thread, and then lets other work run. Once the thread's copy is
   * current, it runs the next job.
   */
  #pump(): void {
    const isWanted = !this.#isOnDemand || (this.#jobs.length > 0 && !this.#isBusy);
    if (this.#pumping || this.#link === null || !isWanted) return;
    this.#pumping = true;
    this.#clock.defer(() => {
      this.#pumping = false;
      const link = this.#link;
      if (link === null) return;
      const part = this.#feeder.next();
      if (part !== null) {
        link.feed(part);
        this.#pump();
      } else {
        unawaited(this.#runNext(link));
      }
    });
  }

  async #runNext(link: PlannerLink): Promise<void> {
    const job = this.#isBusy ? undefined : this.#jobs.shift();
    if (job === undefined) return;
    this.#isBusy = true;
    await job.run(link);
    this.#isBusy = false;
    if (this.#isOnDemand && this.#jobs.length === 0 && link === this.#link) {
      this.#idleTimer.set(() => {
        this.#stopFeed();
        link.reset();
      }, IDLE_MS);
    }
    this.#pump();
  }

  #open(link: PlannerLink, { plan: id, summary }: DecidedPlan): OpenPlan {
    return { summary, slices: this.#read(link, id, 'steps'), aims: this.#read(link, id, 'aims') };
  }

  async #readAll(link: PlannerLink, { plan: id, rest }: ShownPlan): Promise<Plan> {
    const all = async <K extends keyof PlanLists>(list: K): Promise<PlanLists[K][number][]> => {
      const found: PlanLists[K][number][] = [];
      for await (const rows of this.#read(link, id, list)) found.push(...rows);
      return found;
    };
    const { levels, ...figures } = rest;
    return {
      moves: await all('moves'),
      steps: await all('steps'),
      waiting: await all('waiting'),
      unplaceable: await all('unplaceable'),
      unspread: await all('unspread'),
      conflicts: await all('conflicts'),
      ...figures,
      levels: { leaders: Object.fromEntries(await all('leaders')), ...levels },
    };
  }

  /** Yields a list of a plan in slices. It fetches the next slice while the caller uses one. */
  async *#read<K extends keyof PlanLists>(
    link: PlannerLink,
    plan: number,
    list: K,
  ): AsyncGenerator<PlanLists[K], void> {
    const fetch = async (): Promise<Slice> => {
      // Let the main thread do other work between two messages.
      await nextTurn(this.#clock);
      return link.ask({ call: 'rows', params: { plan, list } });
    };
    let next = fetch();
    for (;;) {
      const { rows, left } = await next;
      if (left > 0) {
        next = fetch();
        // Prevent an unhandled rejection. If the caller reads on, the `await` above reports the error.
        next.catch(() => {});
      }
      yield (list === 'steps' ? unpackSteps(rows as PackedSteps) : rows) as PlanLists[K];
      if (left === 0) return;
    }
  }

  /**
   * Handles the death of the planner's thread. It starts a new thread, or after too many deaths hands the
   * work to the fallback.
   */
  #lose(error: Error): void {
    this.#dropThread(error);
    this.#lostThreads++;
    const fields = { error: error.message, threadsLost: this.#lostThreads };
    if (this.#lostThreads < MAX_LOST_THREADS) {
      this.#log.warn(fields, "the planner's thread died; starting a new one");
      this.start();
      return;
    }
    const effect =
      this.#fallback === undefined
        ? 'plans now run on the main thread, which delays Raft'
        : 'reads of the plan now share the thread of the passes, which delays them';
    this.#log.error(
      fields,
      `the planner's threads keep dying: ${effect} in a large cluster; restart the node`,
    );
    this.#successor = this.#fallback ?? new InlinePlanner(this.#state);
  }
}
