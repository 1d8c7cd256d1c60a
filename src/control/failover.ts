import { failover } from '../../placement/index.ts';
import { isServing, splitShard, type Step } from '../../placement/model/index.ts';
import type { RowResult } from '../command/index.ts';
import { ShardMap, type AssignmentRow } from '../state/index.ts';
import { nextTurn } from '../platform/slices.ts';
import type { PassesOptions } from './passes/passes.ts';
import { countRows } from './passes/stats.ts';
import { ROWS_PER_ENTRY, stepEntriesOf } from './placement-rows.ts';
import { factsOf } from './planner/host.ts';

/** How long a shard that could serve again waits for the planner, ms. */
export const LAYOUT_PATIENCE_MS = 2_000;
/** Rows to read before other work gets a turn. */
const ROWS_PER_SLICE = 5_000;

/** A shard that nobody serves at this epoch, although a copy is up. */
interface Outage {
  readonly shard: string;
  readonly leader: string;
  readonly epoch: number;
  /** When to stop waiting for the planner, ms on this node's clock; `null` while no step is possible. */
  dueAtMs: number | null;
}

/**
 * Ends the outages that the planner leaves for too long, because it is slow, busy or failing. A layout chooses better
 * leaders, so it has the first turn. This runs on the main thread, in slices, and needs nothing of the planner's
 * thread. If both decide a step for a shard, the second is refused as stale.
 */
export class Failover {
  readonly #options: Omit<PassesOptions, 'host'>;
  readonly #outages = new ShardMap<Outage>();
  /** The brokers that had copies and did not serve at the last scan; `null` asks for a scan. */
  #absent: string | null = null;
  #running = false;
  #closed = false;

  constructor(options: Omit<PassesOptions, 'host'>) {
    this.#options = options;
  }

  /** Call this for every row that changes. */
  note(row: AssignmentRow): void {
    if (this.#isOut(row)) this.#add(row);
  }

  /** Call this if changes were missed. */
  rescan(): void {
    this.#absent = null;
  }

  close(): void {
    this.#closed = true;
  }

  /**
   * Writes the steps that are overdue. Never rejects: the next tick tries again.
   *
   * @param unconfirmed the shards whose leader has not confirmed in time
   */
  async tick(unconfirmed: ReadonlyMap<string, unknown>): Promise<void> {
    const { state, log } = this.#options;
    if (this.#running) return;
    this.#running = true;
    try {
      await this.#scan();
      for (const shard of unconfirmed.keys()) {
        const row = state.assignments.get(shard);
        if (row !== undefined) this.#add(row);
      }
      for await (const outages of this.#slices(this.#outages.list(), ROWS_PER_ENTRY)) {
        await this.#write(this.#overdueSteps(outages, unconfirmed));
      }
    } catch (error) {
      if (!this.#closed) log.warn({ error: String(error) }, 'a failover failed and will be retried');
    }
    this.#running = false;
  }

  #isOut({ state, leader, inSync }: AssignmentRow): boolean {
    const serves = (id: string): boolean => isServing(this.#options.state.brokers.get(id));
    return (state === 'draining' || !serves(leader) || !inSync.includes(leader)) && inSync.some(serves);
  }

  #add({ shard, leader, epoch, state }: AssignmentRow): void {
    const known = this.#outages.get(shard);
    if (known?.epoch === epoch) return;
    // Each restart of a leader opens an epoch, but the outage is still the same.
    const dueAtMs = known?.leader === leader && state === 'assigning' ? known.dueAtMs : null;
    this.#outages.set(shard, { shard, leader, epoch, dueAtMs });
  }

  /** A broker may go or return without a change to the rows that name it. */
  async #scan(): Promise<void> {
    const { brokers, copies, assignments } = this.#options.state;
    const absent = [...copies.keys()].filter((id) => !isServing(brokers.get(id))).join();
    if (absent === this.#absent) return;
    this.#absent = absent;
    for await (const rows of this.#slices(assignments.list(), ROWS_PER_SLICE)) {
      for (const row of rows) {
        if (this.#isOut(row)) this.note(this.#options.state.assignments.get(row.shard) ?? row);
      }
    }
  }

  #overdueSteps(outages: readonly Outage[], unconfirmed: ReadonlyMap<string, unknown>): Step[] {
    const { state, clock } = this.#options;
    const atMs = clock.now();
    const open = outages.flatMap((outage) => {
      const row = state.assignments.get(outage.shard);
      if (row !== undefined && (this.#isOut(row) || unconfirmed.has(row.shard)))
        return row.epoch === outage.epoch && (outage.dueAtMs ?? atMs) <= atMs ? [{ outage, row }] : [];
      this.#outages.delete(outage.shard);
      return [];
    });
    if (open.length === 0) return [];
    const steps = new Map(this.#decide(open.map(({ row }) => row)).map((step) => [step.shard, step]));
    return open.flatMap(({ outage }) => {
      const step = steps.get(outage.shard);
      if (step === undefined) return [];
      outage.dueAtMs ??= atMs + LAYOUT_PATIENCE_MS;
      return outage.dueAtMs <= atMs ? [step] : [];
    });
  }

  #decide(assignments: readonly AssignmentRow[]): readonly Step[] {
    const { state, reports } = this.#options;
    const nowMs = this.#options.nowMs();
    const keys = new Set(assignments.map(({ shard }) => splitShard(shard).resource));
    const resources = [...keys].flatMap((key) => state.resources.get(key) ?? []);
    const brokers = [...state.brokers.values()];
    return failover({ ...factsOf(state), nowMs, brokers, resources, assignments }, reports(nowMs));
  }

  async #write(steps: readonly Step[]): Promise<void> {
    const { state, propose, log } = this.#options;
    for await (const entry of stepEntriesOf([steps], state)) {
      const totals = { accepted: 0, refused: 0 };
      countRows(this.#options, entry, (await propose(entry)) as readonly RowResult[], totals);
      log.warn(totals, 'the planner is late: shards got their leaders without it');
    }
  }

  async *#slices<Item>(items: readonly Item[], size: number): AsyncGenerator<readonly Item[], void> {
    for (let at = 0; at < items.length && !this.#closed; at += size) {
      if (at > 0) await nextTurn(this.#options.clock);
      yield items.slice(at, at + size);
    }
  }
}
