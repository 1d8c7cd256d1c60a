import { failover } from '../../../placement/index.ts';
import { splitShard, type Step } from '../../../placement/model/index.ts';
import type { AssignmentRow } from '../../state/index.ts';
import { nextTurn } from '../../platform/slices.ts';
import { isVacant, type UnservedShards } from './unserved-shards.ts';
import { LAYOUT_PATIENCE_MS } from '../passes/interim-passes.ts';
import type { PassesOptions } from '../passes/passes.ts';
import { Basis } from '../passes/basis.ts';
import { writeEntries } from '../passes/write.ts';
import { ROWS_PER_ENTRY, generateStepEntries } from '../placement-rows.ts';
import { factsOf } from '../planner/host.ts';

/**
 * Ends the outages that the planner leaves for too long, because it is slow, busy or failing. A layout
 * chooses better leaders, so the planner has the first turn. This class runs on the main thread, in slices,
 * and does not depend on the planner's thread. If both decide a step for the same shard, the second step is
 * dropped.
 */
export class Failover {
  readonly #options: Omit<PassesOptions, 'host'>;
  readonly #unserved: UnservedShards;
  #running = false;
  #closed = false;

  constructor(options: Omit<PassesOptions, 'host'>, unserved: UnservedShards) {
    this.#options = options;
    this.#unserved = unserved;
  }

  close(): void {
    this.#closed = true;
  }

  /**
   * Writes the steps that are overdue. It never rejects, because the next tick tries again.
   *
   * @param unconfirmed - the shards whose leader has not confirmed in time
   */
  async tick(unconfirmed: ReadonlyMap<string, unknown>): Promise<void> {
    const { log } = this.#options;
    if (this.#running) return;
    this.#running = true;
    try {
      await this.#unserved.scan();
      const shards = new Set([...this.#unserved.vacant().map(({ shard }) => shard), ...unconfirmed.keys()]);
      for await (const some of this.#slices([...shards], ROWS_PER_ENTRY)) {
        await this.#write(this.#overdueSteps(some, unconfirmed));
      }
    } catch (error) {
      if (!this.#closed) log.warn({ error: String(error) }, 'a failover failed and will be retried');
    }
    this.#running = false;
  }

  #overdueSteps(shards: readonly string[], unconfirmed: ReadonlyMap<string, unknown>): Step[] {
    const { state } = this.#options;
    const nowMs = this.#options.nowMs();
    const open = shards.flatMap((shard) => {
      const [outage, row] = [this.#unserved.get(shard), state.assignments.get(shard)];
      if (row === undefined || outage?.epoch !== row.epoch || (outage.failoverAtMs ?? nowMs) > nowMs)
        return [];
      return isVacant(state, row) || unconfirmed.has(shard) ? [{ outage, row }] : [];
    });
    if (open.length === 0) return [];
    const steps = new Map(this.#decide(open.map(({ row }) => row)).map((step) => [step.shard, step]));
    return open.flatMap(({ outage }) => {
      const step = steps.get(outage.shard);
      if (step === undefined) return [];
      outage.failoverAtMs ??= nowMs + LAYOUT_PATIENCE_MS;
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
    return failover({ ...factsOf(state), nowMs, brokers, resources, assignments }, reports(nowMs, shards));
  }

  async #write(steps: readonly Step[]): Promise<void> {
    if (steps.length === 0) return;
    const { state, log } = this.#options;
    const entries = generateStepEntries([steps], state);
    const totals = await writeEntries(entries, new Basis(state), this.#options, () => this.#closed);
    log.warn(totals, 'the planner is late: shards got their leaders without it');
  }

  async *#slices<Item>(items: readonly Item[], size: number): AsyncGenerator<readonly Item[], void> {
    for (let at = 0; at < items.length && !this.#closed; at += size) {
      if (at > 0) await nextTurn(this.#options.clock);
      yield items.slice(at, at + size);
    }
  }
}
