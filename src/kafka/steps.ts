import type { Partition, Replicas } from './model.ts';

/** A partition, with its replicas before and after a step. In an election both lists are the same. */
export interface Move extends Pick<Partition, 'topic' | 'partition'> {
  readonly from: Replicas;
  readonly to: Replicas;
}

/**
 * `reorder` copies nothing. `restore` replaces replicas on brokers that are down, and has no throttle. `election`
 * changes no replicas.
 */
export const STEP_KINDS = ['reorder', 'restore', 'copy', 'election'] as const;

/** One reassignment with its election, or an election alone. */
export interface Step {
  /** `3` for a batch, `elect-1` for an election. */
  readonly name: string;
  readonly kind: (typeof STEP_KINDS)[number];
  readonly moves: readonly Move[];
}

/** Everything that a run needs to know about a plan. */
export interface Steps {
  readonly steps: readonly Step[];
  /** The bytes that each broker may spend on copies in a second. */
  readonly throttleBytes: number;
  /** The brokers that must have no replica at the end. */
  readonly removed: readonly number[];
  /** The brokers that must lead nothing at the end. */
  readonly demoted: readonly number[];
  /** The most bytes of partitions that each broker may have, if the plan was made with `--capacity`. */
  readonly capacity?: ReadonlyMap<number, number>;
  /** Every topic of the listing, with its `TopicId` if that is known. */
  readonly topics: ReadonlyMap<string, string | null>;
}

export const DEFAULT_THROTTLE_BYTES = 50_000_000;

export function reversed(move: Move): Move {
  return { ...move, from: move.to, to: move.from };
}

export function topicsOf(moves: readonly Move[]): string[] {
  return [...new Set(moves.map(({ topic }) => topic))];
}

/**
 * Returns the plan that undoes this one: the batches reversed, the last first, and without the steps that
 * only elect.
 */
export function reversePlan(plan: Steps): Steps {
  const steps = plan.steps
    .filter(({ kind }) => kind !== 'election')
    .map(({ name, kind, moves }): Step => ({
      name,
      kind: kind === 'restore' ? 'copy' : kind,
      moves: moves.map(reversed),
    }));
  return { ...plan, steps: steps.reverse(), removed: [], demoted: [] };
}
