import { beforeEach, describe, expect, it } from 'vitest';
import { DEFAULT_POLICY, type Step } from '../../../placement/model/index.ts';
import type { PlacementRow, RowResult } from '../../../src/command/index.ts';
import { InlinePlanner, type OpenPlan, type PlanSummary } from '../../../src/control/index.ts';
import { inWriteOrder } from '../../../src/control/planner/write-order.ts';
import { Passes } from '../../../src/control/passes/passes.ts';
import { newPassStats, type PassStats } from '../../../src/control/passes/stats.ts';
import type { PlacementCommand } from '../../../src/control/placement-rows.ts';
import { SimProcess, SimWorld } from '../../../sim/index.ts';
import { DEFAULT_BROKER_TIMINGS } from '../../../src/control/leases/timings.ts';
import { Pace } from '../../../src/control/passes/pace.ts';
import { QUIET } from '../../support/worlds/broker-world.ts';
import { brokersOf, Fixture, input, wholePlan } from './planner/fixture.ts';
import { replicated } from '../../support/rows.ts';

const SHARDS = 1_900;
const SLICE = 250;
/** Four entries of 100 rows in flight, and the slice that the fifth starts with. */
const MOST_STEPS_TAKEN = 4 * 100 + SLICE;

const NO_OUTAGES = { failover: { start() {}, wake() {}, close() {} }, serveFirst: { noteAnswered() {} } };

/** Runs passes with a plan that the test provides, and a log that answers when the test says so. */
class World {
  readonly #world = new SimWorld(1);
  readonly fixture = new Fixture();
  readonly stats: PassStats = newPassStats();
  readonly passes: Passes;
  readonly written: PlacementRow[] = [];
  /** Steps handed out so far. */
  taken = 0;
  plans = 0;
  /** Waits for this promise before the slice that starts at this step; `null`: no slice waits. */
  brokenAt: { readonly step: number; readonly wait: Promise<void> } | null = null;
  /** Called when a full plan is made, before it is returned. */
  onPlanned = (): void => {};
  /** Each plan has the same steps, and each of them is refused. */
  isStuck = false;
  #unanswered: (() => void)[] = [];
  #isSlow = false;
  summary: PlanSummary | null = null;
  steps: readonly Step[] = [];

  constructor() {
    this.fixture.importAll(brokersOf(3), 10, () => ['b00', 'b01']);
    this.fixture.write({ type: 'createResource', resource: replicated('new', SHARDS) });
    const clock = new SimProcess(this.#world, 'n1', { life: 1, driftPart: 0, wallOffsetMs: 0 }).clock;
    const inline = new InlinePlanner(this.fixture.state);
    this.passes = new Passes(
      {
        clock,
        state: this.fixture.state,
        host: {
          start: () => {},
          stop: () => {},
          close: async () => {},
          call: async (name, from) => {
            if (name === 'plan') return this.#plan(from);
            const made = await inline.call(name, from);
            if (name === 'fullPlan') this.onPlanned();
            return made;
          },
        },
        log: QUIET,
        nowMs: () => input().nowMs,
        reports: () => input().reports,
        propose: async (command) => (command.type === 'placement' ? this.#propose(command) : null),
        stats: this.stats,
        pace: new Pace({ clock, timings: DEFAULT_BROKER_TIMINGS }, { latestMs: 0 }),
      },
      () => NO_OUTAGES,
    );
  }

  async prepare(): Promise<void> {
    const { summary, steps } = await wholePlan(new InlinePlanner(this.fixture.state));
    this.summary = summary;
    this.steps = steps;
  }

  advance(ms: number): Promise<unknown> {
    return this.#world.run({ untilMs: this.#world.nowMs + ms });
  }

  /** Lets no entry finish until `answer` is called. */
  slow(): void {
    this.#isSlow = true;
  }

  answer(): void {
    this.#isSlow = false;
    for (const answer of this.#unanswered.splice(0)) answer();
  }

  get unanswered(): number {
    return this.#unanswered.length;
  }

  async #plan(from: () => unknown): Promise<OpenPlan> {
    from();
    this.plans++;
    const { summary } = this;
    if (summary === null) throw new Error('not prepared');
    if (this.plans === 1 || this.isStuck) return { summary, slices: this.#slices(), aims: this.#none() };
    return { summary: { ...summary, steps: 0, decided: null }, slices: this.#none(), aims: this.#none() };
  }

  async *#slices(): AsyncGenerator<readonly Step[], void> {
    for (let at = 0; at < this.steps.length; at += SLICE) {
      if (at === this.brokenAt?.step) await this.brokenAt.wait;
      const slice = this.steps.slice(at, at + SLICE);
      this.taken += slice.length;
      yield slice;
    }
  }

  async *#none(): AsyncGenerator<never, void> {}

  async #propose({ rows }: PlacementCommand): Promise<readonly RowResult[]> {
    this.written.push(...rows);
    if (this.#isSlow) await new Promise<void>((resolve) => this.#unanswered.push(resolve));
    const result = this.isStuck ? 'stale' : 'accepted';
    return rows.map((): RowResult => ({ result, detail: null }) as unknown as RowResult);
  }
}

describe('a pass that reads its plan in slices', () => {
  let w: World;
  const shards = (rows: readonly { readonly shard: string }[]) => rows.map(({ shard }) => shard);
  // A full plan explains each placement at more length than a pass does.
  const decisions = (steps: readonly Step[]) => steps.map(({ why: _why, ...step }) => step);

  beforeEach(async () => {
    w = new World();
    await w.prepare();
    expect(w.steps.length).toBeGreaterThanOrEqual(SHARDS);
  });

  it('writes every step in order', async () => {
    w.passes.start();
    await w.advance(50);
    expect(shards(w.written)).toEqual(shards(w.steps));
    expect(w.stats).toMatchObject({ failedPasses: 0 });
    expect(w.stats.accepted.get('place/new')).toBe(SHARDS);
  });

  it('reads no more slices than it can write, and keeps a summary of the plan', async () => {
    w.slow();
    w.passes.start();
    await w.advance(5_000);
    expect(w.unanswered).toBe(4);
    expect(w.taken).toBeGreaterThan(0);
    expect(w.taken).toBeLessThanOrEqual(MOST_STEPS_TAKEN);
    expect(w.passes.results.last?.plan).toBe(w.summary);
    expect(decisions(inWriteOrder((await w.passes.reads.planNow()).steps))).toEqual(decisions(w.steps));
    w.answer();
    await w.advance(50);
    expect(shards(w.written)).toEqual(shards(w.steps));
  });

  it('writes nothing more after the node loses its leadership between two slices', async () => {
    let goOn = (): void => {};
    w.brokenAt = { step: 2 * SLICE, wait: new Promise((resolve) => (goOn = resolve)) };
    w.passes.start();
    await w.advance(50);
    const { length } = w.written;
    expect(length).toBeLessThanOrEqual(2 * SLICE);
    w.passes.close();
    goOn();
    await w.advance(5_000);
    expect(w.written).toHaveLength(length);
    expect(w.plans).toBe(1);
  });

  it('plans again if the planner dies between two slices, but only once the written entries are applied', async () => {
    w.slow();
    w.brokenAt = { step: SLICE, wait: Promise.reject(new Error('the thread ended')) };
    w.brokenAt.wait.catch(() => {});
    w.passes.start();
    await w.advance(60_000);
    expect(w.written).toHaveLength(200);
    // The first pass has not ended: its entries may still be applied.
    expect(w.plans).toBe(1);
    expect(w.stats.failedPasses).toBe(0);
    w.answer();
    await w.advance(60_000);
    expect(w.stats.failedPasses).toBe(1);
    expect(w.plans).toBe(2);
    expect(shards(w.written)).toEqual(shards(w.steps.slice(0, 200)));
  });

  it('plans at once after each change, not only after the first', async () => {
    w.passes.start();
    await w.advance(500);
    for (let changes = 1; changes < 4; changes++) {
      const { plans } = w;
      w.passes.wake();
      await w.advance(10);
      expect(w.plans).toBe(plans + 1);
      await w.advance(500);
    }
  });

  it('waits for an interval before it repeats a plan of which every row was refused', async () => {
    w.isStuck = true;
    w.passes.start();
    await w.advance(10 * DEFAULT_POLICY.passIntervalMs);
    expect(w.plans).toBeGreaterThan(5);
    expect(w.plans).toBeLessThanOrEqual(11);
  });

  it('returns the revision that a full plan was made from, even if the state changes before it returns', async () => {
    const { state } = w.fixture;
    const { revision } = state;
    w.onPlanned = () => w.fixture.write({ type: 'setDrain', broker: 'b00', drain: true });
    const made = await w.passes.reads.planNow();
    expect({ ...made, steps: inWriteOrder(made.steps) }).toMatchObject({
      revision,
      steps: decisions(w.steps),
    });
    expect(state.revision).toBeGreaterThan(revision);
  });

  it('makes one full plan for all who ask at one revision while it is being made, and keeps none', async () => {
    let made = 0;
    w.onPlanned = () => void made++;
    const { state } = w.fixture;
    const before = state.revision;
    const asked = [w.passes.reads.planNow(), w.passes.reads.planNow()];
    w.fixture.write({ type: 'setDrain', broker: 'b00', drain: true });
    asked.push(w.passes.reads.planNow(), w.passes.reads.planNow());
    const revisions = (await Promise.all(asked)).map(({ revision }) => revision);
    expect(revisions).toEqual([before, before, state.revision, state.revision]);
    expect(made).toBe(2);
    await w.passes.reads.planNow();
    expect(made).toBe(3);
    await Promise.all([w.passes.reads.planNow({ omitRivals: true }), w.passes.reads.planNow()]);
    expect(made).toBe(5);
  });
});
