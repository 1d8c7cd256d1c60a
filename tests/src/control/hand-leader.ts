import type { AimRow, Step } from '../../../placement/model/index.ts';
import type { Command, ProposeOptions } from '../../../src/command/index.ts';
import {
  DEFAULT_BROKER_TIMINGS,
  type ControlOptions,
  type OpenPlan,
  type PassInput,
  type PlannerHost,
  type PlanSummary,
} from '../../../src/control/index.ts';
import { LeaderTerm } from '../../../src/control/leader-term.ts';
import { newPassStats } from '../../../src/control/passes/stats.ts';
import { EvenkeelError } from '../../../src/errors.ts';
import type { AnswerOf, ControlNode, LeaderServices, ParamsOf } from '../../../src/node/index.ts';
import { HandState } from '../../support/fakes/hand-state.ts';
import { decided } from '../../support/rows.ts';
import { VirtualClock } from '../../support/fakes/virtual-clock.ts';

export const TERM = 3;
export const NOTHING_LEFT = { leaderMoves: 0, copies: 0, optional: 0, needed: 0 };
export const UNKNOWN_OUTCOME = new EvenkeelError('deadline_exceeded', 'too late', { outcome: 'unknown' });
/** Cluster time differs from the node's clock, and is not whole, so that a test notices which one is used. */
const CLUSTER_AHEAD_MS = 1_000_000.5;

/** What a request of the first session of a broker carries. */
export function sessionOf(broker: string, incarnation = 1) {
  return { broker, incarnation, session: { term: TERM, n: 1 } };
}

/** A step that starts to move a leadership from b1 to b2. */
export function stepOf(shard: string, fields: Partial<Step> = {}): Step {
  return {
    ...{ step: 'stage', shard, role: 'leader', from: 'b1', to: 'b2', drops: null, reason: 'balance' },
    ...{ copies: false, expect: 1, requires: [], opensEpoch: false, next: decided(['b1', 'b2']) },
    why: { rule: 'test', detail: 'by the test' },
    ...fields,
  } as Step;
}

export interface HandPlan extends Partial<PlanSummary> {
  readonly writes?: readonly Step[];
  readonly aims?: readonly AimRow[];
}

/** A plan that wants nothing but what is given. */
export function openPlan({ writes = [], aims = [], ...fields }: HandPlan): OpenPlan {
  const summary: PlanSummary = {
    ...{ decided: null, steps: writes.length, left: NOTHING_LEFT, hold: null, pending: null },
    ...{ waiting: new Map(), unplaceable: new Map(), unspread: new Map() },
    ...{ minimumLeaderMoves: 0, nextDeadlineMs: null },
    ...fields,
  };
  return { summary, slices: oneSlice(writes), aims: oneSlice(aims) };
}

async function* oneSlice<Row>(rows: readonly Row[]): AsyncGenerator<readonly Row[], void> {
  yield rows;
}

/** A leader term for which the test plays the state, the log and the planner. Its proposals change no row. */
export class HandLeader {
  readonly clock = new VirtualClock({ thorough: true });
  readonly state: HandState;
  readonly stats = newPassStats();
  readonly options: ControlOptions;
  readonly term: LeaderTerm;
  readonly leadership = { term: TERM, leaderId: 'n1', established: true };
  readonly listeners = new Set<() => void>();
  readonly logged: { level: string; message: string; fields: object }[] = [];

  readonly proposed: { command: Command; options: ProposeOptions }[] = [];
  /** Runs for each proposal. It may throw, or return the value of the entry. By default every row is accepted. */
  onPropose: (command: Command) => unknown = () => undefined;
  /** While it is set, proposals wait in `open`. */
  isSlow = false;
  lacksCpu = false;
  readonly open: { apply(): void; fail(error: Error): void }[] = [];
  onRound = async (): Promise<void> => {};
  onBarrier = async (): Promise<void> => {};

  /** The next plans, or the errors of their passes. After them comes `usualPlan`. */
  readonly plans: (HandPlan | Error)[] = [];
  usualPlan: HandPlan = {};
  planningMs = 0;
  /** For each plan: its input, and when it was asked for, in ms from the start. */
  readonly planned: (PassInput & { atMs: number })[] = [];
  /** While it is set, passes ask for a layout. Each layout is `nextLayout`, and clears it. */
  needsLayout = false;
  nextLayout: HandPlan | Error = {};
  layoutMs = 0;
  /** When each layout was asked for, in ms from the start. */
  readonly laidOutAtMs: number[] = [];
  readonly questions: [kind: string, subject: unknown][] = [];
  onQuestion: () => unknown = () => null;
  /** The calls of `start`, `stop` and `close` that the planner got. */
  readonly plannerCalls: string[] = [];

  readonly #services = new Map<string, (params: unknown) => Promise<never>>();
  readonly #beganAtMs = this.clock.now();

  constructor(state = new HandState('b1', 'b2', 'b3')) {
    this.state = state;
    const at = (level: string) => (fields: object, message: string) =>
      void this.logged.push({ level, message, fields });
    this.options = {
      ...{ node: this.#node(), planner: this.#planner(), clock: this.clock, timings: DEFAULT_BROKER_TIMINGS },
      lacksCpu: () => this.lacksCpu,
      log: { info: at('info'), warn: at('warn'), error: at('error') },
    };
    this.term = new LeaderTerm(this.options, TERM, this.stats);
    this.term.start();
  }

  /** Cluster time. */
  get nowMs(): number {
    return Math.floor(this.clock.now() + CLUSTER_AHEAD_MS);
  }

  get plannedAtMs(): number[] {
    return this.planned.map(({ atMs }) => atMs);
  }

  get warnings(): string[] {
    return this.logged.filter(({ level }) => level === 'warn').map(({ message }) => message);
  }

  commands<T extends Command['type']>(type?: T): Extract<Command, { type: T }>[] {
    const all = this.proposed.map(({ command }) => command as Extract<Command, { type: T }>);
    return all.filter((command) => type === undefined || command.type === type);
  }

  advance(ms = 0): Promise<void> {
    return this.clock.advance(ms);
  }

  /** Runs passes until this plan is the last one, and the one that further passes make. */
  async pass(plan: HandPlan = {}): Promise<void> {
    this.usualPlan = plan;
    this.term.passes.start();
    this.term.passes.wake();
    await this.advance();
  }

  /** The brokers send a heartbeat every second from now on. */
  keepHearing(...brokers: string[]): void {
    for (const id of brokers) {
      const { incarnation, session } = sessionOf(id, this.state.view.brokers.get(id)?.incarnation);
      this.term.leases.liveness.heard(id, incarnation, session);
    }
    this.clock.setTimeout(() => this.keepHearing(...brokers), 1_000);
  }

  /** Calls a service that was registered with the node. */
  ask<K extends keyof LeaderServices>(service: K, params: ParamsOf<K>): Promise<AnswerOf<K>> {
    return (async () => this.#services.get(service)!(params))();
  }

  #node(): ControlNode {
    const node: Partial<ControlNode> = {
      state: this.state.view,
      feed: this.state.ring,
      leadership: () => ({ ...this.leadership }),
      onLeadership: (listener) => {
        const tell = (): void => listener(this.leadership);
        this.listeners.add(tell);
        return () => this.listeners.delete(tell);
      },
      clusterTimeMs: () => this.clock.now() + CLUSTER_AHEAD_MS,
      readBarrier: () => this.onBarrier(),
      confirmLeadership: () => this.onRound(),
      serve: (service, run) => void this.#services.set(service, run as never),
      propose: async (command, options) => {
        this.proposed.push({ command, options });
        if (this.isSlow) await new Promise<void>((apply, fail) => this.open.push({ apply, fail }));
        const value = this.onPropose(command) ?? resultsOf(command);
        return { revision: this.state.view.revision, value };
      },
    };
    return node as ControlNode;
  }

  #planner(): PlannerHost {
    const calls = {
      fullPlan: () => Promise.reject(new Error('this planner makes no full plans')),
      plan: async (input) => {
        const given = input();
        this.planned.push({ ...given, atMs: this.clock.now() - this.#beganAtMs });
        if (this.planned.length > 1_000) throw new Error('the passes do not rest');
        if (this.planningMs > 0) await this.term.sleep(this.planningMs);
        const plan = this.plans.shift() ?? this.usualPlan;
        if (plan instanceof Error) throw plan;
        return openPlan(
          this.needsLayout ? { needsLayout: true, pending: { because: [], atMs: 0 }, ...plan } : plan,
        );
      },
      layOut: async (input) => {
        input();
        this.laidOutAtMs.push(this.clock.now() - this.#beganAtMs);
        if (this.layoutMs > 0) await this.term.sleep(this.layoutMs);
        if (this.nextLayout instanceof Error) throw this.nextLayout;
        this.needsLayout = false;
        const open = openPlan(this.nextLayout);
        const last = { layoutId: 1, vacancyKey: null, expiresAtMs: Infinity, awaitsWorkers: false };
        return { ...open, summary: { ...open.summary, laidOut: { ...open.summary, last } } };
      },
    };
    return {
      start: () => void this.plannerCalls.push('start'),
      stop: () => void this.plannerCalls.push('stop'),
      close: async () => void this.plannerCalls.push('close'),
      call: async (name, input) => {
        if (name in calls) return calls[name](input);
        this.questions.push([name, input().subject]);
        return this.onQuestion();
      },
    };
  }
}

/** The value of an entry with rows: the result of each, by default `accepted`. */
export function resultsOf(command: Command, resultOf = (_shard: string): string => 'accepted'): unknown {
  const rows = 'rows' in command ? command.rows : 'shards' in command ? command.shards : [];
  return (rows as readonly { shard: string }[]).map(({ shard }) => {
    return { shard, result: resultOf(shard), detail: `it is ${resultOf(shard)}` };
  });
}

/** An `onPropose` or `onQuestion` that fails. */
export function throwing(error: Error): () => never {
  return () => {
    throw error;
  };
}
