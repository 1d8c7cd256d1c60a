import type { StateMachine } from '../../raft/index.ts';
import {
  commandsOf,
  decodeCommand,
  type BatchedResult,
  type Command,
  type RowResult,
} from '../../src/command/index.ts';
import type { CommandResult, StateView } from '../../src/state/index.ts';
import { restoringInSteps } from '../targets/taps.ts';

/** A shard and the generation that its row must have for a command to change it. */
interface Condition {
  readonly shard: string;
  readonly generation: number;
}

/**
 * Wraps a state machine and checks that a command which names a generation changes only a row of that
 * generation (`docs/concepts/guarantees.md`). Calls `fail` at a breach.
 */
export function checkConditions(
  machine: StateMachine,
  view: StateView,
  fail: (error: Error) => void,
): StateMachine {
  return {
    apply(entries) {
      const results: unknown[] = [];
      for (const entry of entries) {
        const command = entry.kind === 'command' ? decodeCommand(entry.data).command : null;
        const conditions = command === null ? [] : conditionsOf(command);
        // While an entry is partly applied, readers still see the state before it.
        const before = conditions.map(({ shard }) => view.assignments.get(shard)?.generation ?? 0);
        const finished = machine.apply([entry]);
        if (finished.length === 0) return results;
        const result = finished[0] as CommandResult | null;
        const rows = command !== null && result?.ok === true ? rowResultsOf(command, result.value) : [];
        const breach = findBreach(conditions, before, rows);
        if (breach !== null) fail(new Error(`unsafe: entry ${entry.index} ${breach}`));
        results.push(finished[0]);
      }
      return results;
    },
    get isPartWay() {
      return machine.isPartWay ?? false;
    },
    snapshot: () => machine.snapshot(),
    snapshotParts: () => machine.snapshotParts?.() ?? [machine.snapshot()].values(),
    restore: (data, index) => machine.restore(data, index),
    ...restoringInSteps(machine, () => {}),
  };
}

function conditionsOf(command: Command): Condition[] {
  if (command.type === 'batch') return commandsOf(command).flatMap(conditionsOf);
  if (command.type === 'placement') {
    return command.rows.map(({ shard, expect }) => ({ shard, generation: expect }));
  }
  if (command.type !== 'report' && command.type !== 'confirm') return [];
  return command.shards.map(({ shard, generation }) => ({ shard, generation }));
}

/** Returns the result for each of `conditionsOf`; `undefined` where its whole command was refused. */
function rowResultsOf(command: Command, value: unknown): readonly (RowResult | undefined)[] {
  if (command.type !== 'batch') return conditionsOf(command).length === 0 ? [] : (value as RowResult[]);
  return commandsOf(command).flatMap((each, i) => {
    const result = (value as BatchedResult[])[i];
    return result?.ok === true ? rowResultsOf(each, result.value) : conditionsOf(each).map(() => undefined);
  });
}

function findBreach(
  conditions: readonly Condition[],
  before: readonly number[],
  rows: readonly (RowResult | undefined)[],
): string | null {
  const written = new Set<string>();
  for (const [i, { shard, generation }] of conditions.entries()) {
    const row = rows[i];
    // Only the first accepted row of a shard is checked, because a second row in the same command builds on
    // the first.
    if (row?.result !== 'accepted' || written.has(shard)) continue;
    written.add(shard);
    if (generation !== before[i])
      return `is taken for ${shard} at generation ${before[i]}, it names ${generation}`;
  }
  return null;
}
