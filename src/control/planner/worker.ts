import { parentPort } from 'node:worker_threads';
import { Cluster } from '../../../placement/walk/index.ts';
import { resourceKey, type Plan, type Step } from '../../../placement/model/index.ts';
import { CALLS, newPlanning, type Writes } from './calls.ts';
import {
  COUNTS_PER_MESSAGE,
  STEPS_PER_MESSAGE,
  type DecidedPlan,
  type FromPlanner,
  type PackedPart,
  type PlanLists,
  type PlannerCall,
  type ShownPlan,
  type Slice,
  type ToPlanner,
} from './messages.ts';
import { packSteps, unpackAssignments } from './packed.ts';
import { collectGarbage } from './collect-garbage.ts';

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
  #planning = newPlanning(new Cluster());
  /** One shared string for each broker id, since every message brings new strings. */
  readonly #ids = new Map<string, string>();
  #lastId = 0;
  /**
   * The unread lists of the last plan of each kind. They share no rows with the copy of the state, because that
   * copy changes while they are read.
   */
  readonly #open = new Map<'writes' | 'fullPlan' | 'standingPlan', OpenPlan>();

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
    const { walker, solver } = this.#planning;
    const rows = this.#planning.cluster.assignments.size;
    this.#planning = { cluster: new Cluster(), walker, solver };
    walker.forgetRows();
    solver.forgetRows();
    if (rows >= COLLECT_FROM) collectGarbage();
  }

  #write({ brokers, resources, assignments, gone }: PackedPart): void {
    const { cluster } = this.#planning;
    for (const row of brokers) cluster.setBroker(row.id, row);
    for (const row of resources) cluster.setResource(resourceKey(row), row);
    for (const row of unpackAssignments(assignments, this.#share)) cluster.setAssignment(row.shard, row);
    for (const id of gone.brokers) cluster.setBroker(id, undefined);
    for (const key of gone.resources) cluster.setResource(key, undefined);
    for (const shard of gone.assignments) cluster.setAssignment(shard, undefined);
  }

  readonly #share = (id: string): string => this.#ids.getOrInsert(id, id);

  #answer(id: number, call: PlannerCall): FromPlanner {
    try {
      return { type: 'answered', id, answer: this.#call(call) };
    } catch (error) {
      const message = error instanceof Error ? (error.stack ?? error.message) : String(error);
      return { type: 'failed', id, message };
    }
  }

  #call({ call, params }: PlannerCall): unknown {
    if (call === 'rows') return this.#read(params.plan, params.list);
    if (params.facts !== undefined) this.#planning.cluster.facts = params.facts;
    const answer = (): unknown => CALLS[call](this.#planning, params.input as never);
    // The old lists are freed first, so that two large plans are never in memory at once.
    if (call === 'plan' || call === 'layOut') {
      this.#open.delete('writes');
      return this.#keep(answer() as Writes);
    }
    if (call === 'fullPlan' || call === 'standingPlan') {
      this.#open.delete(call);
      return this.#show(call, answer() as Plan);
    }
    return answer();
  }

  /** Keeps the steps and aims until the main thread has read them. */
  #keep({ summary, steps, aims }: Writes): DecidedPlan {
    const id = ++this.#lastId;
    this.#open.set('writes', { id, lists: { steps: openList(steps), aims: openList(aims) } });
    if (steps.length >= COLLECT_FROM) collectGarbage();
    return { plan: id, summary };
  }

  /** Keeps the lists of a plan for an operator. */
  #show(kind: 'fullPlan' | 'standingPlan', made: Plan): ShownPlan {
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
    this.#open.set(kind, { id, lists });
    return { plan: id, rest: { ...rest, levels } };
  }

  #read(id: number, list: keyof PlanLists): Slice {
    const open = this.#open.values().find((one) => one.id === id)?.lists[list];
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
