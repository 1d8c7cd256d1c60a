import { expect } from 'vitest';
import { withZeros } from '../../../../placement/layout/index.ts';
import { isServing, type ClusterFile, type Plan, type Policy } from '../../../../placement/model/index.ts';
import type { LastLayout } from '../../../../placement/plan/index.ts';
import { Cluster, failOverAll, Pass, vacancies } from '../../../../placement/walk/index.ts';
import { exportCluster } from '../../../../src/cluster-file/index.ts';
import type { Command, PlacementRow } from '../../../../src/command/index.ts';
import { OffsetBook } from '../../../../src/control/reports/offset-book.ts';
import { InlinePlanner, takeSnapshot, type PlanInput } from '../../../../src/control/index.ts';
import { generateEntries, generateStepEntries } from '../../../../src/control/placement-rows.ts';
import { CLUSTER_VERSIONS } from '../../../../src/version.ts';
import { NO_REPORTS } from '../../../placement/support/rows.ts';
import { drained } from '../../../support/drained.ts';
import { Harness, importOf } from '../../apply/harness.ts';

/** A cluster as its Raft leader sees it, with brokers that carry out every step at once. */
export class Live {
  readonly h = new Harness();
  /** Every step that was written. */
  readonly steps: PlacementRow[] = [];
  #planner = new InlinePlanner(this.h.state);
  #last: LastLayout | null = null;
  #needsLayout = false;

  constructor(file: ClusterFile, timeMs = 100_000) {
    const { brokers, resources, assignments, policy } = file;
    const rows = { brokers: [...brokers], resources: [...resources], assignments: [...assignments] };
    this.h.ok({ type: 'raiseVersion', to: CLUSTER_VERSIONS.max });
    for (const command of importOf(rows, { policy })) this.h.ok(command);
    // An imported broker is heard only once it has registered.
    for (const { id, zone, maxShards, weight } of brokers.filter(isServing))
      this.h.register(id, { zone, maxShards, weight });
    this.h.timeMs = timeMs;
    this.actAsBrokers();
  }

  /** The shards that have an aim. */
  get aimed(): string[] {
    return this.h.state.assignments.list().flatMap(({ shard, aim }) => (aim === undefined ? [] : [shard]));
  }

  readonly #input = (): PlanInput => {
    const { state, timeMs } = this.h;
    const { shards: _none, ...others } = NO_REPORTS;
    return {
      nowMs: timeMs,
      reports: new OffsetBook(timeMs).view(state.moving.values(), state.brokers, others),
    };
  };

  /** The plan that the leader makes from the replicated state and its reports. */
  async plan(): Promise<Plan> {
    const plan = await this.#planner.call('fullPlan', this.#input);
    // A node adds the zeros when it answers.
    return { ...plan, levels: withZeros(plan.levels) };
  }

  /** Returns the steps of a pass beside a late layout, without writing them. */
  async stepsBesideLateLayout() {
    const layouts = { last: null, delay: 'late' } as const;
    return (
      await Array.fromAsync((await this.#planner.call('plan', () => ({ ...this.#input(), layouts }))).slices)
    ).flat();
  }

  export(): ClusterFile {
    return drained(exportCluster(this.h.state, this.h.timeMs));
  }

  setPolicy(patch: Partial<Policy>): void {
    this.h.ok({ type: 'setPolicy', expectedRevision: null, patch });
  }

  /** Returns what the leader writes next, without writing it: a failover, a pass, or the layout that a pass has asked for. */
  async decide(): Promise<Command[]> {
    const { state } = this.h;
    const { nowMs, reports } = this.#input();
    const pass = new Pass(new Cluster(takeSnapshot(state, nowMs)), nowMs, reports);
    failOverAll(pass, vacancies(pass));
    if (pass.steps.length > 0) return Array.fromAsync(generateStepEntries([pass.steps], state));
    for (let turns = 0; turns < 10; turns++) {
      const isLayout = this.#needsLayout;
      const open = await (isLayout
        ? this.#planner.call('layOut', this.#input)
        : this.#planner.call('plan', () => ({ ...this.#input(), layouts: { last: this.#last } })));
      this.#last = open.summary.laidOut?.last ?? this.#last;
      this.#needsLayout = open.summary.needsLayout === true;
      const entries = await Array.fromAsync(generateEntries(open, state));
      if (entries.length > 0 || !(isLayout || this.#needsLayout)) return entries;
    }
    throw new Error('passes keep asking for layouts that write nothing');
  }

  /** Writes a failover, a pass and its layout, every row of which must be accepted. Returns whether it wrote anything. */
  async pass(): Promise<boolean> {
    let hasWritten = false;
    for (let isOver = false; !isOver;) {
      const entries = await this.decide();
      for (const entry of entries) {
        const results = this.h.ok(entry);
        if (entry.type !== 'placement') continue;
        expect(results).toMatchObject(entry.rows.map(() => ({ result: 'accepted', detail: '' })));
        this.steps.push(...entry.rows);
      }
      hasWritten ||= entries.length > 0;
      isOver = !this.#needsLayout && !entries.some(({ rows }) => rows?.[0]?.step === 'promote');
    }
    this.actAsBrokers();
    return hasWritten;
  }

  /** Runs passes until one writes nothing. No time passes. */
  async walk(afterPass = (): void => {}): Promise<void> {
    for (let passes = 0; await this.pass(); passes++) {
      if (passes > 2_000) throw new Error('the cluster never comes to rest');
      afterPass();
    }
  }

  /** A member that has nothing but a snapshot begins a term. */
  changeLeader(): void {
    const { machine, state } = this.h;
    const { stateHash } = state;
    machine.restore(machine.snapshot(), state.appliedIndex);
    expect(state.stateHash).toBe(stateHash);
    this.h.append('noop', new Uint8Array());
    this.#planner = new InlinePlanner(state);
    this.#last = null;
    this.#needsLayout = false;
  }

  /** Live leaders confirm, destinations are in sync at once, and fenced leaders report that they have drained. */
  actAsBrokers(): void {
    for (const row of [...this.h.state.assignments.list()]) {
      const serves = (id: string): boolean => ['live', 'draining'].includes(this.h.broker(id).lifecycle);
      if (!serves(row.leader) || !row.inSync.includes(row.leader)) continue;
      if (row.state === 'assigning') this.h.confirm(row.leader, row.shard);
      if (row.move === null || !serves(row.move.to)) continue;
      const inSync = [...new Set([...this.h.assignment(row.shard).inSync, row.move.to])];
      const drained = this.h.assignment(row.shard).state === 'draining';
      this.h.report(row.leader, [{ shard: row.shard, inSync, drained }]);
    }
  }
}
