import { resourceEvent } from '../../../placement/model/index.ts';
import { isOnlyMeasured, type Change, type ChangeSet } from '../../state/index.ts';

/** The settings of a resource that cause no new layout, but decide when a move starts. */
const READ_BY_WALK = ['minInSync', 'settleMs', 'movesPerBroker'] as const;

/**
 * Whether a revision may change the plan. New labels or protection of a resource do not. New loads and sizes
 * do not count either, because they come in many entries, and `LoadRecorder` asks for a pass after the last
 * entry.
 */
export function affectsPlan({ changes }: ChangeSet): boolean {
  return changes.length === 0 || !changes.every(isOnlyDescriptive);
}

function isOnlyDescriptive(change: Change): boolean {
  if (change.kind !== 'resource') return isOnlyMeasured(change);
  const { previous, resource } = change;
  return (
    READ_BY_WALK.every((key) => previous?.[key] === resource[key]) &&
    resourceEvent(previous, resource) === null
  );
}
