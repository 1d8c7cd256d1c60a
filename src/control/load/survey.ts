// Compares all shards over the same span, and decides which shards get a new load.
import { MAX_LOAD, splitShard } from '../../../placement/model/index.ts';
import type { Clock } from '../../platform/clock.ts';
import { inSlices, inTurns, nextTurn } from '../../platform/slices.ts';
import { sum } from '../../platform/sum.ts';
import type { AssignmentRow, StateView } from '../../state/index.ts';
import type { LoadBook } from './book.ts';
import { estimateMean, Noise, type Sample } from './noise.ts';
import { isBeyond, LEAST_FACTOR, type Span } from './trend.ts';

/**
 * A load that has changed by this small factor is written along with a larger change elsewhere, so that it
 * causes no layout of its own later.
 */
const ALONG = 1.1;
/** A measurement counts as precise if its standard error is at most this fraction of its value. */
const PRECISE = 0.07;
/** No more shards than this are compared at once, so that the Raft leader is never busy for long. */
const MOST_COMPARED = 20_000;
/** How many cohorts are judged before other work gets a turn. */
const COHORTS_PER_SLICE = 500;

/** The load that a shard is to get. */
export interface NewLoad {
  readonly row: AssignmentRow;
  readonly load: number;
  /** Whether the change is large enough to be written for its own sake. */
  readonly isDue: boolean;
}

interface ShardSample extends Sample {
  readonly row: AssignmentRow;
}

interface Sources {
  readonly state: StateView;
  readonly book: LoadBook;
  readonly clock: Clock;
}

/** Returns the new loads. The list is empty unless at least one change is large enough to be due. */
export async function survey(span: Span, sources: Sources): Promise<NewLoad[]> {
  const { book, clock } = sources;
  const found: NewLoad[] = [];
  for (const samples of await comparableSamples(span, sources)) {
    if (samples.length === MOST_COMPARED) await nextTurn(clock);
    const noise = new Noise(samples);
    const apart = await inTurns(noise.cohorts(samples), clock);
    const cohorts = keepTheirShares(apart) ? [samples] : apart;
    const judge = (cohort: readonly ShardSample[]): void => {
      const stored = sum(cohort.map(({ row }) => row.load ?? 0));
      const total = noise.newTotal(cohort, stored, { ...span, factor: ALONG });
      if (total === undefined) return;
      const loads = divide(total, cohort, { isAlone: cohorts.length === 1 });
      const believed = loads.filter(({ row, load }) => book.believes(row, span, load));
      if (2 * believed.length <= loads.length) return;
      const isDue = noise.newTotal(cohort, stored, span) !== undefined;
      for (const each of loads) found.push({ ...each, isDue });
    };
    await inSlices(cohorts, clock, judge, COHORTS_PER_SLICE);
  }
  return found.some(({ isDue }) => isDue) ? found : [];
}

/**
 * Whether the cohorts have all changed by about the same factor as the largest cohort. A stored load is a
 * measurement too, so its error sets a few shards apart for good. That error is too small to be written
 * while the traffic is steady, and a rise or fall of all traffic must not make it count.
 */
function keepTheirShares(cohorts: readonly (readonly ShardSample[])[]): boolean {
  const largest = cohorts.reduce((most, cohort) => (cohort.length > most.length ? cohort : most));
  if (!largest[0]!.row.load) return false;
  const factorOf = (cohort: readonly Sample[]): number =>
    sum(cohort.map(({ mean }) => mean)) / sum(cohort.map(({ weight }) => weight));
  const common = factorOf(largest);
  return !cohorts.some((cohort) => isBeyond([factorOf(cohort)], common, LEAST_FACTOR));
}

/**
 * Sorts the shards into sets that can be compared with each other. Resources with different constraints are
 * kept apart, because they may use different units of load. Shards without a stored load are kept apart too,
 * because they have no proportions to keep.
 */
async function comparableSamples(span: Span, { state, book, clock }: Sources): Promise<ShardSample[][]> {
  const constraints = new Map(
    [...state.resources].map(([key, row]) => [key, JSON.stringify(row.constraints ?? null)]),
  );
  const sets = new Map<string, ShardSample[]>();
  const full: ShardSample[][] = [];
  const nowMs = clock.now();
  await inSlices(state.assignments.list(), clock, (row) => {
    const blocks = book.blocks(row, span, nowMs);
    if (blocks === null) return;
    const key = `${Boolean(row.load)} ${constraints.get(splitShard(row.shard).resource)}`;
    if (sets.get(key)?.length === MOST_COMPARED) full.push(sets.get(key)!);
    if ((sets.get(key)?.length ?? MOST_COMPARED) === MOST_COMPARED) sets.set(key, []);
    const { mean, variance } = estimateMean(blocks);
    sets.get(key)!.push({ row, weight: row.load || 1, blocks, mean, variance });
  });
  return [...full, ...sets.values()];
}

/**
 * Divides a cohort's new total among its shards. Shards with stored loads keep their proportions. Shards that
 * get their first load get equal parts, unless they are known to differ and were measured precisely.
 */
function divide(
  total: number,
  cohort: readonly ShardSample[],
  { isAlone }: { readonly isAlone: boolean },
): Omit<NewLoad, 'isDue'>[] {
  const isFirst = !cohort[0]!.row.load;
  const isPrecise =
    sum(cohort.map(({ variance }) => variance)) <= sum(cohort.map(({ mean }) => (PRECISE * mean) ** 2));
  const weightOf = ({ mean, weight }: Sample): number => (isFirst && isPrecise && !isAlone ? mean : weight);
  const factor = total / sum(cohort.map(weightOf));
  // A cohort with stored loads needs six digits, because rounding to three would change its proportions.
  const digits = isFirst || cohort.length === 1 ? 3 : 6;
  return cohort.map((sample) => ({
    row: sample.row,
    load: Math.min(MAX_LOAD, Number((weightOf(sample) * factor).toPrecision(digits))),
  }));
}
