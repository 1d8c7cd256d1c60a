import { failoverBy, LeaderCounts } from '../../../placement/meanwhile/index.ts';
import { isServing, splitShard, type Step } from '../../../placement/model/index.ts';
import type { AssignmentRow, StateView } from '../../state/index.ts';
import { inSlices, nextTurn } from '../../platform/slices.ts';
import { isDurable, isVacant, type UnservedShards } from './unserved-shards.ts';
import { LAYOUT_PATIENCE_MS } from '../passes/interim-passes.ts';
import type { PassesOptions } from '../passes/runner.ts';
import { Premises } from '../passes/premises.ts';
import { writeEntries } from '../passes/write.ts';
import { generateStepEntries, ROWS_PER_ENTRY, type PlacementCommand } from '../placement-rows.ts';
import { factsOf } from '../planner/host.ts';

/** The layout of a cluster with more shards takes longer than a failover may. */
const LARGE_SHARDS = 5_000;
/** How many shards of a large cluster are decided at once. */
const SHARDS_PER_SLICE = 500;
/** How many rows are counted before other work gets a turn. */
const COUNTS_PER_SLICE = 10_000;

export function isLarge({ assignments }: StateView): boolean {
  return assignments.size > LARGE_SHARDS;
}

/**
 * Only durable shards need this shortcut. The layout of a service is quick in any cluster, and a pass ends a
 * hand-over without a layout.
 */
function patienceFor({ shard, leader, state: rowState }: AssignmentRow, state: StateView): number {
  const isHandedOver = rowState === 'draining' && isServing(state.brokers.get(leader));
  return isLarge(state) && isDurable(state, shard) && !isHandedOver ? 0 : LAYOUT_PATIENCE_MS;
}

/**
 * Gives shards a leader without a layout. In a small cluster the planner has the first turn, because a layout chooses
 * better, and this class ends only the outages that the planner leaves for too long. A large cluster is served first, and
 * balanced afterwards. This class runs on the main thread, in slices, and does not depend on the planner's thread.
 */
export class Failover {
  readonly #options: Omit<PassesOptions, 'host'>;
  readonly #unserved: UnservedShards;
  #round: Promise<void> | null = null;
  /**
   * The count of leaders on each broker of a large cluster. It is kept for as long as each round of
   * failovers promotes a shard.
   */
  #leaders: LeaderCounts | null = null;
  /** The facts on which the slice of failovers that is being written was decided. */
  #premises: Premises;
  #closed = false;

  constructor(options: Omit<PassesOptions, 'host'>, unserved: UnservedShards) {
    this.#options = options;
    this.#unserved = unserved;
    this.#premises = new Premises(options.state);
  }

  close(): void {
    this.#closed = true;
  }

  /**
   * Writes the steps that are overdue. It never rejects, because the next tick tries again.
   *
   * @param unconfirmed - the shards whose leader has not confirmed in time
   */
  tick(unconfirmed: ReadonlyMap<string, unknown>): Promise<void> {
    return (this.#round ??= this.#run(unconfirmed).finally(() => (this.#round = null)));
  }

  async #run(unconfirmed: ReadonlyMap<string, unknown>): Promise<void> {
    const { state, log } = this.#options;
    let hasPromoted = false;
    try {
      await this.#unserved.scan();
      const shards = new Set([...this.#unserved.vacant().map(({ shard }) => shard), ...unconfirmed.keys()]);
      if (shards.size > 0) {
        const entries = this.#entries([...shards], unconfirmed);
        const premises: Pick<Premises, 'holding'> = { holding: (rows) => this.#premises.holding(rows) };
        const totals = await writeEntries(entries, premises, this.#options, () => this.#closed);
        hasPromoted = totals.accepted > 0;
        if (isLarge(state) && hasPromoted) log.info(totals, 'shards got their leaders before a layout');
        else if (totals.accepted + totals.refused > 0)
          log.warn(totals, 'the planner is late: shards got their leaders without it');
      }
    } catch (error) {
      if (!this.#closed) log.warn({ error: String(error) }, 'a failover failed and will be retried');
    }
    if (!hasPromoted) this.#leaders = null;
  }

  /** Decides each slice when the log is ready for it. */
  async *#entries(
    shards: readonly string[],
    unconfirmed: ReadonlyMap<string, unknown>,
  ): AsyncGenerator<PlacementCommand, void> {
    const { state, clock } = this.#options;
    const size = isLarge(state) ? SHARDS_PER_SLICE : ROWS_PER_ENTRY;
    for (let at = 0; at < shards.length && !this.#closed; at += size) {
      if (at > 0) await nextTurn(clock);
      const slice = shards.slice(at, at + size);
      if (isLarge(state) && this.#leaders === null) {
        // The count reads every row, so it is made only if a shard can be promoted.
        if (this.#overdueSteps(slice, unconfirmed).length === 0) continue;
        const leaders = new LeaderCounts();
        await inSlices(state.assignments.list(), clock, (row) => leaders.add(row), COUNTS_PER_SLICE);
        this.#leaders = leaders;
      }
      yield* generateStepEntries([this.#overdueSteps(slice, unconfirmed)], state, size);
    }
  }

  #overdueSteps(shards: readonly string[], unconfirmed: ReadonlyMap<string, unknown>): Step[] {
    const { state } = this.#options;
    const nowMs = this.#options.nowMs();
    const open = shards.flatMap((shard) => {
      const outage = this.#unserved.get(shard);
      const row = state.assignments.get(shard);
      if (row === undefined || outage?.epoch !== row.epoch || (outage.failoverAtMs ?? nowMs) > nowMs)
        return [];
      return isVacant(state, row) || unconfirmed.has(shard) ? [{ outage, row }] : [];
    });
    if (open.length === 0) return [];
    this.#premises = new Premises(state);
    const steps = new Map(this.#decide(open.map(({ row }) => row)).map((step) => [step.shard, step]));
    return open.flatMap(({ outage, row }) => {
      const step = steps.get(outage.shard);
      if (step === undefined) return [];
      outage.failoverAtMs ??= nowMs + patienceFor(row, state);
      return outage.failoverAtMs <= nowMs ? [step] : [];
    });
  }

  #decide(assignments: readonly AssignmentRow[]): readonly Step[] {
    const { state, reports } = this.#options;
    const nowMs = this.#options.nowMs();
    const shards = assignments.map(({ shard }) => shard);
    const keys = new Set(shards.map((shard) => splitShard(shard).resource));
    const resources = [...keys].flatMap((key) => state.resources.get(key) ?? []);
    const brokers = [...state.brokers.values()];
    return failoverBy(
      { ...factsOf(state), nowMs, brokers, resources, assignments },
      reports(nowMs, shards),
      this.#leaders,
    );
  }
}
