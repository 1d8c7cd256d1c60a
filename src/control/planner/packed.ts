// Packs assignments and steps for the way between threads. There may be a million of them, and short lists in
// JSON are several times faster to pass than a structured clone of the objects.
import {
  assignmentFields,
  type Assignment,
  type AssignmentState,
  type Step,
  type Why,
} from '../../../placement/model/index.ts';
import { placeStep } from '../../../placement/walk/index.ts';

type PackedAssignment = readonly [
  shard: string,
  leader: string,
  replicas: string[],
  /** The in-sync set, or `null` if it is the same list as `replicas`. */
  inSync: string[] | null,
  generation: number,
  epoch: number,
  state: AssignmentState,
  failedMoves: number,
  /** The other fields that have a value. */
  rest: Partial<Assignment> | null,
];

const LISTED = ['shard', 'leader', 'replicas', 'inSync', 'generation', 'epoch', 'state', 'failedMoves'];
const OTHERS = Object.keys(assignmentFields).filter((key) => !LISTED.includes(key)) as (keyof Assignment)[];

/** Packs the fields of `Assignment`, and no other properties of the rows. */
export function packAssignments(rows: readonly Assignment[]): string {
  const packed = rows.map((row) => {
    const { shard, leader, replicas, inSync, generation, epoch, state, failedMoves } = row;
    const ownList = inSync === replicas ? null : inSync;
    return [shard, leader, replicas, ownList, generation, epoch, state, failedMoves, pickOtherFields(row)];
  });
  return JSON.stringify(packed);
}

function pickOtherFields(row: Assignment): Partial<Assignment> | null {
  let rest: Record<string, unknown> | null = null;
  for (const key of OTHERS) {
    const value = row[key];
    if (value !== undefined && value !== null) (rest ??= {})[key] = value;
  }
  return rest;
}

/**
 * Reverses `packAssignments`.
 *
 * @param share - returns one shared string for all equal broker ids, to save memory
 */
export function unpackAssignments(text: string, share: (id: string) => string): Assignment[] {
  // The lists are changed in place, because `Array.from` would give each room for 17 brokers.
  const shareAll = (ids: string[]): string[] => {
    for (let at = 0; at < ids.length; at++) ids[at] = share(ids[at]!);
    return ids;
  };
  return (JSON.parse(text) as PackedAssignment[]).map((packed) => {
    const [shard, leader, copies, inSync, generation, epoch, state, failedMoves, rest] = packed;
    const replicas = shareAll(copies);
    const row = {
      shard,
      leader: share(leader),
      replicas,
      inSync: inSync === null ? replicas : shareAll(inSync),
      generation,
      epoch,
      state,
      failedMoves,
      move: null,
    };
    return rest === null ? row : Object.assign(row, rest);
  });
}

type Need = Step['requires'][number];
type Placed = readonly [shard: string, replicas: readonly string[]];

/** The packed form of steps that all place new shards, with the same explanation. */
interface Placements {
  readonly why: Why;
  readonly needs: ReadonlyMap<string, Need>;
  /** The JSON of a list of `Placed`. */
  readonly placed: string;
}

export type PackedSteps = Placements | readonly Step[];

/**
 * Packs the steps if they are all plain placements, and otherwise returns them as they are. The steps must be
 * from one pass, so that all have the same condition on each broker.
 */
export function packSteps(steps: readonly Step[]): PackedSteps {
  const why = steps[0]?.why;
  const isPlain = (step: Step): boolean =>
    step.step === 'place' && step.aim === undefined && step.why === why;
  if (why === undefined || !steps.every(isPlain)) return steps;
  const needs = new Map<string, Need>();
  for (const { requires } of steps) for (const need of requires) needs.set(need.broker, need);
  return {
    why,
    needs,
    placed: JSON.stringify(steps.map(({ shard, next }): Placed => [shard, next.replicas])),
  };
}

export function unpackSteps(packed: PackedSteps): readonly Step[] {
  if (!('placed' in packed)) return packed;
  const { why, needs, placed } = packed;
  return (JSON.parse(placed) as Placed[]).map(([shard, replicas]) => {
    const requires = replicas.map((id) => needs.get(id) as Need);
    return placeStep(shard, replicas, requires, why);
  });
}
