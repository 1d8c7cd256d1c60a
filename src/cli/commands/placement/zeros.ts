// Counts by resource and broker are nearly all zeros in a large cluster, so commands ask for those only to print them.
import { Option } from 'commander';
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
