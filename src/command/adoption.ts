import {
  awaitedCopies,
  findHolder,
  hasFailed,
  hasFeature,
  isServing,
  splitShard,
  type Versioned,
} from '../../placement/model/index.ts';
import { noneNamed } from '../errors.ts';
import type { StateView } from '../state/index.ts';

interface Refusal {
  readonly code: 'not_found' | 'refused';
  readonly message: string;
}

/** The `rule` of the decision by which an operator has adopted a copy. */
export const ADOPTED = 'adopted';

/** Returns why the copy of a broker may not become the leader of a shard by adoption, or `null` if it may. */
export function adoptionProblem(
  state: Pick<StateView, 'assignments' | 'brokers' | 'resources'> & Versioned,
  { shard, broker }: { readonly shard: string; readonly broker: string },
): Refusal | null {
  const row = state.assignments.get(shard);
  if (row === undefined) return { code: 'not_found', message: `${shard} has no assignment` };
  const from = state.brokers.get(broker);
  if (from === undefined) return { code: 'not_found', message: noneNamed('broker', broker) };
  if (state.resources.get(splitShard(shard).resource)?.durable !== true)
    return refused(`${shard} is not durable, so any broker may lead it: there is no log to adopt`);
  const serves = (id: string): boolean => isServing(state.brokers.get(id)) && !hasFailed(row, id);
  const holder = findHolder(row, serves);
  const waits = hasFeature(state, 'comparedLeaders') && awaitedCopies(row, serves).length > 0;
  if (waits && broker !== holder)
    return refused(
      `${shard}: ${row.leader} runs with a copy in sync: adopt that one, or stop ${row.leader} first`,
    );
  if (!waits && holder !== undefined)
    return refused(`${shard}: ${holder} has all records, so no copy needs to be adopted`);
  if (from.imported || !isServing(from) || from.shutdown !== undefined)
    return refused(`broker ${broker} is not running: start it on its data directory, then adopt its copy`);
  if (hasFailed(row, broker))
    return refused(`${shard}: ${broker} reports its copy as failed: repair that copy, or adopt another`);
  return null;
}

function refused(message: string): Refusal {
  return { code: 'refused', message };
}
