import {
  brokerSettings,
  isServing,
  policyFields,
  resourceFields,
  resourceKey,
} from '../../../placement/index.ts';
import { brokerRowFields, type BrokerRow } from '../../state/index.ts';
import { differences } from './differences.ts';
import type { Applied, Fact } from './fact.ts';

const { kind: _kind, name: _name, ...resourceValues } = resourceFields;
const ofBroker = differences({ ...brokerSettings, labels: brokerRowFields.labels });
const ofResource = differences(resourceValues);
const ofPolicy = differences(policyFields);

/** Records every broker, resource and policy that the command changed, with the fields that differ. */
export function* rowChanges({ changes, state }: Pick<Applied<never>, 'changes' | 'state'>): Iterable<Fact> {
  for (const change of changes) {
    if (change.kind === 'broker') {
      for (const fact of brokerFacts(change.previous, change.broker, state.timeMs))
        yield { ...fact, brokers: [change.broker.id] };
    } else if (change.kind === 'brokerRemoved') {
      yield { event: 'broker_removed', brokers: [change.id], detail: '' };
    } else if (change.kind === 'resource') {
      const event = change.previous === undefined ? 'resource_created' : 'resource_changed';
      const detail = ofResource(change.previous, change.resource);
      if (detail !== '' || event === 'resource_created')
        yield { event, resource: resourceKey(change.resource), detail };
    } else if (change.kind === 'resourceRemoved') {
      yield { event: 'resource_deleted', resource: change.resource, detail: '' };
    } else if (change.kind === 'policy') {
      const detail = ofPolicy(change.previous, change.policy);
      if (detail !== '') yield { event: 'policy_changed', detail };
    }
  }
}

function* brokerFacts(before: BrokerRow | undefined, after: BrokerRow, nowMs: number): Iterable<Fact> {
  const settings = ofBroker(before, after);
  if (before === undefined) {
    yield { event: 'broker_joined', detail: settings };
    return;
  }
  const detail = `incarnation ${after.incarnation}`;
  if (before.incarnation !== after.incarnation) {
    const hasCopies = before.imported || (after.storeId !== null && after.storeId === before.storeId);
    yield { event: 'broker_registered', detail: hasCopies ? detail : `${detail}, with no copy in sync` };
  } else if (before.lifecycle !== after.lifecycle && !isServing(after)) {
    const because = `it was silent for ${nowMs - (after.downSinceMs ?? nowMs)} ms`;
    yield after.lifecycle === 'down'
      ? { event: 'broker_down', detail, because }
      : { event: 'broker_left', detail };
  }
  if (before.drain !== after.drain)
    yield { event: after.drain ? 'broker_drained' : 'broker_undrained', detail: '' };
  if (settings !== '') yield { event: 'broker_changed', detail: settings };
}
