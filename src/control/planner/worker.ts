import { parentPort, receiveMessageOnPort, type MessagePort } from 'node:worker_threads';
import { Cluster, interimPass, Pass } from '../../../placement/walk/index.ts';
import { Planner } from '../../../placement/index.ts';
import { planKnowing } from '../../../placement/plan/index.ts';
import { runCurrent, standingPlan } from '../../../placement/meanwhile/index.ts';
import { withPulses } from '../../../placement/layout/index.ts';
import { resourceKey, type Plan, type Reports, type Step } from '../../../placement/model/index.ts';
import { answerQuestion, needsLayout } from './questions.ts';
import {
  COUNTS_PER_MESSAGE,
  STEPS_PER_MESSAGE,
  type FromPlanner,
  type PackedPart,
  type PlanLists,
  type PlannerCall,
  type PlannerCalls,
  type PlannerFacts,
  type ToPlanner,
} from './messages.ts';
import { packSteps, unpackAssignments } from './packed.ts';
import { summarizePass } from './plan-summary.ts';
import { collectGarbage } from './collect-garbage.ts';
import { inWriteOrder } from './write-order.ts';

/**
 * A plan with this many steps leaves hundreds of MiB of garbage, which is collected before the main thread
 * reads the steps.
 */
const COLLECT_FROM_STEPS = 100_000;
/** During a pass, the thread reads its messages at this interval, ms. */
const LISTEN_EVERY_MS = 10;
/** The most steps in the answer of an interim pass, which is one message. The next interim pass takes the others. */
const MAX_INTERIM_STEPS = 1_000;

/** The most findings in one message. The main thread reads them and passes them on in about 20 ms. */
const MAX_FINDINGS = 5_000;

/** The lists of a plan that are not read yet. */
interface OpenPlan {
  readonly id: number;
  readonly lists: { readonly [K in keyof PlanLists]?: OpenList };
}

interface OpenList {
  /** The unread rows in reverse order, so that taking the next rows shortens the array. */
  readonly rows: unknown[];
  readonly rowsPerMessage: number;
}

/** The planner's thread. It keeps a copy of the state, and the unread lists of the last plans. */
class PlannerThread {
  #cluster = new Cluster();
  #planner = new Planner(this.#cluster);
  /** One shared string for each broker id, since every message brings new strings. */
  readonly #ids = new Map<string, string>();
  #lastId = 0;
  /**
   * The unread steps and aims of the last pass. They share no rows with the copy of the state, because that
   * copy changes while they are read.
   */
  #pass: OpenPlan | null = null;
  readonly #shown: Record<'fullPlan' | 'standingPlan', OpenPlan | null> = {
    fullPlan: null,
    standingPlan: null,
  };
  readonly #port: MessagePort;
  /** The messages that have come during a pass, whose rows must not change under it. */
  readonly #putOff: ToPlanner[] = [];
  /**
   * The rows of the running pass, with the queued messages applied. They are built when a call first needs
   * them during the layout.
   */
  #present: Cluster | null = null;
  #listenAtMs = 0;

  constructor(port: MessagePort) {
    this.#port = port;
  }

  receive(first: ToPlanner): void {
    for (let message: ToPlanner | undefined = first; message !== undefined; message = this.#putOff.shift()) {
      const answer = this.#take(message);
      this.#present = null;
      if (answer !== null) this.#port.postMessage(answer, []);
    }
  }

  /**
   * Answers the calls that need no layout, while a layout is being computed. Answering here saves a further
   * thread and a copy of the rows.
   */
  readonly #listen = (): void => {
    if (performance.now() < this.#listenAtMs) return;
    let restMs = LISTEN_EVERY_MS;
    for (let next; (next = receiveMessageOnPort(this.#port)) !== undefined;) {
      const message = next.message as ToPlanner;
      if (message.type === 'call' && !takesLayout(message.call)) {
        if (this.#present === null) this.#beginPresent();
        const beganAtMs = performance.now();
        const answer = withPulses(null, () => this.#answer(message.id, message.call));
        this.#port.postMessage(answer, []);
        // If operators keep asking questions, the layout still gets half of this thread's time. Interim
        // passes limit their own share.
        if (message.call.call !== 'interim') restMs += performance.now() - beganAtMs;
      } else {
        this.#putOff.push(message);
        this.#updatePresent(message);
      }
    }
    this.#listenAtMs = performance.now() + restMs;
  };

  #beginPresent(): void {
    this.#present = new Cluster(this.#cluster.snapshotAt(0));
    for (const message of this.#putOff) this.#updatePresent(message);
  }

  #updatePresent(message: ToPlanner): void {
    if (this.#present === null) return;
    if (message.type === 'reset') this.#present = new Cluster();
    if (message.type === 'part') this.#write(this.#present, message.part);
  }

  #take(message: ToPlanner): FromPlanner | null {
    switch (message.type) {
      case 'reset':
        this.#cluster = new Cluster();
        this.#planner = new Planner(this.#cluster);
        return null;
      case 'part':
        this.#write(this.#cluster, message.part);
        return null;
      case 'call':
        return withPulses(takesLayout(message.call) ? this.#listen : null, () =>
          this.#answer(message.id, message.call),
        );
    }
  }

  #write(cluster: Cluster, { brokers, resources, assignments, gone }: PackedPart): void {
    for (const row of brokers) cluster.setBroker(row.id, row);
    for (const row of resources) cluster.setResource(resourceKey(row), row);
    for (const row of unpackAssignments(assignments, this.#share)) cluster.setAssignment(row.shard, row);
    for (const id of gone.brokers) cluster.setBroker(id, undefined);
    for (const key of gone.resources) cluster.setResource(key, undefined);
    for (const shard of gone.assignments) cluster.setAssignment(shard, undefined);
  }

  readonly #share = (id: string): string => {
    const known = this.#ids.get(id);
    if (known === undefined) this.#ids.set(id, id);
    return known ?? id;
  };

  #answer(id: number, call: PlannerCall): FromPlanner {
    try {
      return { type: 'answered', id, answer: this.#call(call) };
    } catch (error) {
      const message = error instanceof Error ? (error.stack ?? error.message) : String(error);
      return { type: 'failed', id, message };
    }
  }

  #call({ call, params }: PlannerCall): PlannerCalls[keyof PlannerCalls]['answer'] {
    switch (call) {
      case 'plan':
        return this.#planPass(params);
      case 'interim':
        return this.#planInterim(params);
      case 'fullPlan':
        return this.#show(call, params, (...now) => planKnowing(...now, params.memo));
      case 'memo':
        return this.#shortMemo();
      case 'standingPlan':
        return this.#show(call, params, (cluster, nowMs, reports) =>
          standingPlan(cluster.snapshotAt(nowMs), reports),
        );
      case 'standingSummary':
        return this.#summarizeCurrent(params);
      case 'question':
        return answerQuestion(this.#latest(params), params.input, params.question);
      case 'findings':
        return this.#planner.findingsOf(params.shard);
      case 'rows':
        return this.#read(params);
    }
  }

  #planPass({ input, facts }: PlannerFacts): PlannerCalls['plan']['answer'] {
    this.#pass = null;
    this.#cluster.facts = facts;
    const pass = new Pass(this.#cluster, input.nowMs, input.reports);
    const { result, isPostponed } = this.#planner.run(pass, input.postponesLayout);
    const { steps, decided } = result;
    const id = ++this.#lastId;
    this.#pass = { id, lists: { steps: openList(inWriteOrder(steps)), aims: openList(decided?.aims ?? []) } };
    if (steps.length >= COLLECT_FROM_STEPS) collectGarbage();
    return { plan: id, summary: summarizePass(result, isPostponed) };
  }

  #planInterim({
    input,
    facts,
    scope,
  }: PlannerCalls['interim']['params']): PlannerCalls['interim']['answer'] {
    const cluster = this.#present;
    if (cluster === null) return null;
    cluster.facts = facts;
    const { steps, nextDeadlineMs } = interimPass(cluster, input.nowMs, input.reports, scope);
    return { steps: steps.slice(0, MAX_INTERIM_STEPS), nextDeadlineMs };
  }

  #summarizeCurrent(params: PlannerFacts): PlannerCalls['standingSummary']['answer'] {
    const { nowMs, reports } = params.input;
    return summarizePass(runCurrent(new Pass(this.#latest(params), nowMs, reports)).result);
  }

  /** Makes a plan with all its lists, for an operator. */
  #show(
    kind: 'fullPlan' | 'standingPlan',
    facts: PlannerFacts,
    make: (cluster: Cluster, nowMs: number, reports: Reports) => Plan,
  ): PlannerCalls['fullPlan']['answer'] {
    this.#shown[kind] = null;
    const made = make(this.#latest(facts), facts.input.nowMs, facts.input.reports);
    const { layout, pending, minimumLeaderMoves, nextDeadlineMs } = made;
    const { leaders, ...levels } = made.levels;
    const widest = Object.values(leaders).reduce((most, row) => Math.max(most, Object.keys(row).length), 1);
    const id = ++this.#lastId;
    const lists = {
      moves: openList(made.moves),
      steps: openList(made.steps),
      waiting: openList(made.waiting),
      unplaceable: openList(made.unplaceable),
      unspread: openList(made.unspread),
      conflicts: openList(made.conflicts),
      leaders: openList(Object.entries(leaders), Math.ceil(COUNTS_PER_MESSAGE / widest)),
    };
    this.#shown[kind] = { id, lists };
    return { plan: id, rest: { layout, pending, minimumLeaderMoves, nextDeadlineMs, levels } };
  }

  #shortMemo(): PlannerCalls['memo']['answer'] {
    const { memo } = this.#planner;
    const rows = Object.values(memo?.findings ?? {}).reduce((sum, list) => sum + list.length, 0);
    return rows <= MAX_FINDINGS ? memo : null;
  }

  /** Returns the rows with every change so far, and with the facts of the call. */
  #latest({ facts }: PlannerFacts): Cluster {
    const cluster = this.#present ?? this.#cluster;
    cluster.facts = facts;
    return cluster;
  }

  #read({ plan: id, list }: PlannerCalls['rows']['params']): PlannerCalls['rows']['answer'] {
    const open = [this.#pass, ...Object.values(this.#shown)].find((one) => one?.id === id)?.lists[list];
    if (open === undefined) throw new Error('a newer plan has replaced this one');
    const { rows, rowsPerMessage } = open;
    const slice = rows.splice(Math.max(0, rows.length - rowsPerMessage)).reverse();
    return { rows: list === 'steps' ? packSteps(slice as Step[]) : slice, left: rows.length };
  }
}

function takesLayout({ call, params }: PlannerCall): boolean {
  return call === 'question' ? needsLayout(params.question.kind) : call === 'plan' || call === 'fullPlan';
}

function openList(rows: readonly unknown[], rowsPerMessage = STEPS_PER_MESSAGE): OpenList {
  return { rows: rows.toReversed(), rowsPerMessage };
}

const port = parentPort;
if (port === null) throw new Error('the planner runs in a worker thread');
const thread = new PlannerThread(port);
port.on('message', (message: ToPlanner) => thread.receive(message));
