import type { Assignment } from './assignment.ts';
import { hasFailed, soundCopies, withCopyFacts } from './copy-facts.ts';
import { withHome } from './home.ts';
import { withMeasures } from './measures.ts';
import { withAim } from './route.ts';
import type { DecidedStep } from './step.ts';

/**
 * The states of an assignment and every change between them. A live cluster makes these changes as it applies
 * the log (`src/apply/`), and a simulated cluster makes them at once (`placement/what-if/`).
 *
 *     place, promote, cut over ──▶ assigning ──confirm──▶ active ──fence──▶ draining ──cut over──▶ assigning
 *
 * If the leader registers again, the shard is `assigning` at a new epoch, whatever its state was. Each change
 * is one write, and raises the generation. A change also opens a new epoch if the leader, or the leader's
 * right to serve, changes.
 */
export type RowChange = Partial<Pick<Assignment, 'inSync' | 'state' | 'move'>>;

/** Returns the generation for a write that opens an epoch. The new epoch has the same number. */
export function nextEpoch(generation: number, epochFloor = 0): number {
  return Math.max(generation + 1, epochFloor);
}

/** Returns the row after a change, with a higher generation. The row's other properties are kept. */
export function rowAfterChange<Row extends Assignment>(
  row: Row,
  change: Partial<Row>,
  { opensEpoch, epochFloor }: { readonly opensEpoch: boolean; readonly epochFloor?: number },
): Row {
  const generation = opensEpoch ? nextEpoch(row.generation, epochFloor) : row.generation + 1;
  // V8 is several times slower at spreading two objects into one.
  return Object.assign({ ...row }, change, { generation, epoch: opensEpoch ? generation : row.epoch });
}

/**
 * Returns the row that results from writing a step. `current` is `undefined` for a new shard. A shard that
 * reaches its aim or its home loses that field.
 */
export function writeStep(
  current: Assignment | undefined,
  step: Pick<DecidedStep, 'shard' | 'opensEpoch' | 'next' | 'aim'>,
  {
    maxGeneration,
    epochFloor,
  }: {
    /**
     * The highest generation that any shard ever had. A new shard starts above this number, so that a
     * resource that is deleted and created again cannot be confused with the old resource.
     */
    readonly maxGeneration: number;
    /** The least epoch that the step may open. */
    readonly epochFloor?: number;
  },
): Assignment {
  const before = current?.generation ?? maxGeneration;
  const generation = current === undefined || step.opensEpoch ? nextEpoch(before, epochFloor) : before + 1;
  const { leader, replicas, inSync, state, failedMoves, failures, move } = step.next;
  const row: Assignment = {
    shard: step.shard,
    leader,
    replicas,
    inSync,
    generation,
    epoch: current === undefined || step.opensEpoch ? generation : current.epoch,
    state,
    failedMoves,
    ...(failures === undefined ? {} : { failures }),
    move,
    ...(current?.failed && { failed: current.failed }),
  };
  const isBack = leader === current?.home && leader !== current.leader;
  const isByHand = move?.reason === 'operator' && move.role === 'leader';
  const aimed = withAim(withMeasures(withCopyFacts(row, current), current), (current ?? step).aim);
  return withHome(aimed, isBack || isByHand ? undefined : current?.home);
}

/**
 * Returns the change for a leader that has confirmed the shard, and now serves. Failed copies, and those on brokers that
 * do not serve, leave the in-sync set, because the leader does not wait for them.
 */
export function changeAfterConfirmation(row: Assignment, serves: (broker: string) => boolean): RowChange {
  return { state: 'active', inSync: soundCopies(row).filter(serves) };
}

/**
 * Returns the absent or failed copies that a running leader may be waiting for before it confirms. After an unclean stop, it must first
 * compare its log with another copy in sync. The list is empty if one of those runs, or if there is none.
 */
export function awaitedCopies(
  row: Pick<Assignment, 'state' | 'leader' | 'inSync' | 'failedCopies'>,
  serves: (broker: string) => boolean,
): string[] {
  const { state, leader, inSync } = row;
  const works = (id: string): boolean => serves(id) && !hasFailed(row, id);
  if (state !== 'assigning' || !inSync.includes(leader) || !works(leader)) return [];
  const others = inSync.filter((id) => id !== leader);
  return others.some(works) ? [] : others;
}

/**
 * Returns the change for a leader's report that exactly these copies are in sync, or `null` if nothing
 * changes. A move counts as making progress when its destination first comes into sync.
 */
export function changeAfterSync(
  row: Assignment,
  copies: ReadonlySet<string>,
  nowMs: number,
): RowChange | null {
  const inSync = row.replicas.filter((id) => copies.has(id));
  if (inSync.length === row.inSync.length && inSync.every((id) => row.inSync.includes(id))) return null;
  const { move } = row;
  const arrived = move !== null && inSync.includes(move.to) && !row.inSync.includes(move.to);
  return { inSync, move: arrived ? { ...move, progressAtMs: nowMs } : move };
}

/**
 * Returns the change for a broker that has fallen silent or left. The broker's copy leaves the in-sync set if
 * another in-sync copy can acknowledge records without it. Otherwise the result is `null`, because the silent
 * copy still has every acknowledged record.
 */
export function changeAfterSilence(
  row: Assignment,
  broker: string,
  acknowledges: (copy: string) => boolean,
): RowChange | null {
  if (!row.inSync.includes(broker)) return null;
  return row.inSync.some((id) => id !== broker && acknowledges(id)) ? withoutCopy(row, broker) : null;
}

/** Removes the broker from the in-sync set. */
export function withoutCopy({ inSync }: Assignment, broker: string): RowChange {
  return { inSync: inSync.filter((id) => id !== broker) };
}

/**
 * Returns the change for a leader that has registered again with its data. The leader opens the shard at a
 * new epoch, which ends any fence.
 */
export function changeAfterReopening({ move }: Assignment): RowChange {
  return { state: 'assigning', move: move?.step === 'fenced' ? { ...move, step: 'staged' } : move };
}
