// Reads what somebody has typed into the search box.
import type { Resource } from '../../../placement/model/index.ts';
import { searchTexts, type BrokerItem } from '../brokers/state.ts';
import { keyOf } from '../resources/state.ts';
import { compareNames, hasText, shortName } from '../ui/text.ts';

/** A text that names no resource is looked up as a key in each, if there are at most this many. */
const MAX_TRIED_RESOURCES = 8;

export interface Found {
  readonly brokers: readonly BrokerItem[];
  readonly resources: readonly Resource[];
  /** The keys of shards. */
  readonly shards: readonly string[];
  /** The keys whose owners are to be looked up. */
  readonly keys: readonly { readonly resource: string; readonly key: string }[];
}

/** Finds `b1` or `ord` by a part of a name, the shard `orders/3`, and the key in `orders user-42`. */
export function find(typed: string, brokers: readonly BrokerItem[], resources: readonly Resource[]): Found {
  const text = typed.trim();
  if (text === '') return { brokers: [], resources: [], shards: [], keys: [] };
  const named = (name: string): Resource[] => {
    const exact = resources.filter((row) => row.name === name || keyOf(row) === name);
    return exact.length > 0
      ? exact
      : resources.filter((row) => row.name.toLowerCase() === name.toLowerCase());
  };
  const byName = (a: string, b: string): number =>
    Number(b === text) - Number(a === text) || compareNames(a, b);
  const [, owner = '', number = ''] = /^(.+)\/(\d+)$/.exec(text) ?? [];
  const [, first = '', key = ''] = /^(\S+)\s+(.+)$/.exec(text) ?? [];
  const found = {
    brokers: brokers.filter((row) => hasText(searchTexts(row), text)).sort((a, b) => byName(a.id, b.id)),
    resources: resources
      .filter((row) => hasText([keyOf(row)], text))
      .sort((a, b) => byName(shortName(keyOf(a)), shortName(keyOf(b)))),
    shards: named(owner)
      .filter(({ shards }) => Number(number) < shards)
      .map((row) => `${keyOf(row)}/${Number(number)}`),
    keys: named(first).map((row) => ({ resource: keyOf(row), key })),
  };
  if (Object.values(found).some(({ length }) => length > 0) || resources.length > MAX_TRIED_RESOURCES)
    return found;
  return { ...found, keys: resources.map((row) => ({ resource: keyOf(row), key: text })) };
}
