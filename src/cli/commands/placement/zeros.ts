// Counts by resource and broker are nearly all zeros in a large cluster, so commands ask for those only to print them.
import { Option } from 'commander';
import { EvenkeelError } from '../../../errors.ts';
import type { Format } from '../../framework/output/output.ts';

export interface ZerosOptions {
  readonly omitZeros?: true;
}

export function omitZerosOption(): Option {
  return new Option('--omit-zeros', 'in JSON and YAML, leave out the brokers that lead none of a resource');
}

export function isForPeople(format: Format): boolean {
  return format === 'table' || format === 'wide';
}

/** Tables need no zeros, but JSON and YAML promise every count unless the user declines. */
export function omitsZeros(format: Format, { omitZeros }: ZerosOptions): boolean {
  return omitZeros === true || isForPeople(format);
}

/** Makes a call, with `omitZeros` if that is wanted. A node of 0.10.0 refuses the parameter, and is asked again without it. */
export async function readCounts<Answer>(
  omitZeros: boolean,
  call: (params: ZerosOptions) => Promise<Answer>,
): Promise<Answer> {
  try {
    if (omitZeros) return await call({ omitZeros });
  } catch (error) {
    if (!(error instanceof EvenkeelError) || error.code !== 'invalid_argument') throw error;
  }
  return call({});
}
