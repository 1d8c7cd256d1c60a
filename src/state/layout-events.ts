import { brokerEvent, policyEvent, resourceEvent, type Cause } from '../../placement/model/index.ts';
import type { Change } from './types.ts';

/** Returns the event with which a change asks for a new layout, or `null` if the current layout still holds. */
export function findLayoutEvent(change: Change): Cause | null {
  switch (change.kind) {
    case 'broker': {
      const { previous, broker } = change;
      const cause = brokerEvent(previous, broker);
      // An imported broker's first registration asks for no layout, since the import's layout already
      // includes that broker.
      const isExpected = previous?.imported === true && previous.lifecycle === broker.lifecycle;
      return isExpected && cause?.event === 'broker_registered' ? null : cause;
    }
    case 'brokerRemoved':
      return { event: 'broker_removed', broker: change.id };
    case 'resource':
      return resourceEvent(change.previous, change.resource);
    case 'resourceRemoved':
      return change.renamedTo === undefined ? { event: 'resource_deleted', resource: change.resource } : null;
    case 'policy':
      return change.previous === undefined ? null : policyEvent(change.previous, change.policy);
    case 'assignment':
    case 'removed':
    case 'stops':
    case 'layout':
      return null;
  }
}
