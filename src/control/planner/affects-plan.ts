import { resourceEvent } from '../../../placement/model/index.ts';
import { isOnlyMeasured, type Change, type ChangeSet } from '../../state/index.ts';

/**
 * Whether a revision may change the plan. New labels or protection of a resource do not. Loads and sizes come in many
 * entries, and `LoadRecorder` asks for a pass after the last.
 */
export function affectsPlan({ changes }: ChangeSet): boolean {
  return changes.length === 0 || !changes.every(isOnlyDescriptive);
}

function isOnlyDescriptive(change: Change): boolean {
  if (change.kind !== 'resource') return isOnlyMeasured(change);
  const { previous, resource } = change;
  return previous?.minInSync === resource.minInSync && resourceEvent(previous, resource) === null;
}
