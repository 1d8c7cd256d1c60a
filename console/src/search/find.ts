// Reads what somebody has typed into the search box.
import { searchTexts, type BrokerItem } from '../brokers/state.ts';
import { isFound, keyOf, type Resource } from '../resources/state.ts';
import { compareNames, hasText, shortName } from '../ui/text.ts';

export interface Found {
  readonly brokers: readonly BrokerItem[];
  readonly resources: readonly Resource[];
  /** The keys of shards. */
  readonly shards: readonly string[];
  /** The resources that are named with a shard that they do not have. */
  readonly tooSmall: readonly Resource[];
  /** The keys whose owners are to be looked up. */
  readonly keys: readonly { readonly resource: string; readonly key: string }[];
}

/** Whether a text asks for the nodes: by that word, or by the id of one. */
export function findsNodes(typed: string, members: readonly { readonly id: string }[] = []): boolean {
  const text = typed.trim().toLowerCase();
  return (
    members.length > 0 &&
    ['node', 'nodes', 'quorum', ...members.map(({ id }) => id.toLowerCase())].includes(text)
  );
}

/**
 * Finds `b1` or `ord` by a part of a name, the shard `orders/3`, and the key in `orders user-42` or `orders/user-42`.
 * Every text has an owner in every resource, so a text counts as a key only after the name of one.
 */
export function find(typed: string, brokers: readonly BrokerItem[], resources: readonly Resource[]): Found {
  const text = typed.trim();
  if (text === '') return { brokers: [], resources: [], shards: [], tooSmall: [], keys: [] };
  const named = (name: string): Resource[] => {
    const exact = resources.filter((row) => row.name === name || keyOf(row) === name);
    return exact.length > 0
      ? exact
      : resources.filter((row) => row.name.toLowerCase() === name.toLowerCase());
  };
  const byName = (a: string, b: string): number =>
    Number(b === text) - Number(a === text) || compareNames(a, b);
  const matching = resources.filter((row) => isFound(row, text));
  const [, owner = '', number = ''] = /^(\S+)\/(\d+)$/.exec(text) ?? [];
  // A name may have slashes, so a slash begins a key only if the text is neither a name nor a shard.
  const mayBeKey = matching.length === 0 && named(owner).length === 0;
  const cuts = Array.from(text.matchAll(mayBeKey ? /\s+|\//g : /\s+/g), ({ 0: gap, index }) => ({
    first: text.slice(0, index),
    key: text.slice(index + gap.length),
  }));
  const { first = '', key = '' } =
    cuts.findLast((cut) => cut.key !== '' && named(cut.first).length > 0) ?? {};
  return {
    brokers: brokers.filter((row) => hasText(searchTexts(row), text)).sort((a, b) => byName(a.id, b.id)),
    resources: matching.sort((a, b) => byName(shortName(keyOf(a)), shortName(keyOf(b)))),
    shards: named(owner)
      .filter(({ shards }) => Number(number) < shards)
      .map((row) => `${keyOf(row)}/${Number(number)}`),
    tooSmall: named(owner).filter(({ shards }) => Number(number) >= shards),
    keys: named(first).flatMap((row) => readingsOf(key).map((each) => ({ resource: keyOf(row), key: each }))),
  };
}

/** Quotes around a key are most likely not a part of it, but they may be. */
function readingsOf(key: string): string[] {
  const [, , inner] = /^(["'])(.+)\1$/.exec(key) ?? [];
  return inner === undefined ? [key] : [inner, key];
}
