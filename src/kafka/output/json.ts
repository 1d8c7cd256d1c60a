import type { Partition } from '../model.ts';
import type { Move } from '../steps.ts';

/**
 * Returns reassignment JSON for Kafka's tool. It omits `log_dirs`, so a replica that stays keeps its
 * directory, and the broker chooses one for a new replica.
 */
export function reassignmentJson(moves: readonly Omit<Move, 'from'>[]): string {
  const partitions = moves.map(({ topic, partition, to }) => ({ topic, partition, replicas: to }));
  return listsJson({ version: 1, partitions });
}

export function electionJson(partitions: readonly Pick<Partition, 'topic' | 'partition'>[]): string {
  return listsJson({ partitions: partitions.map(({ topic, partition }) => ({ topic, partition })) });
}

/** Formats a document as JSON with each object of a list on its own line, which suits `grep` and `diff`. */
export function listsJson(document: object): string {
  const fields = Object.entries(document).map(
    ([key, value]: [string, unknown]) =>
      `"${key}":${Array.isArray(value) ? listJson(value) : JSON.stringify(value)}`,
  );
  return `{${fields.join(',')}}\n`;
}

/**
 * Formats a list with one object on each line. All objects begin with the same key, and splitting the text
 * there is much faster than stringifying each object.
 */
function listJson(items: readonly unknown[]): string {
  const text = JSON.stringify(items);
  const start = /^\[(\{"\w+":)/.exec(text)?.[1];
  return start === undefined ? text : `[\n${text.slice(1, -1).replaceAll(`,${start}`, `,\n${start}`)}\n]`;
}
