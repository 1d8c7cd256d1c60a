import type { Assignment } from '../shard/assignment.ts';
import { isLive, isServing, MODES, type Broker } from '../broker/broker.ts';
import { hasWorkerLabel } from '../broker/workers.ts';
import { mayHold } from '../resource/constraints.ts';
import { replacedAtMs, whyNoNewCopies } from '../broker/eligibility.ts';
import { resourceKey, splitShard } from '../fields/names.ts';
import { compareStrings } from '../fields/order.ts';
import type { Resource } from '../resource/resource.ts';
import type { PlacementSnapshot } from '../snapshot.ts';

/** The events that the passing of time alone causes. The codes are stable. */
export const DUE_EVENTS = [
  'restore',
  'maintenance_ends',
  'cordon_ends',
  'damping_ends',
  'pause_ends',
] as const;

/** A change that will happen at a set time unless somebody acts. No layout includes its moves yet. */
export interface DueRow {
  readonly event: (typeof DUE_EVENTS)[number];
  /** The id of a broker, or the key of a paused resource. */
  readonly name: string;
  readonly inMs: number;
  /** For a re-replication, the most copies that it will make. It is 0 for other events. */
  readonly copies: number;
  readonly detail: string;
}

const GETS_SHARDS = 'it may get shards again';
const AFTER_MODE = {
  maintenance: 'it may lead again',
  cordon: GETS_SHARDS,
  damping: 'it may get leaderships back',
} as const;

/**
 * Collects the changes that are due later. The caller adds the assignments one by one, so that it can spread
 * that work over several turns of the event loop.
 */
export class DueLater {
  readonly #rows: Pick<PlacementSnapshot, 'brokers' | 'policy' | 'stops' | 'nowMs'>;
  readonly #brokers: ReadonlyMap<string, Broker>;
  readonly #resources: ReadonlyMap<string, Resource>;
  /** The brokers that could take a copy. */
  readonly #open: readonly Broker[];
  /**
   * For each broker whose copies are still to be replaced: the number of its copies, and how many of those
   * have both a source and a destination.
   */
  readonly #awaited = new Map<string, { copies: number; replaceable: number }>();
  /** For each broker with a cap, how many more copies fit. */
  readonly #free = new Map<string, number>();
  /**
   * The brokers that could take one of the replacement copies. The set may be incomplete once it has a broker
   * without a cap, because capacity is then unlimited.
   */
  readonly #destinations = new Set<string>();

  constructor(rows: Pick<PlacementSnapshot, 'brokers' | 'resources' | 'policy' | 'stops' | 'nowMs'>) {
    const { brokers, resources, policy, nowMs } = rows;
    this.#rows = rows;
    this.#brokers = new Map(brokers.map((broker) => [broker.id, broker]));
    this.#open = brokers.filter((broker) => isLive(broker) && whyNoNewCopies(broker) === null);
    for (const broker of brokers) {
      if (broker.maxShards !== null) this.#free.set(broker.id, broker.maxShards);
      if (!isServing(broker) && replacedAtMs(broker, policy) > nowMs)
        this.#awaited.set(broker.id, { copies: 0, replaceable: 0 });
    }
    this.#resources = new Map(this.needsAssignments ? resources.map((row) => [resourceKey(row), row]) : []);
  }

  /** Whether the caller must add the assignments. They are needed only if a re-replication lies ahead. */
  get needsAssignments(): boolean {
    return this.#awaited.size > 0;
  }

  /** Counts the copies of one assignment. Call it once for each. */
  add({ shard, replicas, inSync }: Assignment): void {
    for (const id of replicas) {
      const free = this.#free.get(id);
      if (free !== undefined) this.#free.set(id, free - 1);
    }
    const tallies = replicas.flatMap((id) => this.#awaited.get(id) ?? []);
    const resource = tallies.length === 0 ? undefined : this.#resources.get(splitShard(shard).resource);
    if (resource === undefined) return;
    const present = replicas.filter((id) => isServing(this.#brokers.get(id)));
    const wanted = present.some((id) => inSync.includes(id))
      ? resource.replicationFactor - present.length
      : 0;
    let destinations = 0;
    for (const broker of this.#open) {
      if (wanted <= 0) break;
      if (replicas.includes(broker.id) || !mayHold(broker, resource)) continue;
      this.#destinations.add(broker.id);
      destinations = Math.min(wanted, destinations + 1);
      if (destinations === wanted && broker.maxShards === null) break;
    }
    for (const tally of tallies) {
      tally.copies++;
      if (destinations-- > 0) tally.replaceable++;
    }
  }

  /** Returns the changes that are due, the earliest first. */
  list(): DueRow[] {
    const { nowMs } = this.#rows;
    return [...this.#restores(), ...this.#endings()]
      .filter(({ atMs }) => atMs > nowMs)
      .map(({ event, name, atMs, copies, detail }) => ({
        event,
        name,
        inMs: Math.ceil(atMs - nowMs),
        copies,
        detail,
      }))
      .sort((a, b) => a.inMs - b.inMs || compareStrings(a.detail, b.detail));
  }

  #restores(): Timed[] {
    const { brokers, policy } = this.#rows;
    const capacity = [...this.#destinations].reduce(
      (sum, id) => sum + Math.max(0, this.#free.get(id) ?? Infinity),
      0,
    );
    return brokers.flatMap((broker): Timed[] => {
      const { copies: held = 0, replaceable = 0 } = this.#awaited.get(broker.id) ?? {};
      if (held === 0) return [];
      const copies = Math.min(replaceable, capacity);
      const own = held === 1 ? 'its copy' : `its ${held} copies`;
      const outcome =
        copies === 0
          ? `${own} should be replaced, but no broker can make a new one`
          : `new copies replace ${copies === held ? own : `${copies} of ${own}`}${policy.paused ? ' once placement resumes' : ''}`;
      const detail = `unless ${broker.id} returns, ${outcome}`;
      return [{ event: 'restore', name: broker.id, atMs: replacedAtMs(broker, policy), copies, detail }];
    });
  }

  #endings(): Timed[] {
    const { brokers, stops = [] } = this.#rows;
    const modes = brokers.filter(isServing).flatMap((broker) =>
      MODES.flatMap((mode): Timed[] => {
        const atMs = broker[mode]?.untilMs;
        const outcome = hasWorkerLabel(broker.labels) ? GETS_SHARDS : AFTER_MODE[mode];
        const detail = `the ${mode} of ${broker.id} ends, and ${outcome}`;
        return atMs === undefined
          ? []
          : [{ event: `${mode}_ends`, name: broker.id, atMs, copies: 0, detail }];
      }),
    );
    const pauses = stops.flatMap(({ name, untilMs: atMs }): Timed[] =>
      atMs === null
        ? []
        : [{ event: 'pause_ends', name, atMs, copies: 0, detail: `the pause of ${name} ends` }],
    );
    return [...modes, ...pauses];
  }
}

interface Timed extends Omit<DueRow, 'inMs'> {
  readonly atMs: number;
}
