import { EvenkeelError } from '../../errors.ts';
import type { Clock } from '../../platform/clock.ts';
import { counted } from '../../platform/text/counted.ts';
import { nameOf, type Note } from '../model.ts';
import { reversed, topicsOf, type Move, type Step, type Steps } from '../steps.ts';
import { listed, noteOn } from '../words.ts';
import { Admin, ToolFailure, unlessToolFailure } from './admin.ts';
import { Claims } from './claims.ts';
import { partitionIn, type Cluster } from './cluster.ts';
import type { Context, RunEvent, RunOptions } from './context.ts';
import { ByteMeter } from './progress.ts';
import { causesOf, flightOf, hasTopic, standingOf, whyNotCancel, type Standing } from './standing.ts';
import { StepRun } from './step.ts';
import { Throttles } from './throttles.ts';
import type { Tools } from './tools.ts';
import { verdictOn, type RunResult } from './verdict.ts';
import type { Workspace } from './workspace.ts';

export const DEFAULT_STALL_TIMEOUT_MS = 60 * 60_000;
/** Each look starts several Java processes, so the pauses of a long batch grow. */
const PAUSE_MS = { first: 1_000, longest: 30_000 };
/** Tries in a row. A tool waits a minute for a cluster that does not answer. */
const MOST_TRIES = 10;
const MOST_ELECTIONS = 3;

const WITHOUT_CONFIGS =
  "kafka-configs is not among the tools, so the run cannot see which brokers are down, and Kafka's tool will remove the replication throttles of others together with this one";
const THROTTLE_LEFT =
  'the run could not remove all of its throttle. Once every broker is up and nothing is in flight, run it again with --cancel to remove it from';
const STILL_IN_FLIGHT =
  'Kafka goes on with the batch in flight, and keeps its throttle. Run the same command again to rejoin it, or add --cancel to stop it';

/** Everything outside the process that a run uses. */
export interface RunEnvironment {
  readonly tools: Tools;
  readonly workspace: Workspace;
  readonly clock: Clock;
  /** Aborting it ends the run, which rejects with its reason. Kafka goes on with the batch in flight. */
  readonly signal: AbortSignal;
  readonly tell: (event: RunEvent) => void;
}

/**
 * Runs a plan through Kafka's tools. The cluster is the only record of progress, so a run can start at any point.
 * If it stops while none of its moves is in flight, it removes its throttle first.
 */
export class Run {
  readonly #environment: RunEnvironment;
  readonly #claims: Claims;
  readonly #context: Context;
  /** By `nameOf` a partition. */
  readonly #moves: ReadonlyMap<string, Move>;
  #isRightCluster = false;

  constructor(plan: Steps, options: RunOptions, environment: RunEnvironment) {
    const { tools, workspace, signal, clock, tell } = environment;
    const admin = new Admin(tools, workspace, signal);
    const told = new Set<string>();
    this.#environment = environment;
    this.#claims = new Claims(workspace);
    this.#moves = new Map(plan.steps.flatMap(({ moves }) => moves.map((move) => [nameOf(move), move])));
    this.#context = {
      plan,
      options,
      clock,
      admin,
      throttles: new Throttles(admin, this.#claims),
      meter: new ByteMeter(),
      outcomes: new Map(),
      tell,
      noteOnce(text) {
        if (!told.has(text)) tell({ type: 'note', text });
        told.add(text);
      },
      hasBegun: false,
      isInFlight: false,
    };
  }

  /**
   * Runs the steps that are not done, beginning with one that is in flight.
   * @throws EvenkeelError with the cause, if it stops before the end or the end is not that of the plan
   */
  finish(): Promise<RunResult> {
    return this.#tidily(async () => {
      const { plan, options, outcomes } = this.#context;
      const steps = this.#chosenSteps();
      const first = await this.#firstLook();
      await this.#survey(steps, first);
      const rejoined = steps.filter(({ moves }) => moves.some((move) => flightOf(move, first) !== null));
      let isOutdated = false;
      for (const step of new Set([...rejoined, ...steps])) {
        if (step.moves.every((move) => this.#isFinished(move, first))) {
          for (const move of step.moves) outcomes.set(move, 'found');
          continue;
        }
        await this.#runStep(step);
        isOutdated = true;
      }
      const last = isOutdated ? await this.#retried(() => this.#look()) : first;
      const notes = await this.#release(last);
      const goal = options.step === undefined ? plan : { ...plan, removed: [], demoted: [] };
      const result = verdictOn(goal, outcomes, last);
      return { ...result, notes: [...result.notes, ...notes] };
    });
  }

  /** Cancels the moves of this plan that are in flight, in either direction, and removes its throttle. */
  cancel(): Promise<{ readonly cancelled: readonly string[]; readonly notes: readonly Note[] }> {
    return this.#tidily(async () => {
      const { admin, throttles } = this.#context;
      const cancelled = new Set<string>();
      for (let tries = 1; ; tries++) {
        const cluster = await this.#firstLook();
        const moving = this.#inFlight(cluster).filter((move) => partitionIn(cluster, move) !== undefined);
        if (moving.length === 0) return { cancelled: [...cancelled], notes: await this.#release(cluster) };
        const safe = moving.filter((move) => whyNotCancel(move, cluster) === null);
        if (safe.length === 0 || tries > MOST_TRIES) {
          const causes = causesOf(
            moving,
            (move) => whyNotCancel(move, cluster) ?? 'Kafka keeps them in flight',
          );
          throw new EvenkeelError('conflict', `cannot cancel some partitions: ${causes.join('; ')}`);
        }
        await throttles.adopt(moving, cluster);
        await admin.cancel(safe);
        for (const move of safe) cancelled.add(nameOf(move));
      }
    });
  }

  #chosenSteps(): readonly Step[] {
    const { plan, options } = this.#context;
    if (options.step === undefined) return plan.steps;
    const name = options.step.replace(/(?<=^|-)0+(?=\d)/, '');
    const chosen = plan.steps.filter((step) => step.name === name);
    if (chosen.length > 0) return chosen;
    const names = listed(plan.steps.map((step) => step.name)) || 'none';
    throw new EvenkeelError('usage', `there is no step ${options.step}. The steps are: ${names}`);
  }

  async #look(topics?: readonly string[], admin = this.#context.admin): Promise<Cluster> {
    const cluster = await admin.look(topics);
    this.#context.isInFlight = this.#inFlight(cluster).length > 0;
    return cluster;
  }

  /** Returns the moves of the plan that are in flight, each in the direction that it takes. */
  #inFlight(cluster: Cluster): Move[] {
    return [...cluster.moving.keys()].flatMap((name) => {
      const move = this.#moves.get(name);
      const flight = move && flightOf(move, cluster);
      return flight === 'moving' ? [move!] : flight === 'opposite' ? [reversed(move!)] : [];
    });
  }

  /** A wrong address or password should fail at once, so this look is not repeated. */
  async #firstLook(): Promise<Cluster> {
    const { plan, noteOnce } = this.#context;
    const cluster = await this.#look();
    const names = [...plan.topics.keys()];
    if (cluster.topics.size > 0 && !names.some((name) => hasTopic(cluster, name, plan))) {
      throw new EvenkeelError(
        'wrong_cluster',
        `this cluster has none of the topics that the plan was made from (${listed(names)}), or only others with their names. Check the bootstrap server`,
      );
    }
    this.#isRightCluster = true;
    if (cluster.brokers === null) noteOnce(WITHOUT_CONFIGS);
    return cluster;
  }

  /** Reads the sizes of everything that the steps copy, and warns early of what will stop a later step. */
  async #survey(steps: readonly Step[], cluster: Cluster): Promise<void> {
    const { plan, admin, meter, options, noteOnce } = this.#context;
    const moves = steps.flatMap((step) => (step.kind === 'election' ? [] : step.moves));
    const having = (...wanted: Standing[]): Move[] =>
      moves.filter((move) => wanted.includes(standingOf(move, cluster, plan)));
    const changed = having('changed').map(nameOf);
    if (changed.length > 0 && options.keepGoing !== true)
      noteOnce(`the run will stop at partitions that have changed since the plan: ${listed(changed)}`);
    const open = having('pending', 'moving');
    if (open.length === 0 || steps.every(({ kind }) => kind === 'reorder' || kind === 'election')) return;
    const logDirs = await admin.logDirs(topicsOf(moves));
    const done = having('done');
    if (logDirs === null)
      noteOnce('kafka-log-dirs is missing or has failed, so the progress lacks the bytes');
    else meter.measure([...open, ...done], logDirs);
    for (const move of done) meter.arrived(move);
  }

  async #runStep(step: Step): Promise<void> {
    const context = this.#context;
    const { throttles, outcomes } = context;
    const look = (): Promise<Cluster> => {
      const moves = step.moves.filter((move) => outcomes.get(move) !== 'gone');
      return this.#look([...new Set([...topicsOf(moves), ...throttles.claimed('topics')])]);
    };
    const run = new StepRun(step, context);
    for (let looks = 0; ; looks++) {
      const ended = await this.#retried(async () => {
        const cluster = await look();
        if (!(await run.advance(cluster))) return null;
        if (!context.isInFlight) await throttles.release(cluster, { keepsRates: true });
        return cluster;
      });
      if (ended !== null) return this.#elect(step, ended, look);
      await this.#pause(looks);
    }
  }

  /** A new order of replicas moves no leader. An election that keeps failing does not delay the next batch. */
  async #elect(step: Step, ended: Cluster, look: () => Promise<Cluster>): Promise<void> {
    const { plan, admin, noteOnce } = this.#context;
    for (let tries = 0; tries < MOST_ELECTIONS; tries++) {
      const cluster = tries === 0 ? ended : await this.#retried(look);
      const due = step.moves.filter((move) => {
        if (standingOf(move, cluster, plan) !== 'done') return false;
        const { leader, isr } = partitionIn(cluster, move)!.state!;
        return leader !== move.to[0] && isr.includes(move.to[0]!);
      });
      if (due.length === 0) return;
      noteOnce(`step ${step.name}: electing ${counted(due.length, 'preferred leader')}`);
      try {
        return await admin.elect(due);
      } catch (error) {
        if (!(error instanceof ToolFailure)) throw error;
        noteOnce(error.message);
        await this.#pause(tries);
      }
    }
  }

  /** Removes the throttle, and returns a note on what is left of it. */
  async #release(seen: Cluster): Promise<Note[]> {
    const context = this.#context;
    await this.#retried(async (tries) => {
      const cluster = tries === 1 ? seen : await this.#look();
      if (!context.isInFlight) await context.throttles.release(cluster, { keepsRates: false });
    });
    return this.#throttleLeft();
  }

  #throttleLeft(): Note[] {
    const entities = this.#claims.all.map(
      ({ type, name }) => `${type === 'brokers' ? 'broker' : 'topic'} ${name}`,
    );
    return noteOn('throttle_left', THROTTLE_LEFT, [...new Set(entities)]);
  }

  /** Does the work. If that fails, it removes a throttle that nothing needs, and tells what stays behind. */
  async #tidily<T>(work: () => Promise<T>): Promise<T> {
    try {
      return await work();
    } catch (error) {
      if (!this.#isRightCluster) throw error;
      const context = this.#context;
      // A call that has failed may have started nothing.
      if (!context.isInFlight || error instanceof ToolFailure)
        await this.#releaseOnce().catch(unlessToolFailure);
      const texts = context.isInFlight ? [STILL_IN_FLIGHT] : this.#throttleLeft().map(({ detail }) => detail);
      for (const text of texts) context.tell({ type: 'note', text });
      throw error;
    }
  }

  /** It ignores the signal, which may be why the run stops. */
  async #releaseOnce(): Promise<void> {
    if (this.#claims.all.length === 0) return;
    const admin = new Admin(this.#environment.tools, this.#environment.workspace);
    const cluster = await this.#look(undefined, admin);
    if (!this.#context.isInFlight)
      await new Throttles(admin, this.#claims).release(cluster, { keepsRates: false });
  }

  #isFinished(move: Move, cluster: Cluster): boolean {
    const isDone = standingOf(move, cluster, this.#context.plan) === 'done';
    return isDone && partitionIn(cluster, move)!.state!.leader === move.to[0];
  }

  async #retried<T>(work: (tries: number) => Promise<T>): Promise<T> {
    for (let tries = 1; ; tries++) {
      try {
        return await work(tries);
      } catch (error) {
        if (!(error instanceof ToolFailure) || tries === MOST_TRIES) throw error;
        this.#context.noteOnce(`${error.message}. The run tries again`);
        await this.#pause(tries);
      }
    }
  }

  /** @param count the pauses before this one, in the same wait */
  #pause(count: number): Promise<void> {
    const { clock, signal } = this.#environment;
    const ms = this.#context.options.pollMs ?? Math.min(PAUSE_MS.first * 2 ** count, PAUSE_MS.longest);
    signal.throwIfAborted();
    return new Promise((resolve, reject) => {
      const abort = (): void => {
        clock.clearTimeout(timer);
        reject(signal.reason as Error);
      };
      const timer = clock.setTimeout(() => {
        signal.removeEventListener('abort', abort);
        resolve();
      }, ms);
      signal.addEventListener('abort', abort, { once: true });
    });
  }
}
