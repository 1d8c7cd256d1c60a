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
  return new Set(cut).size === ids.length ? cut : trimmed;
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
