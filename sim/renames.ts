import { resourceRow } from '../placement/model/index.ts';
import type { LocalNode } from '../src/node/index.ts';
import { shardIdOf, type AssignmentRow } from '../src/state/index.ts';
import { FAULTS_END_MS } from './draw-actions.ts';
import type { OperatorAction } from './plan.ts';
import type { SimRandom } from './random.ts';

/** The first names of the resources that are renamed. They are no registers, because a rename changes the revision. */
export const RENAMED = ['r1', 'r2'] as const;
/** With so few names, the resources pass through each other's names. */
const NAMES = [...RENAMED, 'r3'];
const RENAMES = 40;
/** A new resource may take a name that has just become free, until there are this many. */
const MOST_RESOURCES = 3;

/** Draws the renames of a run. */
export function drawRenames(random: SimRandom): OperatorAction[] {
  return Array.from({ length: RENAMES }, () => {
    const [name = '', other = ''] = random.shuffle(NAMES);
    const atMs = Math.round(random.between(0, FAULTS_END_MS));
    return { type: 'rename', atMs, name, other, creates: random.chance(0.1) };
  });
}

/** Gives a resource the other name. If that is taken, the two resources swap their names. */
export async function rename(
  node: LocalNode,
  { name, other, creates }: Extract<OperatorAction, { type: 'rename' }>,
  deadlineMs: number,
): Promise<void> {
  const { resources, appliedIndex } = node.state;
  const count = [...resources.keys()].filter((key) => key.startsWith('stream:r')).length;
  const row = resources.get(`stream:${name}`);
  if (row === undefined || count < RENAMED.length) return;
  const move = (from: string, to: string): Promise<unknown> =>
    node.propose(
      { type: 'renameResource', kind: 'stream', name: from, to, expectedRevision: null },
      { deadlineMs },
    );
  if (resources.has(`stream:${other}`)) {
    const spare = `r-${appliedIndex}`;
    await Promise.all([move(other, spare), move(name, other), move(spare, name)]);
    return;
  }
  await move(name, other);
  if (!creates || count >= MOST_RESOURCES) return;
  const { id: _id, ...resource } = resourceRow(row);
  await node.propose({ type: 'createResource', resource }, { deadlineMs });
}

/** The checks follow a shard by its id, as brokers do. */
export function byId(row: AssignmentRow): AssignmentRow {
  return row.resourceId === undefined ? row : { ...row, shard: shardIdOf(row) };
}
