import { splitShard } from './names.ts';

/** Compares by UTF-16 code units: the result is the same on every machine, whatever its locale. */
export function compareStrings(a: string, b: string): number {
  return a < b ? -1 : a > b ? 1 : 0;
}

/** Compares by resource, then by number: shard 2 comes before shard 10. */
export function compareShards(a: string, b: string): number {
  const x = splitShard(a);
  const y = splitShard(b);
  return compareStrings(x.resource, y.resource) || x.number - y.number;
}
