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
  const fields = Object.entries(document).map(([key, value]: [string, unknown]) => {
    const text =
      Array.isArray(value) && typeof value[0] === 'object'
        ? `[\n${value.map((item) => JSON.stringify(item)).join(',\n')}\n]`
        : JSON.stringify(value);
    return `"${key}":${text}`;
  });
  return `{${fields.join(',')}}\n`;
}
