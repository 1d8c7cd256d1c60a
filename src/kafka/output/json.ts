import type { Partition } from '../model.ts';
import type { Move } from '../steps.ts';

/** Without `log_dirs`, a replica that stays keeps its directory, and the broker chooses one for a new replica. */
export function reassignmentJson(moves: readonly Omit<Move, 'from'>[]): string {
  const partitions = moves.map(({ topic, partition, to }) => ({ topic, partition, replicas: to }));
  return listsJson({ version: 1, partitions });
}

export function electionJson(partitions: readonly Pick<Partition, 'topic' | 'partition'>[]): string {
  return listsJson({ partitions: partitions.map(({ topic, partition }) => ({ topic, partition })) });
}

/** JSON with a line for each object of a list, which suits `grep` and `diff`. */
export function listsJson(document: object): string {
  const fields = Object.entries(document).map(
    ([key, value]: [string, unknown]) =>
      `"${key}":${Array.isArray(value) ? listJson(value) : JSON.stringify(value)}`,
  );
  return `{${fields.join(',')}}\n`;
}

/** The objects of a list begin with the same key. Breaking the text there is much faster than a call for each object. */
function listJson(items: readonly unknown[]): string {
  const text = JSON.stringify(items);
  const start = /^\[(\{"\w+":)/.exec(text)?.[1];
  return start === undefined ? text : `[\n${text.slice(1, -1).replaceAll(`,${start}`, `,\n${start}`)}\n]`;
}
