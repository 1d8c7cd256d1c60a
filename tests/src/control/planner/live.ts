import { expect } from 'vitest';
import { withZeros } from '../../../../placement/layout/index.ts';
import { isServing, type ClusterFile, type Plan, type Policy } from '../../../../placement/model/index.ts';
import { exportCluster } from '../../../../src/cluster-file/index.ts';
import type { Command, PlacementRow } from '../../../../src/command/index.ts';
import { OffsetBook } from '../../../../src/control/reports/offset-book.ts';
import { InlinePlanner, type PlanInput } from '../../../../src/control/index.ts';
import { generateEntries } from '../../../../src/control/placement-rows.ts';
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
    const plan = await this.#planner.fullPlan(this.#input);
    // A node adds the zeros when it answers.
    return { ...plan, levels: withZeros(plan.levels) };
  }

  /** Returns the steps of an interim pass without writing them. */
  async interimSteps() {
    return (await this.#planner.interim('all', this.#input)).steps;
  }

  export(): ClusterFile {
    return drained(exportCluster(this.h.state, this.h.timeMs));
  }

  setPolicy(patch: Partial<Policy>): void {
    this.h.ok({ type: 'setPolicy', expectedRevision: null, patch });
  }

  /** Returns the entries of the next pass without writing them. */
  async decide(): Promise<Command[]> {
    const open = await this.#planner.plan(this.#input);
    const entries: Command[] = [];
    for await (const entry of generateEntries(open, this.h.state)) entries.push(entry);
    return entries;
  }

  /** Writes one pass, every row of which must be accepted. Returns whether it wrote anything. */
  async pass(): Promise<boolean> {
    const entries = await this.decide();
    for (const entry of entries) {
      const results = this.h.ok(entry);
      if (entry.type !== 'placement') continue;
      expect(results).toMatchObject(entry.rows.map(() => ({ result: 'accepted', detail: '' })));
      this.steps.push(...entry.rows);
    }
    this.actAsBrokers();
    return entries.length > 0;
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
