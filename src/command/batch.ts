import type { ErrorCode } from '../errors.ts';
import type { CommandOf } from './types.ts';

type Batch = CommandOf<'batch'>;

/** A command that can share its entry with others. */
export type Batchable = CommandOf<keyof Batch['commands'][number]>;

/** The result of one command of a batch. The value of the entry is a list of these. */
export type BatchedResult =
  /** `changes` is how many of the entry's changes this command has made. */
  | { readonly ok: true; readonly value: unknown; readonly changes: number }
  | { readonly ok: false; readonly code: ErrorCode; readonly message: string };

export function batchOf(commands: readonly Batchable[]): Batch {
  return { type: 'batch', commands: commands.map(({ type, ...fields }) => ({ [type]: fields })) };
}

/** Returns the commands of a valid batch, in order. */
export function commandsOf({ commands }: Batch): Batchable[] {
  return commands.flatMap((keyed) =>
    Object.entries(keyed).map(([type, fields]) => ({ type, ...fields }) as Batchable),
  );
}
