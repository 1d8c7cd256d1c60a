import { splitShard, type AimRow, type DecidedLayout, type Step } from '../../placement/model/index.ts';
import { MAX_PLACEMENT_ENTRY_BYTES, type PlacementRow, type CommandOf } from '../command/index.ts';
import type { StateView } from '../state/index.ts';
import type { OpenPlan } from './planner/host.ts';

export type PlacementCommand = CommandOf<'placement'>;
export type LayoutCommand = CommandOf<'layout'>;
export type PlanEntry = PlacementCommand | LayoutCommand;

export function placesNewShards(entry: PlanEntry): boolean {
  return entry.type === 'placement' && entry.rows.every(({ step }) => step === 'place');
}

/** Returns a planner's step as the log stores it, or `null` if the shard's resource was deleted. */
export function toPlacementRow(step: Step, state: StateView): PlacementRow | null {
  const resource = state.resources.get(splitShard(step.shard).resource);
  if (resource === undefined) return null;
  // The fields are listed one by one, because copying the step with a rest pattern is several times slower in
  // V8.
  const row = {
    step: step.step,
    shard: step.shard,
    role: step.role,
    from: step.from,
    to: step.to,
    drops: step.drops,
    reason: step.reason,
    copies: step.copies,
    expect: step.expect,
    requires: step.requires,
    opensEpoch: step.opensEpoch,
    next: step.next,
    resourceRevision: resource.createdRevision,
    rule: step.why.rule,
    detail: step.why.detail,
  } satisfies Required<Omit<PlacementRow, 'aim'>>;
  return step.aim === undefined ? row : { ...row, aim: step.aim };
}

/**
 * Returns the entry with the deadlines of its new moves and fences counted from now. The planned times may be
 * too early, because a step can be written long after its pass began.
 */
export function writtenAt(entry: PlacementCommand, nowMs: number): PlacementCommand {
  const rows = entry.rows.map((row) => {
    const { step, next } = row;
    const starts = step === 'stage' || step === 'join';
    if (next.move === null || !(starts || step === 'wait' || step === 'fence')) return row;
    const move = { ...next.move, progressAtMs: nowMs, ...(starts && { startedAtMs: nowMs }) };
    return { ...row, next: { ...next, move } };
  });
  return { ...entry, rows };
}

/**
 * The most rows that a pass puts into one entry. The log allows 500, but applying 100 rows already takes
 * about 5 ms of the thread that runs Raft, and that thread may apply several entries in a row.
 */
export const ROWS_PER_ENTRY = 100;

/** Yields the entries of a plan. The layout comes first, so that a next leader never finds steps without their layout. */
export async function* generateEntries(
  { summary: { decided }, aims, slices }: OpenPlan,
  state: StateView,
): AsyncGenerator<PlanEntry, void> {
  if (decided !== null) yield* generateLayoutEntries(decided, aims);
  yield* generateStepEntries(slices, state);
}

/**
 * Yields the entries that write a plan, in the order of its steps. Reads the next slice only when an entry needs
 * rows.
 */
export async function* generateStepEntries(
  slices: AsyncIterable<readonly Step[]> | Iterable<readonly Step[]>,
  state: StateView,
  mostRows = ROWS_PER_ENTRY,
): AsyncGenerator<PlacementCommand, void> {
  const batcher = new RowBatcher<PlacementRow>(0, mostRows);
  for await (const slice of slices) {
    for (const step of slice) {
      const row = toPlacementRow(step, state);
      // Skip the step if its resource has been deleted since the plan was made.
      const full = row === null ? null : batcher.add(row);
      if (full !== null) yield { type: 'placement', rows: full };
    }
  }
  const rest = batcher.flush();
  if (rest !== null) yield { type: 'placement', rows: rest };
}

/** Yields the entries that write a layout. The last entry has the header. */
async function* generateLayoutEntries(
  last: Omit<DecidedLayout, 'aims'>,
  slices: AsyncIterable<readonly AimRow[]>,
): AsyncGenerator<LayoutCommand, void> {
  const batcher = new RowBatcher<AimRow>(encodedBytesAtMost(last));
  let part = 0;
  for await (const slice of slices) {
    for (const aim of slice) {
      const aims = batcher.add(aim);
      if (aims !== null) yield { type: 'layout', part: part++, aims, last: null };
    }
  }
  yield { type: 'layout', part, aims: batcher.flush() ?? [], last };
}

/** Groups rows into entries, in order. No entry exceeds its number of rows, or 256 KiB. */
export class RowBatcher<Row extends object> {
  readonly #mostBytes: number;
  readonly #mostRows: number;
  #rows: Row[] = [];
  #bytes = 0;

  /** @param reservedBytes - the space in each entry that is needed for something other than rows */
  constructor(reservedBytes = 0, mostRows = ROWS_PER_ENTRY) {
    this.#mostRows = mostRows;
    this.#mostBytes = MAX_PLACEMENT_ENTRY_BYTES - ENTRY_OVERHEAD_BYTES - reservedBytes;
  }

  /** Adds a row. Returns the rows of the finished entry if this row did not fit into it, else `null`. */
  add(row: Row): Row[] | null {
    const bytes = encodedBytesAtMost(row);
    const full =
      this.#rows.length === this.#mostRows || this.#bytes + bytes > this.#mostBytes ? this.flush() : null;
    this.#rows.push(row);
    this.#bytes += bytes;
    return full;
  }

  flush(): Row[] | null {
    if (this.#rows.length === 0) return null;
    const rows = this.#rows;
    this.#rows = [];
    this.#bytes = 0;
    return rows;
  }
}

/** The bytes that an entry needs for its fields other than the rows. */
const ENTRY_OVERHEAD_BYTES = 256;

/**
 * Returns an upper bound of the row's size in MessagePack. It measures the JSON, which needs at least as many
 * bytes for each key, string and integer.
 */
function encodedBytesAtMost(row: object): number {
  return Buffer.byteLength(JSON.stringify(row)) + NUMBER_SLACK_BYTES;
}

/**
 * Extra bytes for each row, because a fraction may take 3 bytes in JSON but takes 9 in MessagePack. A row has
 * at most 6 fractions.
 */
const NUMBER_SLACK_BYTES = 64;
