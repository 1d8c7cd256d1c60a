import { patched, type Broker, type Policy } from '../../placement/model/index.ts';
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
  return idlePolicyRefusal(patch, brokers.values()) ?? patched(policy, patch);
}

/** Returns a refusal if the policy names leader zones that none of these brokers is in. */
export function idlePolicyRefusal(patch: Partial<Policy>, brokers: Iterable<Broker>): Refusal | null {
  const idle = patch.leaderZones ? idleRulesProblem(patch, [...brokers]) : null;
  return idle === null ? null : invalid(`policy leaderZones: ${idle}`);
}
