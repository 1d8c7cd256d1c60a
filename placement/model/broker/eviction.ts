import type { Assignment } from '../shard/assignment.ts';
import { hasFailed } from '../shard/copy-facts.ts';
import { isServing, type Broker } from './broker.ts';
import { compareStrings } from '../fields/order.ts';
import type { Resource } from '../resource/resource.ts';
import { strandedText } from './reach.ts';
import { withoutCondition } from './shutdown.ts';

/** How long a broker that was evicted as unresponsive may not register, ms. */
export const UNRESPONSIVE_EVICTION_MS = 600_000;
/** The text of an eviction's cost names at most this many shards for each kind of harm. */
const MOST_NAMED = 10;

/**
 * Returns the row of a broker after its eviction at `nowMs` (cluster time). The broker's last lease began
 * before that time.
 */
export function evicted<Row extends Broker>(
  broker: Row,
  why: NonNullable<Broker['evicted']>,
  nowMs: number,
): Row {
  const ended = broker.shutdown === 'stopped' ? broker : withoutCondition(broker);
  return { ...ended, lifecycle: 'left', downSinceMs: broker.downSinceMs ?? nowMs, evicted: why };
}

/** Returns the row of a broker that may register again. */
export function readmitted<Row extends Broker>({ evicted: _why, ...broker }: Row): Row {
  return broker as Row;
}

/**
 * Returns the cluster time (ms) from which the broker may register again. An eviction by an operator lasts
 * until an operator ends it.
 */
export function admittedFromMs({ evicted: why, downSinceMs }: Broker): number {
  if (why === undefined) return 0;
  return why === 'operator' ? Infinity : (downSinceMs ?? 0) + UNRESPONSIVE_EVICTION_MS;
}

/**
 * Returns why the cluster must not evict another broker by itself now, or `null`. The cluster evicts one
 * broker at a time, so that a fault that all brokers share cannot evict them all.
 */
export function evictionUnderWay(
  brokers: Iterable<Broker>,
  hasCopies: (id: string) => boolean,
): string | null {
  const [other] = [...brokers]
    .filter(({ id, evicted: why }) => why === 'unresponsive' || (why === 'operator' && hasCopies(id)))
    .map(({ id }) => id)
    .sort(compareStrings);
  return other === undefined ? null : `${other} is evicted already`;
}

/** Collects the shards that depend on a broker which is to be evicted. */
export class EvictionCost {
  readonly #broker: string;
  readonly #isUnreachable: boolean;
  readonly #isUp: (broker: string) => boolean;
  readonly #lastCopies: string[] = [];
  readonly #belowMinimum: string[] = [];

  /**
   * @param unheard The brokers that have missed their lease. Their copies do not count as available, and
   * neither do the copies on a broker that is stopping or whose disk has failed.
   */
  constructor(
    broker: string,
    brokers: ReadonlyMap<string, Broker>,
    unheard: ReadonlySet<string> = new Set(),
  ) {
    this.#broker = broker;
    this.#isUnreachable = brokers.get(broker)?.unreachable === true;
    this.#isUp = (id) => {
      const other = brokers.get(id);
      return (
        isServing(other) && !unheard.has(id) && other?.disk !== 'failed' && other?.shutdown === undefined
      );
    };
  }

  /** Counts one shard of the broker. */
  add(row: Assignment, { durable, minInSync = 1 }: Resource): void {
    const { shard, inSync, eligible = [] } = row;
    // A shard with an eligible copy takes no appends as it is, and that copy can lead it unless it has failed.
    if (!inSync.includes(this.#broker) || eligible.some((id) => this.#isUp(id) && !hasFailed(row, id)))
      return;
    const others = inSync.filter((id) => id !== this.#broker && this.#isUp(id)).length;
    if (others === 0 && durable) this.#lastCopies.push(shard);
    else if (minInSync > 1 && others < minInSync) this.#belowMinimum.push(shard);
  }

  /** Why the eviction is refused unless it is forced, or `null` if the eviction endangers no shard. */
  get refusal(): string | null {
    if (this.#isUnreachable && this.#lastCopies.length > 0)
      return `${strandedText(this.#broker, named(this.#lastCopies))}. A drain hands over each shard whose leader knows of a complete copy; "force" evicts it anyway`;
    return this.text && `${this.text}. Drain it instead, or evict it and give "force"`;
  }

  /** A sentence about the shards that the eviction endangers, or `null` if there are none. */
  get text(): string | null {
    const lines = [
      [
        this.#lastCopies,
        `${this.#broker} has the last copy in sync of`,
        'no broker serves those records without it',
      ],
      [
        this.#belowMinimum,
        `${this.#broker} is needed for the minInSync of`,
        'appends fail until another copy is in sync',
      ],
    ] as const;
    const found = lines.filter(([shards]) => shards.length > 0);
    return found.length === 0
      ? null
      : found.map(([shards, what, effect]) => `${what} ${named(shards)}: ${effect}`).join('; ');
  }
}

function named(shards: readonly string[]): string {
  const more = shards.length > MOST_NAMED ? ` and ${shards.length - MOST_NAMED} more` : '';
  return shards.slice(0, MOST_NAMED).join(', ') + more;
}
