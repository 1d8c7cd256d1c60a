import { failover, FAILOVER_SLICE, LeaderCounts } from '../../../placement/walk/index.ts';
import { isServing, splitShard, type Step } from '../../../placement/model/index.ts';
import { inShardOrder, type AssignmentRow } from '../../state/index.ts';
import { ResettableTimer } from '../../platform/resettable-timer.ts';
import { inSlices, nextTurn, stepsInSlices } from '../../platform/slices.ts';
import { unawaited } from '../../platform/unawaited.ts';
import type { UnservedShards } from './unserved-shards.ts';
import type { PassesOptions } from '../passes/runner.ts';
import { Premises } from '../passes/premises.ts';
import { writeEntries } from '../passes/write.ts';
import { generateStepEntries, type PlacementCommand } from '../placement-rows.ts';
import { factsOf } from '../planner/input.ts';

/** How many rows are counted before other work gets a turn. */
const COUNTS_PER_SLICE = 10_000;
/** The passes end a fence. If one lasts this long, ms, they may have failed, and so it is ended here. */
const FENCE_PATIENCE_MS = 2_000;
/** The pause after a round whose steps were all refused, ms. */
const REFUSED_MS = 100;

type Options = Omit<PassesOptions, 'host'>;

/**
 * Gives a durable shard another leader as soon as its old one may be replaced, by the rule of `placement/walk/failover.ts`.
 * It runs on the main thread, in slices, and depends on neither the passes nor the layouts.
 */
export class Failover {
  readonly #options: Options;
  readonly #unserved: UnservedShards;
  readonly #unconfirmed: () => Iterable<string>;
  readonly #timer: ResettableTimer;
  #isOpen = false;
  #isWoken = false;
  #round: Promise<void> | null = null;
  /** When the next round may begin, on this node's clock, ms. */
  #notBeforeMs = 0;
  /** When the first lease ends for which this round has left a shard waiting, cluster time in ms. */
  #deadlineMs = Infinity;
  /** The leaders of the cluster. Counting them reads every row, so they are kept for as long as each round promotes a shard. */
  #leaders: LeaderCounts | null = null;
  /** The facts on which the slice that is being written was decided. */
  #premises: Premises;

  /** @param unconfirmed - returns the shards whose leader has not confirmed in time */
  constructor(options: Options, unserved: UnservedShards, unconfirmed: () => Iterable<string>) {
    this.#options = options;
    this.#unserved = unserved;
    this.#unconfirmed = unconfirmed;
    this.#timer = new ResettableTimer(options.clock);
    this.#premises = new Premises(options.state);
  }

  start(): void {
    this.#isOpen = true;
    this.wake();
  }

  close(): void {
    this.#isOpen = false;
    this.#timer.clear();
  }

  /** Asks for another round. Call it when something has changed that a failover may be waiting for. */
  wake(): void {
    if (this.#isWoken || !this.#isOpen) return;
    this.#isWoken = true;
    if (this.#round === null) this.#arm();
  }

  /** Resolves once the round that runs, or else a new one, has ended. It never rejects. */
  finishRound(): Promise<void> {
    return (this.#round ??= this.#run().finally(() => {
      this.#round = null;
      this.#arm();
    }));
  }

  #arm(): void {
    const { clock, nowMs } = this.#options;
    const inMs = Math.max(this.#isWoken ? 0 : this.#deadlineMs - nowMs(), this.#notBeforeMs - clock.now(), 0);
    if (this.#isOpen && inMs < Infinity) this.#timer.set(() => unawaited(this.finishRound()), inMs);
  }

  async #run(): Promise<void> {
    const { clock, state, log } = this.#options;
    const beganAtMs = clock.now();
    this.#timer.clear();
    this.#isWoken = false;
    this.#deadlineMs = Infinity;
    try {
      const premises: Pick<Premises, 'holding' | 'sparing'> = {
        holding: (rows) => this.#premises.holding(rows),
        sparing: (part) => part,
      };
      const rows = await this.#listOpen();
      const totals = await writeEntries(this.#entries(rows), premises, this.#options, () => !this.#isOpen);
      if (totals.accepted > 0) return log.info(totals, 'failover written');
      // Shards may wait for seconds, so rounds without a promotion leave half of the thread to other work.
      this.#notBeforeMs =
        clock.now() + Math.max(clock.now() - beganAtMs, totals.refused > 0 ? REFUSED_MS : 0);
    } catch (error) {
      this.#notBeforeMs = clock.now() + state.policy.passIntervalMs;
      if (this.#isOpen) log.warn({ error: String(error) }, 'a failover failed and will be retried');
    }
    this.#leaders = null;
  }

  /** Returns the rows that may need a failover, in the order in which `simulate` decides them too. */
  async #listOpen(): Promise<AssignmentRow[]> {
    const { state, clock, nowMs } = this.#options;
    await this.#unserved.scan();
    const fencedByMs = nowMs() - FENCE_PATIENCE_MS;
    const rows = new Set<AssignmentRow>();
    for (const { shard, sinceMs } of this.#unserved.vacant()) {
      const row = state.assignments.get(shard);
      const isHandedOver = row?.state === 'draining' && isServing(state.brokers.get(row.leader));
      if (row !== undefined && (!isHandedOver || sinceMs <= fencedByMs)) rows.add(row);
    }
    for (const shard of this.#unconfirmed()) rows.add(state.assignments.get(shard)!);
    return stepsInSlices(inShardOrder([...rows]), clock);
  }

  /** Decides each slice when the log is ready for it. */
  async *#entries(rows: readonly AssignmentRow[]): AsyncGenerator<PlacementCommand, void> {
    const { state, clock } = this.#options;
    for (let at = 0; at < rows.length && this.#isOpen; at += FAILOVER_SLICE) {
      if (at > 0) await nextTurn(clock);
      const slice = rows.slice(at, at + FAILOVER_SLICE);
      if (this.#leaders === null) {
        if (this.#decide(slice, new LeaderCounts()).length === 0) continue;
        const leaders = new LeaderCounts();
        await inSlices(state.assignments.list(), clock, (row) => leaders.add(row), COUNTS_PER_SLICE);
        this.#leaders = leaders;
      }
      yield* generateStepEntries([this.#decide(slice, this.#leaders)], state, FAILOVER_SLICE);
    }
  }

  #decide(slice: readonly AssignmentRow[], leaders: LeaderCounts): readonly Step[] {
    const { state, reports } = this.#options;
    const nowMs = this.#options.nowMs();
    // A row that has a new epoch by now has got its leader in another way.
    const assignments = slice.flatMap(({ shard, epoch }) => {
      const row = state.assignments.get(shard);
      return row?.epoch === epoch ? [row] : [];
    });
    const shards = assignments.map(({ shard }) => shard);
    const keys = new Set(shards.map((shard) => splitShard(shard).resource));
    const resources = [...keys].flatMap((key) => state.resources.get(key) ?? []);
    const snapshot = {
      ...factsOf(state),
      nowMs,
      brokers: [...state.brokers.values()],
      resources,
      assignments,
    };
    const { steps, nextDeadlineMs } = failover(snapshot, reports(nowMs, shards), leaders);
    this.#premises = new Premises(state);
    this.#deadlineMs = Math.min(this.#deadlineMs, nextDeadlineMs ?? Infinity);
    return steps;
  }
}
