// Runs checks of `cluster health` for a scrape, so that an alert and the command never disagree.
import type { ControlNode } from '../node/index.ts';
import type { Clock } from '../platform/clock.ts';
import type { Conditions } from '../views/index.ts';
import { differingState, type MemberHashes } from './hashes.ts';
import { restoreChecks } from './restore.ts';
import { askConcerns, stateChecks } from './state.ts';
import { CHECKS, type CheckName } from './table.ts';
import { tokenChecks } from './tokens.ts';
import { twinChecks } from './twins.ts';

export const SCRAPED_CHECKS: readonly CheckName[] = (Object.keys(CHECKS) as CheckName[]).filter(
  (name) => 'isScraped' in CHECKS[name],
);

/** What a scrape has gathered already. */
interface Gathered {
  readonly node: ControlNode;
  readonly clock: Clock;
  readonly conditions: Conditions;
  /** The other members that have replied. */
  readonly peers: readonly MemberHashes[];
}

/** Returns the scraped checks that fail. Only the Raft leader has all facts at hand, so other nodes return none. */
export async function failingChecks(gathered: Gathered, timeoutMs: number): Promise<CheckName[]> {
  const { node, clock, conditions, peers } = gathered;
  const { role, ready } = node.raftStatus();
  if (role !== 'leader' || !ready) return [];
  const { appliedIndex, stateHash, hashAt } = node.state;
  const differing = differingState([{ id: node.nodeId, appliedIndex, stateHash, hashAt }, ...peers]);
  const [twins, concerns] = await Promise.all([twinChecks(node, timeoutMs), askConcerns(node, timeoutMs)]);
  const findings = [
    ...twins,
    ...(differing === null ? [] : [differing]),
    ...tokenChecks(node.state, clock.wallNow()),
    ...restoreChecks(node.state),
    ...(await stateChecks(gathered, concerns, conditions)),
  ];
  return SCRAPED_CHECKS.filter((check) => findings.some(({ name, ok }) => name === check && !ok));
}
