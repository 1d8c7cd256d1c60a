// This file keeps unwanted shards out of the health checks. A service may stop its last worker. If that
// worker returns without the resource, the shards stay on it and have nowhere to go. Nobody wants those
// shards, so they must fail no check.
import type { Concerns } from '../node/index.ts';
import type { Conditions, RulesRow } from '../views/index.ts';

interface Evidence {
  readonly rules: readonly RulesRow[];
  readonly concerns: Concerns | string;
}

/** Takes the shards of services without workers out of the counts of misplaced copies and blocked shards. */
export function withoutUnwanted(conditions: Conditions, { rules, concerns }: Evidence): Evidence {
  const isUnwanted = ({ resource, misplaced }: RulesRow): boolean =>
    misplaced > 0 && conditions.of(`${resource}/0`).condition === 'unwanted';
  const shards = rules.filter(isUnwanted).reduce((sum, { misplaced }) => sum + misplaced, 0);
  if (shards === 0) return { rules, concerns };
  return {
    rules: rules.map((row) => (isUnwanted(row) ? { ...row, misplaced: 0 } : row)),
    concerns: typeof concerns === 'string' ? concerns : withFewerBlocked(concerns, shards),
  };
}

function withFewerBlocked(concerns: Concerns, shards: number): Concerns {
  const counts = Object.entries(concerns.blocked.reasons)
    .map(([reason, count]) => [reason, reason === 'no_destination' ? count - shards : count] as const)
    .filter(([, count]) => count > 0);
  // The leader's example may be one of the unwanted shards.
  const example = counts.length === 0 ? null : 'see `evenkeel placement plan`';
  return { ...concerns, blocked: { reasons: Object.fromEntries(counts), example } };
}
