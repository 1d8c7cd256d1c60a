const TABLE = 'placement/model/features.ts';
const OPERATOR = String.raw`(?:[<>]=?|[!=]==)`;
const COMPARISON = new RegExp(
  String.raw`\bclusterVersion(?: \?\? [\w.]+\))? ${OPERATOR} (?!undefined)| ${OPERATOR} \(?[\w.#]*\bclusterVersion\b`,
);
const NUMBERED = /\bsince(?:: |\()\d/;

/** Returns a line for each place of a source file that compares a cluster version itself, or names one by its number. */
export function versionProblems(path: string, text: string): string[] {
  if (path === TABLE) return [];
  return text
    .split('\n')
    .flatMap((line, i) =>
      COMPARISON.test(line) || NUMBERED.test(line)
        ? [`${path}:${i + 1}: ask ${TABLE} by the name of the feature: hasFeature or versionOf`]
        : [],
    );
}
