/** A word that is retired, and what is written instead. */
interface Retired {
  readonly pattern: RegExp;
  readonly instead: string;
  /** Only in comments and pages: the word is also a name that scripts depend on. */
  readonly inProse?: true;
}

/** One word for one thing, and the field's word where it has one (docs/reference/glossary.md). */
export const RETIRED: readonly Retired[] = [
  { pattern: /(?:\*\*?|\.) Answers\b/, instead: 'Returns' },
  { pattern: /\bmade good\b/i, instead: 'reverted, undone' },
  { pattern: /(?<!\bthere )\bis no (?!longer\b|more\b|one\b)\w+/i, instead: 'is not a valid …, is not a …' },
  { pattern: /\bno JSON\b/, instead: 'not valid JSON' },
  { pattern: /\banew\b/i, instead: 'again' },
  { pattern: /\bso many\b/i, instead: 'N, or the number itself' },
  { pattern: /\blevel-tables\b/, instead: 'leveldb-tables' },
  { pattern: /\bmakes? way\b/i, instead: 'makes capacity free' },
  { pattern: /\b(?:unled|barren|weary)\b/i, instead: 'leaderless, exhausted, budget spent' },
  { pattern: /\b(?:tenure|untold)\b/i, instead: 'leader term, pending registration' },
  { pattern: /(?<!control |control-|data |data-)\bplanes?\b/i, instead: 'node' },
  { pattern: /\btalks nonsense\b/i, instead: 'sent a malformed frame' },
  { pattern: /\b(?:fault|error)s? of (?:ours|our own)\b|\bown faults?\b/i, instead: 'internal error' },
  {
    pattern: /\((?:the )?contract,/,
    instead: 'the page of this repository, as in docs/reference/protocol.md',
  },
  { pattern: /\b[Ww]hoever\b/, instead: 'the caller, the client: name the actor' },
  {
    pattern: /(?<!promises? ha(?:s|ve) )\bsettled\b(?!\()/i,
    instead: 'balanced, resolved, flushed',
    inProse: true,
  },
  { pattern: /\bheld\b/i, instead: 'has a copy, deferred, pinned, kept', inProse: true },
  { pattern: /\bvector\b/i, instead: 'objective', inProse: true },
];

const COMMENT = /^\s*(?:\/\*\*|\*|\/\/)/;

/** Returns the prose of a line: a comment, or a line of a page, without its code. */
function proseOf(path: string, line: string): string {
  return path.endsWith('.md') || COMMENT.test(line) ? line.replaceAll(/`[^`]*`/g, '') : '';
}

/** The retired words of a text, a line each: empty where there are none. */
export function wordProblems(path: string, text: string): string[] {
  return text.split('\n').flatMap((line, i) =>
    RETIRED.flatMap(({ pattern, instead, inProse }) => {
      const found = pattern.exec(inProse === true ? proseOf(path, line) : line);
      return found === null ? [] : [`${path}:${i + 1}: "${found[0].trim()}" is retired: write ${instead}`];
    }),
  );
}
