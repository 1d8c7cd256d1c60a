import { hasFeature } from '../../../placement/model/index.ts';
import type { AppliedCommand, Fact } from './fact.ts';

/** Yields a fact for each draining broker that has lost its last copy, or that had none when its drain began. */
export function* finishedDrains({
  changes,
  state,
}: Pick<AppliedCommand<'placement'>, 'changes' | 'state'>): Iterable<Fact> {
  if (!hasFeature(state, 'drainEnds')) return;
  const emptied = new Set<string>();
  const consider = (id: string): void => {
    if (!state.copies.has(id) && state.brokers.get(id)?.drain === true) emptied.add(id);
  };
  for (const change of changes) {
    if (change.kind === 'assignment' || change.kind === 'removed')
      change.previous?.replicas.forEach(consider);
    else if (change.kind === 'broker' && change.previous?.drain === false) consider(change.broker.id);
  }
  for (const id of emptied) yield { event: 'drain_finished', brokers: [id] };
}
