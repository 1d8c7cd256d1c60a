const MAX_SUGGESTIONS = 3;

/** Returns the known words that a typing mistake in `word` explains best; none if all are too different. */
export function similar(word: string, known: readonly string[]): string[] {
  const limit = Math.min(3, Math.max(1, Math.floor(word.length / 3)));
  const typed = letters(word);
  const scored = [...new Set(known)]
    .filter((each) => Math.abs(letters(each).length - typed.length) <= limit)
    .map((each) => ({ each, edits: distance(typed, letters(each)) }));
  const least = scored.reduce((min, { edits }) => Math.min(min, edits), limit);
  const nearest = scored.filter(({ edits }) => edits === least).map(({ each }) => each);
  const found = nearest.length > 0 || word === '' ? nearest : known.filter((each) => each.startsWith(word));
  return found.slice(0, MAX_SUGGESTIONS);
}

/** Returns `did you mean b1 or b2?`, or null without a suggestion. */
export function didYouMean(words: readonly string[]): string | null {
  return words.length === 0 ? null : `did you mean ${words.join(' or ')}?`;
}

/** Normalises a word, so that `min_in_sync`, `min-in-sync` and `minInSync` compare as equal. */
function letters(word: string): string {
  return word.toLowerCase().replace(/[\s_-]/g, '');
}

/** The optimal string alignment distance: an edit inserts, deletes or replaces a letter, or swaps two neighbours. */
function distance(a: string, b: string): number {
  const width = b.length + 1;
  const edits = new Uint16Array((a.length + 1) * width);
  const at = (i: number, j: number): number => (i === 0 || j === 0 ? i + j : (edits[i * width + j] ?? 0));
  for (let i = 1; i <= a.length; i += 1) {
    for (let j = 1; j <= b.length; j += 1) {
      const isSwap = i > 1 && j > 1 && a[i - 1] === b[j - 2] && a[i - 2] === b[j - 1];
      edits[i * width + j] = Math.min(
        at(i - 1, j) + 1,
        at(i, j - 1) + 1,
        at(i - 1, j - 1) + Number(a[i - 1] !== b[j - 1]),
        isSwap ? at(i - 2, j - 2) + 1 : Infinity,
      );
    }
  }
  return at(a.length, b.length);
}
