import type { WhatIfAction } from '../../../placement/what-if/index.ts';
import type { Problem } from '../../command/index.ts';
import { EvenkeelError } from '../../errors.ts';
import { present, type Present } from '../schema.ts';

/** Reads the value of one kind of event. `name` is its place in the file, for errors. */
export type Reader = (value: unknown, name: string) => WhatIfAction;

/** Returns the settings that the patch gives a value. Throws if there are none. */
export function givenSettings<T extends object>(patch: T, name: string): Present<T> {
  const given = present(patch);
  if (Object.keys(given).length === 0) throw invalid(name, 'changes nothing: give at least one setting');
  return given;
}

export function throwIfProblem(name: string, problem: Problem | null): void {
  if (problem !== null) throw new EvenkeelError(problem.code, `${name}: ${problem.message}`);
}

export function invalid(name: string, message: string): EvenkeelError {
  return new EvenkeelError('invalid_argument', `${name}: ${message}`);
}
