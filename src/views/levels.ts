import type { Clock } from '../platform/clock.ts';
import { Balance } from '../../placement/layout/index.ts';
import {
  compareStrings,
  resourceKey,
  type Levels,
  type PlacementSnapshot,
} from '../../placement/model/index.ts';
import type { AssignmentRow, StateView } from '../state/index.ts';
import { inSlices } from '../platform/slices.ts';
import { perRevisionInSlices } from './per-revision.ts';

/**
 * Counts leaders and copies by resource and broker. A broker has a column if it is live or has a copy.
 */
export const countLevels = perRevisionInSlices(async (state, clock): Promise<Levels> =>
  (await countAll(state, clock)).levels(clock),
);

/**
 * Counts only the spreads. With thousands of resources, building the rows of `countLevels` costs more than
 * counting.
 */
export const countSpreads = perRevisionInSlices(async (state, clock): Promise<SpreadFigures> =>
  (await countAll(state, clock)).spreads(clock),
);

const countAll = perRevisionInSlices(async (state, clock): Promise<LevelCount> => {
  const count = new LevelCount(state);
  // Rows are immutable, so this list shows the state as it is now.
  await inSlices(state.assignments.list(), clock, (row) => count.add(row));
  return count;
});

/** Broker names per slice: two or three milliseconds. */
const NAMES_PER_SLICE = 5_000;
/** Resources per slice when comparing brokers. */
const SPREADS_PER_SLICE = 500;

export interface SpreadFigures extends Omit<Levels, 'leaders' | 'leadersTotal' | 'copiesTotal'> {
  /** Resources of which a broker leads more or less than its share by weight and cap. */
  readonly resourcesOutOfLevel: number;
}

/**
 * Counts by broker number, because it visits every copy in the cluster and objects with keys are ten times
 * slower.
 */
class LevelCount {
  readonly #ids: readonly string[];
  readonly #numbers: ReadonlyMap<string, number>;
  /** The number of each broker's zone. A broker without a zone counts as a zone of its own. */
  readonly #zones: readonly number[];
  readonly #live: readonly number[];
  readonly #rows: Pick<PlacementSnapshot, 'brokers' | 'resources' | 'policy'>;
  /** Where each resource's row begins in the two tables. The last row has the totals. */
  readonly #rowOf = new Map<string, number>();
  readonly #totals: number;
  readonly #leaders: Int32Array;
  readonly #copies: Int32Array;
  #minZones = Infinity;

  constructor(state: StateView) {
    this.#ids = [...state.brokers.keys()].sort(compareStrings);
    this.#numbers = new Map(this.#ids.map((id, number) => [id, number]));
    const zones = new Map<string, number>();
    this.#zones = this.#ids.map((id) => {
      const zone = state.brokers.get(id)?.zone ?? null;
      const name = zone === null ? `broker ${id}` : `zone ${zone}`;
      const number = zones.get(name) ?? zones.size;
      zones.set(name, number);
      return number;
    });
    this.#live = this.#ids.flatMap((id, number) =>
      state.brokers.get(id)?.lifecycle === 'live' ? [number] : [],
    );
    const brokers = this.#ids.length;
    this.#rows = {
      brokers: [...state.brokers.values()],
      resources: [...state.resources.values()],
      policy: state.policy,
    };
    for (const key of state.resources.keys()) this.#rowOf.set(key, this.#rowOf.size * brokers);
    this.#totals = this.#rowOf.size * brokers;
    this.#leaders = new Int32Array(this.#totals + brokers);
    this.#copies = new Int32Array(this.#totals + brokers);
  }

  add({ shard, leader, replicas }: AssignmentRow): void {
    const row = this.#rowOf.get(shard.slice(0, shard.lastIndexOf('/')));
    const seen: number[] = [];
    for (const id of replicas) {
      const number = this.#numbers.get(id);
      if (number === undefined) continue;
      increment(this.#copies, this.#totals + number);
      if (row !== undefined) increment(this.#copies, row + number);
      const zone = this.#zones[number] ?? 0;
      if (!seen.includes(zone)) seen.push(zone);
      if (id !== leader) continue;
      increment(this.#leaders, this.#totals + number);
      if (row !== undefined) increment(this.#leaders, row + number);
    }
    this.#minZones = Math.min(this.#minZones, seen.length);
  }

  async levels(clock: Clock): Promise<Levels> {
    const live = new Set(this.#live);
    const shown = this.#ids.flatMap((id, number): [string, number][] =>
      live.has(number) || (this.#copies[this.#totals + number] ?? 0) > 0 ? [[id, number]] : [],
    );
    const record = (counts: Int32Array, row: number): Record<string, number> =>
      Object.fromEntries(shown.map(([id, number]) => [id, counts[row + number] ?? 0]));
    const { resourcesOutOfLevel: _figure, ...spreads } = await this.spreads(clock);
    const leaders: Record<string, Record<string, number>> = {};
    const keys = [...this.#rowOf.keys()].sort(compareStrings);
    await inSlices(
      keys,
      clock,
      (key) => (leaders[key] = record(this.#leaders, this.#rowOf.get(key) ?? 0)),
      Math.max(1, Math.floor(NAMES_PER_SLICE / Math.max(1, shown.length))),
    );
    return {
      leaders,
      leadersTotal: record(this.#leaders, this.#totals),
      copiesTotal: record(this.#copies, this.#totals),
      ...spreads,
    };
  }

  async spreads(clock: Clock): Promise<SpreadFigures> {
    const { brokers, resources, policy } = this.#rows;
    const balance = new Balance(
      brokers,
      policy,
      (id) => this.#copies[this.#totals + (this.#numbers.get(id) ?? 0)] === 0,
    );
    const countsAt = (row = 0): [Int32Array, Int32Array] => [
      this.#leaders.subarray(row, row + brokers.length),
      this.#copies.subarray(row, row + brokers.length),
    ];
    await inSlices(
      resources,
      clock,
      (resource) => balance.add(resource, ...countsAt(this.#rowOf.get(resourceKey(resource)))),
      SPREADS_PER_SLICE,
    );
    return {
      ...balance.spreads(...countsAt(this.#totals)),
      minZonesPerShard: this.#minZones === Infinity ? 0 : this.#minZones,
      resourcesOutOfLevel: balance.outOfLevel,
    };
  }
}

function increment(counts: Int32Array, number: number): void {
  counts[number] = (counts[number] ?? 0) + 1;
}
