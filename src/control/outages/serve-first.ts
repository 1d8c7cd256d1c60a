import { hasWorkerLabel, isServing, lostAtMs, type Cause } from '../../../placement/model/index.ts';
import type { Postponement } from '../../node/index.ts';
import type { BrokerRow, StateView } from '../../state/index.ts';
import type { Liveness } from '../leases/liveness.ts';
import { isLarge } from './large.ts';
import type { UnservedShards } from './unserved-shards.ts';

/** The longest time for which a layout is postponed, ms. */
const MOST_MS = 30_000;
/** Shards that wait for longer than this without any change are stuck, and may need the layout, ms. */
const STILL_MS = 1_000;
/**
 * With fewer waiting shards than this, the cluster does not count as recovering, because ordinary moves
 * always leave a few shards opening.
 */
const MANY_SHARDS = 100;
/** The most unheard brokers that a postponement names. */
const MOST_NAMED = 5;

/** The events whose layout is never postponed, because an operator has asked for it or a disk is failing. */
const PROMPT_EVENTS: ReadonlySet<Cause['event']> = new Set([
  'broker_drained',
  'broker_undrained',
  'broker_changed',
  'broker_removed',
  'broker_evicted',
  'maintenance_began',
  'maintenance_ended',
  'cordon_began',
  'cordon_ended',
  'disk_degraded',
  'resource_created',
  'resource_changed',
  'resource_deleted',
  'policy_changed',
  'move_requested',
  'move_cancelled',
  'rebalance',
] as const);

interface Parts {
  readonly state: StateView;
  readonly liveness: Liveness;
  readonly unserved: UnservedShards;
  /** Cluster time, whole ms. */
  readonly nowMs: () => number;
}

/**
 * Postpones the next layout of a large cluster while many durable shards are being served again, or while a broker is
 * unheard and may be about to fail. That layout would take half of the CPU, and be outdated when it ends.
 *
 * Only the layout waits: passes go on with the moves of the current one. It waits for 30 s at most, because a broker in
 * a crash loop looks like an outage that never ends. It does not wait if it answers an operator's order or starts a repair.
 */
export class ServeFirst {
  readonly #parts: Parts;
  /** When the next layout was first postponed, cluster time in ms, or `null` if no layout is waiting. */
  #sinceMs: number | null = null;

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  /** Says what a postponed layout waits for. */
  describe(): Postponement {
    const { liveness, unserved } = this.#parts;
    return {
      unservedShards: unserved.recovery.shards,
      unheard: liveness.unheard(this.#brokersWithCopies()).slice(0, MOST_NAMED),
      atMostMs: Math.max(0, this.#leftMs()),
    };
  }

  /** Whether a layout that is needed has to wait. The time counts from the first such answer. */
  postpones(): boolean {
    const waits = this.#isRecovering() && this.#mayWait();
    if (waits) this.#sinceMs ??= this.#parts.nowMs();
    return waits;
  }

  /** Call it when no event waits for a layout any more. */
  noteAnswered(): void {
    this.#sinceMs = null;
  }

  #isRecovering(): boolean {
    const { state, liveness, unserved } = this.#parts;
    if (!isLarge(state)) return false;
    const brokers = this.#brokersWithCopies();
    if (liveness.unheard(brokers).length > 0) return true;
    if (unserved.needsScan && !brokers.every(isServing)) return true;
    const { shards, stillForMs } = unserved.recovery;
    return shards >= MANY_SHARDS && stillForMs < STILL_MS;
  }

  #mayWait(): boolean {
    const isOrdered = this.#parts.state.events.some(({ cause }) => PROMPT_EVENTS.has(cause.event));
    return this.#leftMs() > 0 && !isOrdered && !this.#isRepairDue();
  }

  /** Whether the copies of some broker have come to count as lost since the current layout was made. */
  #isRepairDue(): boolean {
    const { layout, policy } = this.#parts.state;
    const nowMs = this.#parts.nowMs();
    return this.#brokersWithCopies().some((row) => {
      const atMs = isServing(row) ? Infinity : lostAtMs(row, policy);
      return (layout?.madeAtMs ?? 0) < atMs && atMs <= nowMs;
    });
  }

  #leftMs(): number {
    return this.#sinceMs === null ? MOST_MS : this.#sinceMs + MOST_MS - this.#parts.nowMs();
  }

  #brokersWithCopies(): BrokerRow[] {
    const { brokers, copies } = this.#parts.state;
    return [...brokers.values()].filter(({ id, labels }) => copies.has(id) && !hasWorkerLabel(labels));
  }
}
