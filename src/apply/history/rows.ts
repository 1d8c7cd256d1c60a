import {
  hasFeature,
  policyFields,
  policyInForce,
  policyOfLog,
  resourceFields,
  resourceKey,
  type Policy,
  type Resource,
} from '../../../placement/model/index.ts';
import { brokerFacts } from './brokers.ts';
import { differences } from './differences.ts';
import type { Fact, Written } from './fact.ts';

const { kind: _kind, name: _name, id: _id, ...resourceValues } = resourceFields;
const ofResource = differences(resourceValues);
const ofPolicy = differences(policyFields);

/** Records every broker, resource and policy that the command changed, with the fields that differ. */
export function* rowChanges({ changes, state }: Written): Iterable<Fact> {
  for (const change of changes) {
    if (change.kind === 'broker') {
      for (const fact of brokerFacts(change.previous, change.broker, state.timeMs))
        yield { ...fact, brokers: [change.broker.id] };
    } else if (change.kind === 'brokerRemoved') {
      yield { event: 'broker_removed', brokers: [change.id] };
    } else if (change.kind === 'resource') {
      const event = change.previous === undefined ? 'resource_created' : 'resource_changed';
      const fields = ofResource(change.previous, change.resource);
      if (fields.length > 0 || event === 'resource_created')
        yield { event, resource: resourceKey(change.resource), detail: ['fields', ...fields] };
    } else if (change.kind === 'resourceRemoved') {
      yield { event: 'resource_deleted', resource: change.resource };
    } else if (change.kind === 'policy') {
      const shown = hasFeature(state, 'unrecordedDefault') ? withDampingDefault : policyOfLog;
      const fields = ofPolicy(change.previous && shown(change.previous), shown(change.policy));
      if (fields.length > 0) yield { event: 'policy_changed', detail: ['fields', ...fields] };
    }
  }
}

/** The Raft leader stores the default of `dampAfterDowns` by itself, which changes nothing for an operator. */
function withDampingDefault(policy: Policy): Policy {
  return policyOfLog({ ...policy, dampAfterDowns: policyInForce(policy).dampAfterDowns });
}

/** Returns the facts of a rename: one for each name, so that a search for either name finds it. */
export function renameFacts({ kind, name }: Pick<Resource, 'kind' | 'name'>, to: string): Fact[] {
  return [
    { event: 'resource_renamed', resource: resourceKey({ kind, name }), detail: ['renamedTo', to] },
    { event: 'resource_renamed', resource: resourceKey({ kind, name: to }), detail: ['renamedFrom', name] },
  ];
}
