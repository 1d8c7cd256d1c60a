import { EvenkeelError } from '../../../../src/errors.ts';
import {
  reversePlan,
  Run,
  type PlanOptions,
  type RunEvent,
  type RunOptions,
  type Steps,
} from '../../../../src/kafka/index.ts';
import { readPlanJson } from '../../../../src/kafka/output/plan-file.ts';
import type { Workspace } from '../../../../src/kafka/run/directory/workspace.ts';
import type { Clock } from '../../../../src/platform/clock.ts';
import type { FakeKafka } from './fake-kafka.ts';
import { ToolCall, type Call } from './fake-tools.ts';
import { planOf } from './plans.ts';
import { replicate } from './replication.ts';
import { adminMakerFor, current } from './ways.ts';

/** No test needs this many, so a run that makes them does not end. */
const MOST_CALLS = { tools: 5_000, direct: 100_000 };
const CALL_MS = { tools: 2_000, direct: 5 };

type Result = ReturnType<Call['run']>;
type Options = Partial<RunOptions> & { readonly rollback?: boolean };

/** A plan for a fake cluster, with the directory and the machine that run it. Time passes only in calls and pauses. */
export class Operator {
  readonly kafka: FakeKafka;
  readonly plan: Steps;
  way = current.way;
  readonly calls: Call[] = [];
  readonly events: RunEvent[] = [];
  readonly missing = new Set<string>();
  /** Makes each call. A test replaces it, to act before or after the call. */
  around: (call: Call) => Result = (call) => call.run();
  /** The number of calls before each pause. */
  readonly pauses: number[] = [];
  /** Called at each pause, before the replicas fetch. */
  onPause = (): void => {};
  /** Ends a pause. A test replaces it, to let another run act meanwhile. */
  wake = (resume: () => void): void => queueMicrotask(resume);
  claims: string | null = null;
  rate: string | null = null;
  #request = '';
  nowMs = 0;
  /** Whether copies follow the clock, the rates and the producers. Otherwise they gain `bytesPerTick` at each pause. */
  hasTraffic = false;
  /** With traffic: the most that a broker has copied in a second. */
  fastest = 0;
  #controller = new AbortController();

  /** @param options How to plan for the cluster, or a plan that was made earlier. */
  constructor(kafka: FakeKafka, options: PlanOptions | Steps) {
    this.kafka = kafka;
    if ('steps' in options) {
      this.plan = options;
      return;
    }
    const listing = new ToolCall(kafka, 'kafka-topics', ['--describe'], String).run().stdout;
    const list = { source: 'brokers.txt', live: kafka.live, racks: new Map() };
    this.plan = readPlanJson(planOf(listing, { list, ...options }).files.get('plan.json')!, 'plan.json');
  }

  get moves() {
    return this.plan.steps.flatMap((step) => step.moves);
  }

  get notes(): string {
    return this.events.map((event) => (event.type === 'note' ? `${event.text}\n` : '')).join('');
  }

  callsOf(action: string): Call[] {
    return this.calls.filter((call) => call.action.endsWith(action));
  }

  /** Acts once, right after the next call with this action. */
  after(action: string, act: () => void): void {
    const { around } = this;
    let isDue = true;
    this.around = (call) => {
      const result = around(call);
      if (isDue && call.action.endsWith(action)) {
        isDue = false;
        act();
      }
      return result;
    };
  }

  pass(ms: number): void {
    const seconds = Math.floor((this.nowMs + ms) / 1_000) - Math.floor(this.nowMs / 1_000);
    this.nowMs += ms;
    for (let i = 0; this.hasTraffic && i < seconds; i++)
      this.fastest = Math.max(this.fastest, replicate(this.kafka));
  }

  interrupt(): void {
    this.#controller.abort(new EvenkeelError('refused', 'interrupted'));
  }

  finish(options: Options = {}) {
    return this.#run(options).finish();
  }

  cancel(options: Options = {}) {
    return this.#run(options).cancel();
  }

  #run({ rollback, ...options }: Options): Run {
    this.#controller = new AbortController();
    const workspace: Workspace = {
      checkLock() {},
      request: (json) => ((this.#request = json), 'request.json'),
      readClaims: () => (this.claims === null ? null : { text: this.claims, source: 'throttles.json' }),
      writeClaims: async (text) => void (this.claims = text),
      readRate: () => (this.rate === null ? null : { text: this.rate, source: 'rate.json' }),
      writeRate: async (text) => void (this.rate = text),
    };
    const clock = {
      now: () => this.nowMs,
      clearTimeout() {},
      setTimeout: (callback: () => void, ms: number) => {
        this.pass(ms);
        this.pauses.push(this.calls.length);
        this.onPause();
        if (!this.hasTraffic) this.kafka.tick();
        this.wake(callback);
        return {};
      },
    } as unknown as Clock;
    const tell = (event: RunEvent) => this.events.push(event);
    const makeAdmin = adminMakerFor(this.way, this.kafka, {
      // A wait inside a call is no pause of the run.
      clock: {
        ...clock,
        setTimeout: (callback: () => void, ms: number) => (this.pass(ms), queueMicrotask(callback), {}),
      },
      missing: this.missing,
      readRequest: () => this.#request,
      note: (text) => tell({ type: 'note', text }),
      make: async (call) => {
        if (this.calls.push(call) > MOST_CALLS[this.way])
          throw new Error(`the run does not end:\n${this.notes}`);
        this.pass(CALL_MS[this.way]);
        return this.around(call);
      },
    });
    return new Run(
      rollback === true ? reversePlan(this.plan) : this.plan,
      { stallTimeoutMs: 300_000, ...options },
      { makeAdmin, workspace, clock, signal: this.#controller.signal, tell },
    );
  }
}
