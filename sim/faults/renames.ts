import { FAULTS_END_MS, RENAMED } from '../scenario.ts';
import type { RenameRequest } from '../targets/target.ts';
import type { SimRandom } from '../world/random.ts';
import type { Family } from './family.ts';
import { OPERATOR_MS } from './injector.ts';

/** The names that renames use. There are so few that the resources take each other's former names. */
const NAMES = [...RENAMED, 'r3'];
const RENAMES = 40;

/** An operator renames a resource. */
export interface RenameAction extends RenameRequest {
  readonly type: 'rename';
  readonly atMs: number;
}

/** Draws the renames of a run. */
export function drawRenames(random: SimRandom): RenameAction[] {
  return Array.from({ length: RENAMES }, () => {
    const [name = '', other = ''] = random.shuffle(NAMES);
    const atMs = Math.round(random.between(0, FAULTS_END_MS));
    return { type: 'rename', atMs, name, other, creates: random.chance(0.1) };
  });
}

export const RENAMING: Family<RenameAction> = {
  ownKinds: ['rename'],
  inject: {
    rename: (action, injector) => injector.operate((placement) => placement.rename(action, OPERATOR_MS)),
  },
};
