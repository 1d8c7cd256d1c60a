import { patched, type Policy } from '../../placement/index.ts';
import type { StateView } from '../state/index.ts';
import { idleRulesProblem } from './placement-rules.ts';
import { invalid, type Refusal } from './problem.ts';
import type { Command } from './types.ts';

/** Returns the policy after a command, or why it is refused. A dry run shows this, and applying the entry writes it. */
export function changedPolicy(
  { policy, policyRevision, brokers }: StateView,
  { expectedRevision, patch }: Extract<Command, { type: 'setPolicy' }>,
): Policy | Refusal {
  if (expectedRevision !== null && expectedRevision !== policyRevision) {
    return {
      code: 'conflict',
      message: `the policy is at revision ${policyRevision}, not ${expectedRevision}: read it again`,
    };
  }
  const idle = patch.leaderZones ? idleRulesProblem(patch, [...brokers.values()]) : null;
  return idle === null ? patched(policy, patch) : invalid(`policy leaderZones: ${idle}`);
}
