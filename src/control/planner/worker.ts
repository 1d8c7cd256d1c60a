import { parentPort } from 'node:worker_threads';
import { Cluster, Pass } from '../../../placement/walk/index.ts';
import { Planner } from '../../../placement/index.ts';
import { planKnowing, standingPlan, type Run } from '../../../placement/plan/index.ts';
import { resourceKey, type Plan, type Reports, type Step } from '../../../placement/model/index.ts';
import { answerQuestion } from './questions.ts';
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
import { summarizeLayout, summarizePass, type PlanSummary } from './plan-summary.ts';
import { collectGarbage } from './collect-garbage.ts';
import { inWriteOrder } from './write-order.ts';

/**
 * This many steps or rows leave hundreds of MiB of garbage, which is collected at once. An idle thread would keep it.
 */
const COLLECT_FROM = 100_000;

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
  readonly #planner = new Planner(this.#cluster);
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

  take(message: ToPlanner): FromPlanner | null {
    switch (message.type) {
      case 'reset':
        this.#reset();
        return null;
      case 'part':
        this.#write(message.part);
        return null;
      case 'call':
        return this.#answer(message.id, message.call);
    }
  }

  #reset(): void {
    const rows = this.#cluster.assignments.size;
    this.#cluster = new Cluster();
    this.#planner.moveTo(this.#cluster);
    if (rows >= COLLECT_FROM) collectGarbage();
  }

  #write({ brokers, resources, assignments, gone }: PackedPart): void {
    const cluster = this.#cluster;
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
      case 'plan': {
        const run = this.#planner.walk(this.#begin(params), params.input.layouts);
        return this.#keep(run, summarizePass(run));
      }
      case 'layOut': {
        const run = this.#planner.layOut(this.#begin(params));
        return this.#keep(run, summarizeLayout(run, this.#planner.memo!.last));
      }
      case 'fullPlan':
        return this.#show(call, params, (...now) =>
          planKnowing(...now, this.#planner.memo, params.input.shown),
        );
      case 'standingPlan':
        return this.#show(call, params, (...now) => standingPlan(...now, params.input.shown));
      case 'question':
        return answerQuestion(this.#latest(params), params.input, params.question);
      case 'findings':
        return this.#planner.findingsOf(params.shard);
      case 'rows':
        return this.#read(params);
    }
  }

  #begin(params: PlannerFacts): Pass {
    this.#pass = null;
    return new Pass(this.#latest(params), params.input.nowMs, params.input.reports);
  }

  /** Keeps the steps and aims until the main thread has read them. */
  #keep({ result: { steps, decided } }: Run, summary: PlanSummary): PlannerCalls['plan']['answer'] {
    const id = ++this.#lastId;
    this.#pass = { id, lists: { steps: openList(inWriteOrder(steps)), aims: openList(decided?.aims ?? []) } };
    if (steps.length >= COLLECT_FROM) collectGarbage();
    return { plan: id, summary };
  }

  /** Makes a plan with all its lists, for an operator. */
  #show(
    kind: 'fullPlan' | 'standingPlan',
    facts: PlannerFacts,
    make: (cluster: Cluster, nowMs: number, reports: Reports) => Plan,
  ): PlannerCalls['fullPlan']['answer'] {
    this.#shown[kind] = null;
    const made = make(this.#latest(facts), facts.input.nowMs, facts.input.reports);
    const { moves, steps, waiting, unplaceable, unspread, conflicts, levels: allLevels, ...rest } = made;
    const { leaders, ...levels } = allLevels;
    const widest = Object.values(leaders).reduce((most, row) => Math.max(most, Object.keys(row).length), 1);
    const id = ++this.#lastId;
    const lists = {
      moves: openList(moves),
      steps: openList(steps),
      waiting: openList(waiting),
      unplaceable: openList(unplaceable),
      unspread: openList(unspread),
      conflicts: openList(conflicts),
      leaders: openList(Object.entries(leaders), Math.ceil(COUNTS_PER_MESSAGE / widest)),
    };
    this.#shown[kind] = { id, lists };
    return { plan: id, rest: { ...rest, levels } };
  }

  /** Returns the rows with the facts of the call. */
  #latest({ facts }: PlannerFacts): Cluster {
    this.#cluster.facts = facts;
    return this.#cluster;
  }

  #read({ plan: id, list }: PlannerCalls['rows']['params']): PlannerCalls['rows']['answer'] {
    const open = [this.#pass, ...Object.values(this.#shown)].find((one) => one?.id === id)?.lists[list];
    if (open === undefined) throw new Error('a newer plan has replaced this one');
    const { rows, rowsPerMessage } = open;
    const slice = rows.splice(Math.max(0, rows.length - rowsPerMessage)).reverse();
    return { rows: list === 'steps' ? packSteps(slice as Step[]) : slice, left: rows.length };
  }
}

function openList(rows: readonly unknown[], rowsPerMessage = STEPS_PER_MESSAGE): OpenList {
  return { rows: rows.toReversed(), rowsPerMessage };
}

const port = parentPort;
if (port === null) throw new Error('the planner runs in a worker thread');
const thread = new PlannerThread();
port.on('message', (message: ToPlanner) => {
  const answer = thread.take(message);
  if (answer !== null) port.postMessage(answer, []);
});
