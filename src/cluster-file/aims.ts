import {
  afterMove,
  isLive,
  malformedAim,
  resourceKey,
  splitShard,
  withAim,
  type Aim,
  type Assignment,
  type LayoutHeader,
} from '../../placement/model/index.ts';
import type { ClusterRows, Problem } from '../command/index.ts';

type File = ClusterRows & { readonly layout?: LayoutHeader | undefined };

/** Finds the first aim that contradicts the rows of its file. The rows themselves must be valid. */
export function aimsProblem(file: File): Problem | null {
  const problemOf = aimCheck(file);
  for (const row of file.assignments) {
    const found = problemOf(row);
    if (found === null) continue;
    const advice = 'correct it, or remove "layout" and every "aim" (plan and simulate do so with --fresh)';
    return { code: 'invalid_argument', message: `assignment ${row.shard}: ${found}: ${advice}` };
  }
  return null;
}

/** Returns a function that says why the aim of a row does not fit the rest of the file, or `null`. */
export function aimCheck(file: Omit<File, 'assignments'>): (row: Assignment) => string | null {
  const brokers = new Map(file.brokers.map((row) => [row.id, row]));
  const factors = new Map(file.resources.map((row) => [resourceKey(row), row.replicationFactor]));
  const contradiction = (row: Assignment, aim: Aim): string | null => {
    if (file.layout === undefined) return 'it has an aim, but the file has no layout';
    if (withAim(row, aim).aim === undefined) return 'it has an aim, but has already reached that aim';
    const { leader, replicas } = afterMove(row);
    const takers = aim.replicas.filter(
      (id) => !row.replicas.includes(id) || (id === aim.leader && id !== leader),
    );
    const unfit = takers.find((id) => !isLive(brokers.get(id)));
    if (unfit !== undefined) return `its aim sends it to ${unfit}, which is ${brokers.get(unfit)?.lifecycle}`;
    const factor = factors.get(splitShard(row.shard).resource) ?? 0;
    const copies = aim.replicas.length;
    const isBetween =
      copies >= Math.min(factor, replicas.length) && copies <= Math.max(factor, replicas.length);
    return isBetween ? null : `its aim has ${copies} copies, but its replicationFactor is ${factor}`;
  };
  return (row) => (row.aim === undefined ? null : (malformedAim(row.aim) ?? contradiction(row, row.aim)));
}
