import type { PlacementSnapshot, Plan, Reports } from '../model/index.ts';
import { plan } from '../plan.ts';

/** @deprecated `simulate` and `planFile` need no planner. Release 0.0.0 took `{ plan, ...operator }`. */
export interface OlderPlanner {
  plan(snapshot: PlacementSnapshot, reports: Reports): Plan;
}

/** Throws for a `plan` of the caller's own: it would be ignored, because passes do not call `plan`. */
export function checkOlderPlanner(planner: OlderPlanner | undefined): void {
  if (planner === undefined || planner.plan === plan) return;
  throw new TypeError('a `plan` of your own cannot be simulated: pass `(rows) => ({ pass })` to simulate');
}
