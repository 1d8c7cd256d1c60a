import type { LayoutHeader } from './layout.ts';

/** The parts of the objective, the most important first. `docs/reference/layouts.md` defines each. */
export const OBJECTIVE_PARTS = [
  'unmet',
  'leadersPerResource',
  'leaderTotals',
  'zoneViolations',
  'copiesPerResource',
  'zonesLost',
  'copyTotals',
] as const;

/** What a layout minimises. Each part is 0 at best. */
export type Objective = Readonly<Record<(typeof OBJECTIVE_PARTS)[number], number>>;

/** Returns the parts of the objective as a list, in the order in which a layout's header stores them. */
export function objectiveList(objective: Objective): number[] {
  return OBJECTIVE_PARTS.map((name) => objective[name]);
}

/** The reverse of `objectiveList`. */
export function namedObjective(list: readonly number[]): Objective {
  return Object.fromEntries(OBJECTIVE_PARTS.map((name, i) => [name, list[i]])) as Objective;
}

/** Returns a layout's objective with the names of its parts, or `null` without a layout. */
export function objectivePartsOf(layout: LayoutHeader | null): Record<'before' | 'after', Objective> | null {
  return (
    layout && {
      before: namedObjective(layout.objective.before),
      after: namedObjective(layout.objective.after),
    }
  );
}

/** Whether every broker leads its share, of each resource and in total. */
export function hasBalancedLeaders({ leadersPerResource, leaderTotals }: Objective): boolean {
  return leadersPerResource + leaderTotals === 0;
}

/**
 * The parts of the objective that depend on the rows alone, and so can be compared between layouts.
 * `zonesLost` is relative to the start of a layout, so the next layout resets it.
 */
export const LASTING_PARTS = OBJECTIVE_PARTS.filter((name) => name !== 'zonesLost');
