import { brokerRow, policyEvent, scopeFinder, splitShard } from '../../../placement/model/index.ts';
import type { PlacementRow } from '../../command/index.ts';
import type { ResourceRow, StateView } from '../../state/index.ts';

type Facts = Pick<StateView, 'brokers' | 'resources' | 'policy' | 'stops' | 'layout'>;

/**
 * What a plan was decided on. A step is written long after that, and holds only if none of it has changed for its shard:
 * its row, its resource, its brokers, the policy or a pause. Values are compared, so an order that was taken back drops nothing.
 */
export class Basis {
  readonly #state: StateView;
  readonly #then: Facts;
  /** The shards of the steps that did not hold. A later step of the same shard builds on such a step. */
  readonly #overtaken = new Set<string>();

  /** Call it at the moment at which the planner reads the state. */
  constructor(state: StateView) {
    const { policy, stops, layout } = state;
    this.#state = state;
    this.#then = {
      policy,
      stops,
      layout,
      brokers: new Map(state.brokers),
      resources: new Map(state.resources),
    };
  }

  /** Returns the rows that still hold in the present state. */
  holding(rows: readonly PlacementRow[]): PlacementRow[] {
    const [now, then] = [this.#state, this.#then];
    const hasSameBroker = comparing(then.brokers, now.brokers, brokerRow);
    const hasSameResource = comparing(then.resources, now.resources, withoutDescription);
    const keepsPace = this.#keepsPace();
    const knownStops = new Set(then.stops);
    const newStop = scopeFinder(now.stops.filter((stop) => !knownStops.has(stop)));
    const keepsRules = policyEvent(then.policy, now.policy) === null;
    const holds = (row: PlacementRow): boolean => {
      const current = now.assignments.get(row.shard);
      // No pause and no slot holds a new leader back, so those are not what such a step was decided on.
      const givesLeader = row.step === 'place' || row.step === 'promote';
      return (
        (current?.generation ?? 0) <= row.expect &&
        hasSameResource(splitShard(row.shard).resource) &&
        row.next.replicas.every(hasSameBroker) &&
        (current?.replicas.every(hasSameBroker) ?? true) &&
        (givesLeader ? keepsRules : keepsPace && newStop(row.shard, endsOf(row)) === undefined)
      );
    };
    for (const row of rows) if (!holds(row)) this.#overtaken.add(row.shard);
    return rows.filter(({ shard }) => !this.#overtaken.has(shard));
  }

  /** Whether the policy, with its pause, is the same, and no layout has been discarded since. */
  #keepsPace(): boolean {
    const [{ layout, policy }, then] = [this.#state, this.#then];
    const wasDiscarded = then.layout?.id === layout?.id && then.layout?.discarded === true;
    return isEqual(then.policy, policy) && (layout?.discarded !== true || wasDiscarded);
  }
}

/** Returns a function that says whether a key has the same value in both tables. It compares each key once. */
function comparing<Row>(
  then: ReadonlyMap<string, Row>,
  now: ReadonlyMap<string, Row>,
  plannersPart: (row: Row) => object,
): (key: string) => boolean {
  const known = new Map<string, boolean>();
  return (key) => {
    const [a, b] = [then.get(key), now.get(key)];
    if (a === b || a === undefined || b === undefined) return a === b;
    if (!known.has(key)) known.set(key, isEqual(plannersPart(a), plannersPart(b)));
    return known.get(key) === true;
  };
}

/** Leaves out what no decision reads. */
function withoutDescription(row: ResourceRow): object {
  const { revision: _revision, labels: _labels, protected: _protected, ...rest } = row;
  return rest;
}

/** A move names the copy that it will drop from its start. */
function endsOf({ from, to, drops, next }: PlacementRow): Pick<PlacementRow, 'from' | 'to' | 'drops'> {
  return { from, to, drops: next.move?.drops ?? drops };
}

function isEqual(a: object, b: object): boolean {
  return a === b || JSON.stringify(a) === JSON.stringify(b);
}
