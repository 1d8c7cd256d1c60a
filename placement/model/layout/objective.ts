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

/** The parts in order, as a layout's header stores them. */
export function objectiveList(objective: Objective): number[] {
  return OBJECTIVE_PARTS.map((name) => objective[name]);
}

/** The reverse of `objectiveList`. */
export function namedObjective(list: readonly number[]): Objective {
  return Object.fromEntries(OBJECTIVE_PARTS.map((name, i) => [name, list[i]])) as Objective;
}

/** A layout's objective with the names of its parts; `null` without a layout. */
export function objectivePartsOf(layout: LayoutHeader | null): Record<'before' | 'after', Objective> | null {
  return (
    layout && {
      before: namedObjective(layout.objective.before),
      after: namedObjective(layout.objective.after),
    }
  );
}

/** Whether every broker leads its share, of each resource and in total. */
export function hasLevelLeaders({ leadersPerResource, leaderTotals }: Objective): boolean {
  return leadersPerResource + leaderTotals === 0;
}

/** The parts that describe the rows alone. `zonesLost` compares them with the start of a layout, so the next one resets it. */
export const LASTING_PARTS = OBJECTIVE_PARTS.filter((name) => name !== 'zonesLost');
