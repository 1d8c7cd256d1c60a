import { checkLinearizable, type Model, type Operation } from './linearizability.ts';

export type RegisterInput =
  | { readonly type: 'read' }
  | { readonly type: 'write'; readonly value: string }
  | { readonly type: 'cas'; readonly from: string; readonly to: string };

/**
 * `value`: what a read returned (`null`: nothing yet). `swapped`: whether a compare-and-set succeeded. A
 * write returns nothing.
 */
export type RegisterOutput =
  | { readonly type: 'read'; readonly value: string | null }
  | { readonly type: 'write' }
  | { readonly type: 'cas'; readonly swapped: boolean };

/** What a client saw of a register. */
export type RegisterOperation = Operation<RegisterInput, RegisterOutput>;

/** One register, empty at first, with read, write and compare-and-set. */
export const registerModel: Model<string | null, RegisterInput, RegisterOutput> = {
  initial: null,
  step(state, input, output) {
    if (input.type === 'read') {
      return output === null || (output.type === 'read' && output.value === state) ? { state } : undefined;
    }
    if (input.type === 'write') return { state: input.value };
    const swaps = state === input.from;
    if (output !== null && !(output.type === 'cas' && output.swapped === swaps)) return undefined;
    return { state: swaps ? input.to : state };
  },
  stateKey: (state) => (state === null ? 'null' : `=${state}`),
  describe(input, output) {
    const answer = output === null ? '?' : describeOutput(output);
    if (input.type === 'cas') return `cas ${input.from} to ${input.to} → ${answer}`;
    return input.type === 'read' ? `read → ${answer}` : `write ${input.value} → ${answer}`;
  },
};

function describeOutput(output: RegisterOutput): string {
  if (output.type === 'read') return output.value ?? 'nothing';
  return output.type === 'cas' ? String(output.swapped) : 'done';
}

/**
 * Says what is wrong with a history of registers. `null`: it is linearizable. A write with an unknown outcome
 * may always count as never done. So the first search leaves out such writes if no client ever saw their
 * values, which makes it fast. If that search fails, a compare-and-set may have failed because of one of
 * them, and the whole history is searched.
 */
export function judge(records: readonly RegisterOperation[]): string | null {
  if (checkLinearizable(withoutUnseen(records), registerModel).ok) return null;
  const verdict = checkLinearizable(records, registerModel);
  return verdict.ok ? null : verdict.report;
}

/** Leaves out writes with an unknown outcome whose value no client ever saw. Values are unique. */
function withoutUnseen(records: readonly RegisterOperation[]): RegisterOperation[] {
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
