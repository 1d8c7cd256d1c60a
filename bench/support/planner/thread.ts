/**
 * Runs the same passes in the planner's thread, fed as `control` feeds it, and measures how long the main
 * thread stalls. Prints every row as a line of JSON for `planner.ts`.
 */
import { setImmediate as turn, setTimeout } from 'node:timers/promises';
import type {
  Assignment,
  Broker,
  Policy,
  Resource,
  PlacementSnapshot,
  Step,
} from '../../../placement/index.ts';
import type * as ClockModule from '../../../src/platform/clock.ts';
import type * as Control from '../../../src/control/index.ts';
import type * as Logger from '../../../src/platform/logging/logger.ts';
import type * as StateModule from '../../../src/state/index.ts';
import type { Change, ShardMap, StateView } from '../../../src/state/index.ts';
import type { ChangeFeed } from '../../../src/watch/index.ts';
import { built } from '../built.ts';
import { watchLoop } from '../loop-stops.ts';
import { NO_REPORTS, NOW_MS, placedBy, type Layout } from './layouts.ts';
import { emptyCluster, keyOf, scenesOf } from './scenes.ts';
import type { StopRow } from './table.ts';
import { peakMib, resetPeak } from './timing.ts';

/** The most rows in one entry, as for the planner's decisions in the log. */
const ROWS_PER_ENTRY = 500;
/** Time for the garbage of the row before to be freed, which an allocation would otherwise wait for. */
const SWEEPING_MS = 1_000;

export async function measureStops(layout: Layout, match: RegExp): Promise<void> {
  const { WorkerPlanner } = await built<typeof Control>('src/control/index.js');
  const { createSystemClock } = await built<typeof ClockModule>('src/platform/clock.js');
  const { ShardMap } = await built<typeof StateModule>('src/state/index.js');
  const { SILENT_LOGGER } = await built<typeof Logger>('src/platform/logging/logger.js');
  const base = emptyCluster(layout);
  const state = new FedState(base, new ShardMap());
  const planner = new WorkerPlanner(state.view, state.feed, {
    clock: createSystemClock(),
    log: SILENT_LOGGER,
  });
  /** Reads the steps as `control` does. `write` gets each slice before the next is read. */
  const measure = async (
    name: string,
    snapshot: PlacementSnapshot,
    write: (steps: readonly Step[]) => void,
  ) => {
    globalThis.gc?.();
    await setTimeout(SWEEPING_MS);
    resetPeak();
    const endOfWatch = watchLoop();
    await state.become(snapshot);
    const began = performance.now();
    const { slices, aims, close } = await planner.call('layOut', () => ({
      nowMs: NOW_MS,
      reports: NO_REPORTS,
    }));
    for await (const _slice of aims) await turn();
    for await (const steps of slices) {
      write(steps);
      await turn();
    }
    close?.();
    const { longestMs, p99Ms } = endOfWatch();
    const row: StopRow = {
      kind: 'stop',
      name,
      roundTripMs: performance.now() - began,
      stopMs: longestMs,
      p99Ms,
      peakMib: peakMib(),
    };
    console.log(JSON.stringify(row));
  };
  planner.start();
  await measure('first placement', base, (steps) => state.write(placedBy({ steps })));
  const rows = state.rows;
  for (const { name, snapshot } of scenesOf(layout, base, rows)) {
    if (match.test(name)) await measure(name, snapshot, () => {});
  }
  await planner.close();
}

/** The part of the replicated state that the planner needs, changed entry by entry. */
class FedState {
  readonly #brokers = new Map<string, Broker>();
  readonly #resources = new Map<string, Resource>();
  readonly #assignments: ShardMap<Assignment>;
  #policy: Policy;
  #revision = 0;
  #onChanges: Parameters<ChangeFeed['subscribe']>[1] = () => {};

  constructor({ brokers, resources, policy }: PlacementSnapshot, assignments: ShardMap<Assignment>) {
    this.#assignments = assignments;
    for (const row of brokers) this.#brokers.set(row.id, row);
    for (const row of resources) this.#resources.set(keyOf(row), row);
    this.#policy = policy;
  }

  /** What the planner reads of a state. */
  get view(): StateView {
    const policy = (): Policy => this.#policy;
    const part = {
      brokers: this.#brokers,
      resources: this.#resources,
      assignments: this.#assignments,
      firstRegisteredAtMs: 0,
      layout: null,
      events: [],
      revision: 0,
      get policy() {
        return policy();
      },
    };
    return part as unknown as StateView;
  }

  get feed(): ChangeFeed {
    return {
      floor: 0,
      revision: 0,
      subscribe: (_, onChanges) => {
        this.#onChanges = onChanges;
        return () => {};
      },
    };
  }

  /** Changes the state into that of a snapshot, one entry a turn. */
  async become({ brokers, assignments, policy }: PlacementSnapshot): Promise<void> {
    this.#policy = policy;
    const kept = new Set(brokers.map((row) => row.id));
    for (const id of this.#brokers.keys()) {
      if (kept.has(id)) continue;
      this.#brokers.delete(id);
      this.#tell([{ kind: 'brokerRemoved', id }]);
    }
    for (const row of brokers) {
      if (same(this.#brokers.get(row.id), row)) continue;
      this.#brokers.set(row.id, row);
      this.#tell([{ kind: 'broker', broker: row } as Change]);
    }
    let changed: Assignment[] = [];
    for (const [i, row] of assignments.entries()) {
      if (this.#assignments.get(row.shard) !== row) changed.push(row);
      if (changed.length < ROWS_PER_ENTRY && i % (4 * ROWS_PER_ENTRY) > 0) continue;
      this.write(changed);
      changed = [];
      await turn();
    }
    this.write(changed);
  }

  get rows(): Assignment[] {
    return this.#assignments.list();
  }

  /** Writes the rows of one entry. */
  write(rows: readonly Assignment[]): void {
    for (const row of rows) this.#assignments.set(row.shard, row);
    this.#tell(
      rows.map((assignment) => ({ kind: 'assignment', assignment, previous: null }) as unknown as Change),
    );
  }

  #tell(changes: readonly Change[]): void {
    if (changes.length > 0) this.#onChanges({ revision: ++this.#revision, changes });
  }
}

function same(a: Broker | undefined, b: Broker): boolean {
  return JSON.stringify(a) === JSON.stringify(b);
}
