import {
  pauseFields,
  resourceKey,
  stopFields,
  tooManyStops,
  type Broker,
  type PauseChange,
  type Resource,
  type Stop,
} from '../../placement/model/index.ts';
import { fieldLimitProblem, reasonProblem } from './field-limits.ts';
import { parseShard, quote } from './names.ts';
import { invalid, over, type Problem } from './problem.ts';

export function pauseProblem(change: PauseChange): Problem | null {
  return fieldLimitProblem('pause:', pauseFields, change) ?? reasonProblem('pause:', change.reason);
}

/** Checks the stops of a cluster file against its rows. Returns null if they are valid. */
export function stopsProblem(
  { brokers, resources }: { readonly brokers: readonly Broker[]; readonly resources: readonly Resource[] },
  stops: readonly Stop[] = [],
): Problem | null {
  if (stops.length === 0) return null;
  const tooMany = tooManyStops(stops);
  if (tooMany !== null) return over(tooMany);
  const shards = new Map(resources.map((row) => [resourceKey(row), row.shards]));
  const exists = ({ scope, name }: Stop): boolean => {
    if (scope === 'all') return name === '';
    if (scope === 'broker') return brokers.some(({ id }) => id === name);
    if (scope === 'resource') return shards.has(name);
    const shard = parseShard(name);
    return shard !== null && shard.number < (shards.get(resourceKey(shard)) ?? 0);
  };
  const seen = new Set<string>();
  for (const [i, stop] of stops.entries()) {
    const { kind, scope, name, untilMs, reason } = stop;
    const what = `stops[${i}]:`;
    if (!exists(stop)) return invalid(`${what} ${quote(name)} names nothing of the scope ${scope}`);
    if (seen.add(`${kind} ${scope} ${name}`).size === i) return invalid(`${what} it is listed twice`);
    if ((kind === 'paused') === (untilMs === null))
      return invalid(`${what} a pause needs untilMs, and a cancellation has none`);
    if (kind === 'paused' && (scope === 'all' || scope === 'shard'))
      return invalid(`${what} a pause is of a broker or a resource; policy.paused pauses all moves`);
    const problem = fieldLimitProblem(what, stopFields, stop) ?? reasonProblem(what, reason);
    if (problem !== null) return problem;
  }
  return null;
}
