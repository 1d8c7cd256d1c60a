import {
  runPlan,
  type SimKit,
  type SimOperationRecord,
  type SimPlan,
  type SimResult,
} from '../../sim/index.ts';
import { checkLinearizable } from '../support/linearizability.ts';
import { registerModel } from '../support/register.ts';

/**
 * Says what is wrong with a history of registers. `null`: it is linearizable. A write with an unknown outcome
 * may always count as never done. So the first search leaves out such writes if no client ever saw their
 * values, which makes it fast. If that search fails, a compare-and-set may have failed because of one of
 * them, and the whole history is searched.
 */
export function judge(records: readonly SimOperationRecord[]): string | null {
  if (checkLinearizable(withoutUnseen(records), registerModel).ok) return null;
  const verdict = checkLinearizable(records, registerModel);
  return verdict.ok ? null : verdict.report;
}

/** Leaves out writes with an unknown outcome whose value no client ever saw. Values are unique. */
function withoutUnseen(records: readonly SimOperationRecord[]): SimOperationRecord[] {
  const seen = new Set<string>();
  for (const { input, returned } of records) {
    if (input.type === 'cas') seen.add(input.from);
    if (returned?.output.type === 'read' && returned.output.value !== null) seen.add(returned.output.value);
  }
  return records.filter(({ input, returned }) => {
    if (returned !== null || input.type === 'read') return true;
    return seen.has(input.type === 'write' ? input.value : input.to);
  });
}

export function play(plan: SimPlan, kit: SimKit): Promise<SimResult> {
  return runPlan(plan, { kit, judge });
}
