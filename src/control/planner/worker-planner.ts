import type { Worker } from 'node:worker_threads';
import type { Clock } from '../../platform/clock.ts';
import type { InterimResult, InterimScope } from '../../../placement/walk/index.ts';
import type { Plan, WaitingRow } from '../../../placement/model/index.ts';
import type { Memo } from '../../../placement/plan/index.ts';
import { EvenkeelError } from '../../errors.ts';
import type { StateView } from '../../state/index.ts';
import type { ChangeFeed } from '../../watch/index.ts';
import { unawaited } from '../../platform/unawaited.ts';
import type { ControlLog } from '../options.ts';
import { nextTurn } from '../../platform/slices.ts';
import { factsOf, InlinePlanner, type OpenPlan, type PlannerHost } from './host.ts';
import type { PlanSummary } from './plan-summary.ts';
import { makeQuestion, needsLayout, type PlannerAnswers, type PlannerSubjects } from './questions.ts';
import { PlannerLink } from './link.ts';
import type { PlanInput, PlanLists, PlannerCalls, PlannerFacts } from './messages.ts';
import { unpackSteps, type PackedSteps } from './packed.ts';
import { spawnPlanner } from './thread.ts';
import { StateFeeder } from './state-feeder.ts';

/** After this many threads in a row have died without an answer, no more are started. */
const MAX_LOST_THREADS = 3;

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
}

interface Job {
  readonly run: (link: PlannerLink) => Promise<void>;
  readonly reject: (error: Error) => void;
}

/**
 * The jobs of a lane run one at a time. The thread serves the other lanes in the middle of a layout, so an interim pass and
 * an operator's question wait for neither a layout nor a queue of each other.
 */
type LaneName = 'layouts' | 'interim' | 'questions';

interface Lane {
  readonly jobs: Job[];
  isBusy: boolean;
}

function newLane(): Lane {
  return { jobs: [], isBusy: false };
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
  /** The link to the thread of this leader term. */
  #link: PlannerLink | null = null;
  #lostThreads = 0;
  /** The host that has taken over because too many threads have died, or `null`. */
  #successor: PlannerHost | null = null;
  #pumping = false;
  readonly #lanes: Record<LaneName, Lane> = { layouts: newLane(), interim: newLane(), questions: newLane() };
  #ended: Promise<void> = Promise.resolve();

  constructor(
    state: StateView,
    feed: ChangeFeed,
    { clock, log, spawn = spawnPlanner, fallback }: WorkerPlannerOptions,
  ) {
    this.#state = state;
    this.#spawnThread = spawn;
    this.#fallback = fallback;
    this.#clock = clock;
    this.#log = log;
    this.#feeder = new StateFeeder(state, feed, () => this.#pump());
  }

  start(): void {
    if (this.#successor !== null) return;
    const link: PlannerLink = new PlannerLink(this.#spawnThread(), {
      onAnswer: () => (this.#lostThreads = 0),
      onLost: (error) => this.#lose(error),
    });
    this.#link = link;
    this.#feeder.start(() => link.reset());
  }

  async plan(input: () => PlanInput): Promise<OpenPlan> {
    if (this.#successor !== null) return this.#successor.plan(input);
    const work = async (link: PlannerLink, facts: PlannerFacts): Promise<OpenPlan> => {
      const { plan: id, summary } = await link.ask('plan', facts);
      return { summary, slices: this.#read(link, id, 'steps'), aims: this.#read(link, id, 'aims') };
    };
    // A pass goes ahead of the waiting questions, because a failover may need the pass, and each question may
    // visit every shard.
    return this.#queue('layouts', input, work, 'first');
  }

  async interim(scope: InterimScope, input: () => PlanInput): Promise<InterimResult | null> {
    if (this.#link === null) return null;
    return this.#queue('interim', input, (link, facts) => link.ask('interim', { ...facts, scope }));
  }

  async fullPlan(input: () => PlanInput, memo: Memo | null = null): Promise<Plan> {
    if (this.#successor !== null) return this.#successor.fullPlan(input);
    return this.#queue('layouts', input, async (link, facts) =>
      this.#readAll(link, await link.ask('fullPlan', { ...facts, memo })),
    );
  }

  /** Returns what the thread remembers of its last layout, for the `fullPlan` of another thread. */
  async memo(input: () => PlanInput): Promise<Memo | null> {
    return this.#successor === null ? this.#queue('questions', input, (link) => link.ask('memo', {})) : null;
  }

  async standingPlan(input: () => PlanInput): Promise<Plan> {
    if (this.#successor !== null) return this.#successor.standingPlan(input);
    return this.#queue('questions', input, async (link, facts) =>
      this.#readAll(link, await link.ask('standingPlan', facts)),
    );
  }

  async standingSummary(input: () => PlanInput): Promise<PlanSummary> {
    if (this.#successor !== null) return this.#successor.standingSummary(input);
    return this.#queue('questions', input, (link, facts) => link.ask('standingSummary', facts));
  }

  async ask<K extends keyof PlannerSubjects>(
    kind: K,
    subject: PlannerSubjects[K],
    input: () => PlanInput,
  ): Promise<PlannerAnswers[K]> {
    if (this.#successor !== null) return this.#successor.ask(kind, subject, input);
    const question = makeQuestion(kind, subject);
    return this.#queue(
      needsLayout(kind) ? 'layouts' : 'questions',
      input,
      (link, facts) => link.ask('question', { ...facts, question }) as Promise<PlannerAnswers[K]>,
    );
  }

  async findingsOf(shard: string, input: () => PlanInput): Promise<readonly WaitingRow[]> {
    if (this.#successor !== null) return this.#successor.findingsOf?.(shard, input) ?? [];
    return this.#queue('questions', input, (link) => link.ask('findings', { shard }));
  }

  /** Ends the thread with its copy of the state. The next leader term starts a new one. */
  stop(): void {
    const error = new EvenkeelError('no_leader', 'this node lost its leadership while it made a plan; retry');
    const link = this.#link;
    this.#link = null;
    this.#feeder.stop();
    this.#rejectJobs(error);
    if (link !== null) this.#ended = link.end(error);
  }

  async close(): Promise<void> {
    this.stop();
    await this.#ended;
  }

  /** Runs `work` once the thread's copy of the state is current and the jobs ahead of it are done. */
  #queue<T>(
    lane: LaneName,
    input: () => PlanInput,
    work: (link: PlannerLink, facts: PlannerFacts) => Promise<T>,
    turn: 'first' | 'last' = 'last',
  ): Promise<T> {
    return new Promise((resolve, reject) => {
      if (this.#link === null) {
        reject(
          new EvenkeelError('no_leader', 'this node does not lead the quorum and makes no plans; retry'),
        );
        return;
      }
      const run = async (link: PlannerLink): Promise<void> => {
        try {
          resolve(await work(link, { input: input(), facts: factsOf(this.#state) }));
        } catch (error) {
          reject(error);
        }
      };
      const { jobs } = this.#lanes[lane];
      if (turn === 'first') jobs.unshift({ run, reject });
      else jobs.push({ run, reject });
      this.#pump();
    });
  }

  /**
   * Sends one part of the state to the thread, and then lets other work run. Once the thread's copy is
   * current, it runs the next job.
   */
  #pump(): void {
    if (this.#pumping || this.#link === null) return;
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
        for (const lane of Object.values(this.#lanes)) unawaited(this.#runNext(lane, link));
      }
    });
  }

  async #runNext(lane: Lane, link: PlannerLink): Promise<void> {
    const job = lane.isBusy ? undefined : lane.jobs.shift();
    if (job === undefined) return;
    lane.isBusy = true;
    await job.run(link);
    lane.isBusy = false;
    this.#pump();
  }

  async #readAll(link: PlannerLink, { plan: id, rest }: PlannerCalls['fullPlan']['answer']): Promise<Plan> {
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
    const fetch = async (): Promise<PlannerCalls['rows']['answer']> => {
      // Let the main thread do other work between two messages.
      await nextTurn(this.#clock);
      return link.ask('rows', { plan, list });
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
    this.#link = null;
    this.#rejectJobs(error);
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
    this.#feeder.stop();
    this.#successor = this.#fallback ?? new InlinePlanner(this.#state);
  }

  #rejectJobs(error: Error): void {
    for (const { reject } of Object.values(this.#lanes).flatMap(({ jobs }) => jobs.splice(0))) reject(error);
  }
}
