/** Ids up to this length are shown whole. */
const WHOLE_CHARS = 12;
const MAX_CHARS = 17;

/**
 * Returns a heading for each broker id, no two of them equal. Long ids lose the words that all of them begin or end
 * with, and then their middle.
 */
export function labelsOf(ids: readonly string[]): string[] {
  if (ids.every((id) => id.length <= WHOLE_CHARS)) return [...ids];
  const trimmed = withoutCommonWords(ids);
  const cut = trimmed.map(withoutMiddle);
  // A word between two gaps says too little, and so does a cut that hides the difference.
  const isClear = new Set(cut).size === ids.length && !trimmed.some((label) => /^….*…$/.test(label));
  return isClear ? cut : abbreviate(ids, MAX_CHARS);
}

/**
 * Shortens names to about `maxChars` by leaving out words, and never two names to the same text. Each name keeps the
 * words that tell it from the names most like it, then their neighbours and its own ends, as far as they fit.
 */
export function abbreviate(names: readonly string[], maxChars: number): string[] {
  if (names.every(({ length }) => length <= maxChars)) return [...names];
  const sorted = names.toSorted().map((name) => ({ name, words: name.split(/(?<=[-_.:/])/) }));
  const short = new Map(
    sorted.map(({ name, words }, n) => {
      const alike = [sorted[n - 1], sorted[n + 1]].flatMap((other) => other ?? []);
      const telling = alike.map((other) => words.findIndex((word, i) => word !== other.words[i]));
      return [name, name.length <= maxChars ? name : fitWords(words, telling, maxChars)];
    }),
  );
  const uses = new Map<string, number>();
  for (const text of short.values()) uses.set(text, (uses.get(text) ?? 0) + 1);
  return names.map((name) => (uses.get(short.get(name)!) === 1 ? short.get(name)! : name));
}

/** @param telling - the indexes of the words that must stay. */
function fitWords(words: readonly string[], telling: readonly number[], maxChars: number): string {
  const kept = new Set(telling.filter((i) => i >= 0));
  const focus = kept.size === 0 ? words.length - 1 : Math.max(...kept);
  kept.add(focus);
  const joined = (): string =>
    words
      .map((word, i) => (kept.has(i) ? word : '…'))
      .join('')
      .replaceAll(/[-_.:/]?…+/g, '…');
  const nearest = [...words.keys()].sort((a, b) => Math.abs(a - focus) - Math.abs(b - focus));
  for (const i of [focus - 1, 0, words.length - 1, ...nearest]) {
    if (i < 0 || kept.has(i)) continue;
    kept.add(i);
    if (joined().length > maxChars) kept.delete(i);
  }
  return joined();
}

function withoutCommonWords(ids: readonly string[]): string[] {
  const fronts = ids.map((id) => id.split(/(?<=[-_.:])/));
  const front = commonWords(fronts);
  const backs = fronts.map((words) =>
    words
      .slice(front)
      .join('')
      .split(/(?=[-_.:])/)
      .reverse(),
  );
  const back = commonWords(backs);
  return backs.map(
    (words) => `${front > 0 ? '…' : ''}${words.slice(back).reverse().join('')}${back > 0 ? '…' : ''}`,
  );
}

/** Counts the words that all lists begin with. Each list keeps at least one. */
function commonWords(lists: readonly (readonly string[])[]): number {
  const [first = []] = lists;
  if (lists.length < 2) return 0;
  return first.findIndex((word, i) => lists.some((words) => words[i] !== word || i === words.length - 1));
}

function withoutMiddle(text: string): string {
  const half = (MAX_CHARS - 1) / 2;
  return text.length <= MAX_CHARS ? text : `${text.slice(0, half)}…${text.slice(-half)}`;
}
