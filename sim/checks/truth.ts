import type { AdminResult } from '../../src/client/index.ts';

/** A false statement must end within this time: a lease, a deadline to confirm or activate, and a heartbeat. */
const DETECT_MS = 16_000;

/** What one node says at one moment. */
export interface Statements {
  readonly list: Pick<AdminResult<'shard.list'>, 'items' | 'conditions'>;
  /** The shards of `shard list --unhealthy`. */
  readonly unhealthy: ReadonlySet<string>;
  readonly checks: AdminResult<'cluster.health'>['checks'];
  /** The gauge `evenkeel_shards`, by condition. */
  readonly gauge: Readonly<Record<string, number>>;
}

/**
 * Checks that no statement of health, lists or metrics keeps contradicting what the clients of a shard see
 * (docs/reference/conditions.md).
 */
export class TruthChecks {
  /** By false statement: since when it has been made. */
  #sinceMs = new Map<string, number>();

  get isSuspicious(): boolean {
    return this.#sinceMs.size > 0;
  }

  /**
   * Forgets all false statements. Call it when no node has answered, because no statement has lasted then.
   */
  forget(): void {
    this.#sinceMs.clear();
  }

  /**
   * Compares what a node says with what clients see. Throws if a false statement has lasted too long.
   *
   * @param isServed by shard: whether the request that a client has just sent to it has succeeded
   * @param term the Raft term. The time starts again in a new term, because a new leader must detect faults
   * again
   */
  check(nowMs: number, term: number, isServed: ReadonlyMap<string, boolean>, said: Statements): void {
    const lies = liesAmong(isServed, said).map((lie) => `${lie} (term ${term})`);
    this.#sinceMs = new Map(lies.map((lie) => [lie, this.#sinceMs.get(lie) ?? nowMs]));
    for (const [lie, sinceMs] of this.#sinceMs)
      if (nowMs - sinceMs > DETECT_MS)
        throw new Error(`untrue: for ${Math.round(nowMs - sinceMs)} ms, ${lie}`);
  }
}

function liesAmong(
  isServed: ReadonlyMap<string, boolean>,
  { list, unhealthy, checks, gauge }: Statements,
): string[] {
  const alarms = checks.filter(({ name, ok }) => !ok && (name === 'leaders' || name === 'appends'));
  const { unserved = 0, refusing_appends: refusing = 0, unknown = 0 } = gauge;
  const lies = list.items.flatMap(({ shard, epoch }) => {
    const { condition = 'served', cause } = list.conditions?.[shard] ?? {};
    const subject = `${shard} at epoch ${epoch}`;
    if (!isServed.has(shard)) return [];
    if (isServed.get(shard) === true)
      return condition === 'unserved' || condition === 'unwanted'
        ? [`${subject} answers, but is called ${cause}`]
        : [];
    if (condition === 'unwanted') return [];
    return [
      condition === 'served' && 'is called served',
      !unhealthy.has(shard) && 'is not listed as unhealthy',
      alarms.length === 0 && 'health passes',
      unserved + refusing + unknown === 0 && 'the gauge shows no such shard',
    ].flatMap((lie) => (lie === false ? [] : [`${subject} fails, but ${lie}`]));
  });
  const shards = Object.values(gauge).reduce((sum, count) => sum + count, 0);
  if ([...isServed.values()].filter(Boolean).length < shards) return lies;
  if (unserved > 0) lies.push('every shard answers, but the gauge has unserved ones');
  if (alarms.some((check) => check.name === 'leaders' && check.unknown !== true))
    lies.push('every shard answers, but the check leaders fails');
  return lies;
}
