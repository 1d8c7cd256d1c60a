// A plan is written long after it was decided. This file has every rule by which a plan, or a step of it, is stale by then.
import { hasFeature } from '../../../placement/model/features.ts';
import {
  brokerRow,
  policyEvent,
  scopeFinder,
  splitShard,
  type LayoutHeader,
  type Stop,
} from '../../../placement/model/index.ts';
import type { PlacementRow } from '../../command/index.ts';
import type { Clock } from '../../platform/clock.ts';
import type { ResourceRow, StateView } from '../../state/index.ts';
import { placesNewShards, type LayoutCommand, type PlanEntry } from '../placement-rows.ts';

/** New shards are placed for at least this long, or as long as their planning took, before their plan can be stale, ms. */
const PLACE_AT_LEAST_MS = 3_000;

type Facts = Pick<StateView, 'brokers' | 'resources' | 'policy' | 'stops' | 'layout'>;

/** The facts on which a plan was decided. Values are compared, so an order that was taken back makes nothing stale. */
export class Premises {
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

  /** Whether the same brokers are up. */
  get hasSameBrokersUp(): boolean {
    const then = new Set(idsOfBrokersUp(this.#then));
    const now = idsOfBrokersUp(this.#state);
    return now.length === then.size && now.every((id) => then.has(id));
  }

  /** Whether this new layout would bring back moves that an operator has discarded since. */
  undoesDiscard(header: LayoutHeader | undefined): boolean {
    const then = this.#then.layout;
    const now = this.#state.layout;
    if (header === undefined || then === null || header.id === then.id) return false;
    return !then.discarded && now?.id === then.id && now.discarded;
  }

  /** Returns the part of a layout to propose now. The last part spares the cancellations that the layout has not seen. */
  sparing(part: LayoutCommand): LayoutCommand {
    if (part.last === null || !hasFeature(this.#state, 'laterCancellations')) return part;
    // A rename writes the old stops of its resource anew.
    const isRenamed = ({ scope, name }: Stop): boolean =>
      (scope === 'resource' && !this.#then.resources.has(name)) ||
      (scope === 'shard' && !this.#then.resources.has(splitShard(name).resource));
    const later = new Set(this.#newStops().filter((stop) => !isRenamed(stop)));
    const cancellations = this.#state.stops.filter(({ kind }) => kind === 'cancelled');
    const first = cancellations.findIndex((stop) => later.has(stop));
    return first < 0 ? part : { ...part, laterCancellations: cancellations.length - first };
  }

  /**
   * Returns a test of whether the rest of a plan is stale, from the given entry on. That is so if its layout undoes a discard.
   * It is also so if the plan places new shards and brokers have come or gone: the remaining shards would only be moved
   * again, and a failover would wait for all of them.
   */
  staleFrom(
    header: LayoutHeader | undefined,
    clock: Clock,
    planningMs: number,
  ): (entry: PlanEntry) => boolean {
    let placeUntilMs: number | undefined;
    return (entry) => {
      if (this.undoesDiscard(header)) return true;
      if (!placesNewShards(entry)) return false;
      // The time counts from the first entry with placements, so that every pass places some shards.
      placeUntilMs ??= clock.now() + Math.max(PLACE_AT_LEAST_MS, planningMs);
      return clock.now() >= placeUntilMs && !this.hasSameBrokersUp;
    };
  }

  /**
   * Returns the steps that are not stale. A step is stale if its row, its resource, one of its brokers, the policy or a
   * pause has changed.
   */
  holding(rows: readonly PlacementRow[]): PlacementRow[] {
    const now = this.#state;
    const then = this.#then;
    const hasSameBroker = comparing(then.brokers, now.brokers, brokerRow);
    const hasSameResource = comparing(then.resources, now.resources, withoutDescription);
    const keepsPace = this.#keepsPace();
    const newStop = scopeFinder(this.#newStops());
    const keepsRules = policyEvent(then.policy, now.policy) === null;
    const holds = (row: PlacementRow): boolean => {
      const current = now.assignments.get(row.shard);
      // A step that gives a shard a leader ignores pauses and slots, so a change to those does not make it
      // stale.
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

  #newStops(): Stop[] {
    const known = new Set(this.#then.stops);
    return this.#state.stops.filter((stop) => !known.has(stop));
  }

  /** Whether the policy, with its pause, is the same, and no layout has been discarded since. */
  #keepsPace(): boolean {
    const { layout, policy } = this.#state;
    const then = this.#then;
    const wasDiscarded = then.layout?.id === layout?.id && then.layout?.discarded === true;
    return isEqual(then.policy, policy) && (layout?.discarded !== true || wasDiscarded);
  }
}

function idsOfBrokersUp({ brokers }: Facts): string[] {
  return [...brokers.values()].filter(({ lifecycle }) => lifecycle !== 'down').map(({ id }) => id);
}

/** Returns a function that says whether a key has the same value in both tables. It compares each key once. */
function comparing<Row>(
  then: ReadonlyMap<string, Row>,
  now: ReadonlyMap<string, Row>,
  plannersPart: (row: Row) => object,
): (key: string) => boolean {
  const known = new Map<string, boolean>();
  return (key) => {
    const a = then.get(key);
    const b = now.get(key);
    if (a === b || a === undefined || b === undefined) return a === b;
    if (!known.has(key)) known.set(key, isEqual(plannersPart(a), plannersPart(b)));
    return known.get(key) === true;
  };
}

/** Returns the row without the fields that no decision of the planner reads. */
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
