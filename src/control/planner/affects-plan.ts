import { resourceEvent } from '../../../placement/model/index.ts';
import type { Change, ChangeSet } from '../../state/index.ts';

/** Whether a revision may change the plan. New labels or protection of a resource do not. */
export function affectsPlan({ changes }: ChangeSet): boolean {
  return changes.length === 0 || !changes.every(isOnlyDescriptive);
}

function isOnlyDescriptive(change: Change): boolean {
  if (change.kind !== 'resource') return false;
  const { previous, resource } = change;
  return previous?.minInSync === resource.minInSync && resourceEvent(previous, resource) === null;
}
