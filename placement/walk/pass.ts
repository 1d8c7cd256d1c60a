import {
  brokenConstraint,
  failureCounts,
  isLive,
  isServing,
  MoveSlots,
  soundCopies,
  splitShard,
  writeStep,
  type Assignment,
  type DecidedAssignment,
  type Failure,
  type Lifecycle,
  type Move,
  type Policy,
  type Reports,
  type ShardReport,
  type Step,
  type WaitingRow,
  type Why,
} from '../model/index.ts';
import { comingLeader, type Cluster } from './cluster.ts';
import { EphemeralSlots } from './ephemeral-slots.ts';
import { isBusy } from './busy.ts';
import { Service } from '../service/index.ts';
import { Stopped } from './stopped.ts';

/** The fields of a step that do not follow from the shard's row. */
type StepFacts = Pick<Step, 'step' | 'why'> & Partial<Pick<Step, 'copies' | 'opensEpoch' | 'requires'>>;

/** Builds the explanation of a step that follows from a rule, without a choice among brokers. */
export function byRule(rule: string, detail: string): Why {
  return { rule, detail, rejected: [], runnerUp: null };
}

/**
 * The working state of one pass: its inputs, the steps that it has decided, and the slots and capacity that
 * those steps leave.
 */
export class Pass {
  readonly cluster: Cluster;
  readonly nowMs: number;
  readonly reports: Reports;
  readonly policy: Policy;
  readonly stopped: Stopped;
  readonly steps: Step[] = [];
  /**
   * The rows as they will be after this pass's steps, by shard key. New shards without an aim are left out. A
   * shard has at most one step in a pass.
   */
  readonly written = new Map<string, Assignment>();
  readonly waiting = new Map<string, WaitingRow>();
  /**
   * Counts the moves in flight. Moves of resources with a pace of their own are counted in `ephemeralSlots`
   * instead.
   */
  readonly slots = new MoveSlots();
  readonly ephemeralSlots: EphemeralSlots;
  nextDeadlineMs: number | null = null;
  readonly #added = new Map<string, number>();
  readonly #bytesComing = new Map<string, number>();
  /**
   * The net leaderships that this pass's steps give each broker, by resource. The key `null` has the totals.
   */
  readonly #gained = new Map<string | null, Map<string, number>>();
  readonly #services = new Map<string, Service>();
  readonly #needs = new Map<string, Step['requires'][number]>();
  /** Whether moves start although a new layout is overdue. No copy is dropped then, since that layout may want it. */
  followsOutdatedLayout = false;

  constructor(cluster: Cluster, nowMs: number, reports: Reports) {
    this.cluster = cluster;
    this.nowMs = nowMs;
    this.reports = reports;
    this.policy = cluster.facts.policy;
    this.stopped = new Stopped(cluster.facts.stops);
    this.ephemeralSlots = new EphemeralSlots(cluster);
    for (const row of cluster.moving) {
      this.#countMove(row.shard, row.move, 1);
      this.#countBytes(row, row.move);
    }
  }

  service(resource: string): Service {
    if (!this.#services.has(resource)) this.#services.set(resource, new Service(this, resource));
    return this.#services.get(resource)!;
  }

  /**
   * Returns the net number of leaderships that the steps so far give a broker: of one resource, or of all for
   * `null`.
   */
  gained(resource: string | null, id: string): number {
    return this.#gained.get(resource)?.get(id) ?? 0;
  }

  isLive(id: string): boolean {
    return isLive(this.cluster.brokers.get(id));
  }

  /** Whether the broker is live and meets the constraints of the shard's resource. */
  mayHold(row: Assignment, id: string): boolean {
    return this.isLive(id) && this.brokenConstraint(row, id) === null;
  }

  brokenConstraint({ shard }: Assignment, id: string): string | null {
    const broker = this.cluster.brokers.get(id);
    return broker === undefined ? null : brokenConstraint(broker, this.cluster.resourceOf(shard));
  }

  serves(id: string): boolean {
    return isServing(this.cluster.brokers.get(id));
  }

  /** Whether the broker serves and was heard within its lease. */
  isHeard(id: string): boolean {
    return this.serves(id) && !this.reports.unheard.has(id);
  }

  /** Whether the broker has lately missed a deadline to confirm. */
  isLate(id: string | null): boolean {
    return id !== null && this.reports.late?.has(id) === true;
  }

  /** Whether the broker says that its copy of the shard is still loading. */
  isLoading({ shard }: Assignment, id: string): boolean {
    return this.reports.loading?.get(shard)?.includes(id) === true;
  }

  lifecycle(id: string): Lifecycle {
    if (this.serves(id) && !this.isLive(id)) return 'draining';
    return this.cluster.brokers.get(id)?.lifecycle ?? 'left';
  }

  /** Whether the broker's cap allows one more copy after the steps so far. */
  hasCapacity(id: string): boolean {
    return this.freeCapacity(id) > 0;
  }

  freeCapacity(id: string): number {
    const cap = this.cluster.brokers.get(id)?.maxShards ?? Infinity;
    return cap - this.cluster.copiesOn(id) - (this.#added.get(id) ?? 0);
  }

  /**
   * Returns the total size of the shards that are being copied to a broker, including copies that this pass
   * begins or ends. Each shard counts with its full size.
   */
  bytesComingTo(id: string): number {
    return this.#bytesComing.get(id) ?? 0;
  }

  /**
   * Whether the copy on this broker may be dropped. For a durable shard, another in-sync copy that has not failed
   * must be on a broker that was heard. An eligible copy also stays while only one other has every acknowledged record.
   */
  mayDrop(row: Assignment, id: string): boolean {
    if (!this.cluster.resourceOf(row.shard).durable) return true;
    if (row.inSync.length === 1 && row.eligible?.length === 1 && row.eligible[0] === id) return false;
    return soundCopies(row).some((other) => other !== id && this.isHeard(other));
  }

  /** Returns the last report of the shard's leader, or `null` if that report is about an older generation. */
  report(row: Assignment): ShardReport | null {
    const report = this.reports.shards.get(row.shard);
    return report?.generation === row.generation ? report : null;
  }

  /** The failed moves of a shard that still count. */
  failures({ failures = [] }: Assignment): readonly Failure[] {
    return failures.filter(({ to, atMs }) => failureCounts(atMs, this.cluster.brokers.get(to), this.nowMs));
  }

  /**
   * Returns a step's condition that the broker is still live and still the same process. The object is
   * cached, because a million steps may need it.
   */
  needs(broker: string): Step['requires'][number] {
    let need = this.#needs.get(broker);
    if (need === undefined) {
      need = {
        broker,
        incarnation: this.cluster.brokers.get(broker)?.incarnation ?? 0,
        allowDraining: false,
      };
      this.#needs.set(broker, need);
    }
    return need;
  }

  /** Decides a step that changes an existing row, and removes the copy that `drops` names. */
  write(
    row: Assignment,
    { role, from, to, drops, reason }: Pick<Step, 'role' | 'from' | 'to' | 'drops' | 'reason'>,
    change: Partial<DecidedAssignment>,
    { step: name, copies = false, opensEpoch = false, requires = [], why }: StepFacts,
  ): Step {
    const { shard, generation: expect } = row;
    const { leader = row.leader, state = row.state, failedMoves = row.failedMoves, move = row.move } = change;
    if (this.written.has(shard)) throw new Error(`internal error: two steps for ${shard} in one pass`);
    const replicas = (change.replicas ?? row.replicas).filter((id) => id !== drops);
    const inSync = (change.inSync ?? row.inSync).filter((id) => replicas.includes(id));
    const failures = change.failures ?? this.failures(row);
    const next = {
      leader,
      replicas,
      inSync,
      state,
      failedMoves,
      ...(failures.length > 0 && { failures }),
      move,
    };
    const step = {
      step: name,
      shard,
      role,
      from,
      to,
      drops,
      reason,
      copies,
      expect,
      requires,
      opensEpoch,
      next,
      why,
    };
    this.#countMove(shard, row.move, -1);
    this.#countMove(shard, move, 1);
    if (move?.to !== row.move?.to) this.#countBytes(row, move);
    this.#count(row.replicas, -1);
    this.add(step);
    const written = writeStep(row, step, { maxGeneration: 0 });
    this.written.set(shard, written);
    this.#countLeader(shard, comingLeader(row), comingLeader(written));
    return step;
  }

  /** Adds a step to the pass, and counts the copies of its new row against the brokers' caps. */
  add(step: Step): void {
    this.steps.push(step);
    this.#count(step.next.replicas, 1);
  }

  /** Lists a shard as waiting. If the shard is listed already, the first reason is kept. */
  wait({ shard }: Assignment, reason: string, detail: string): void {
    if (!this.waiting.has(shard)) this.waiting.set(shard, { shard, reason, detail });
  }

  /** Asks for another pass at `atMs` (cluster time), even if nothing else changes. */
  wakeAt(atMs: number): void {
    if (atMs > this.nowMs && atMs < (this.nextDeadlineMs ?? Infinity)) this.nextDeadlineMs = atMs;
  }

  #countLeader(shard: string, from: string, to: string): void {
    if (from === to) return;
    for (const resource of [splitShard(shard).resource, null]) {
      const gained = this.#gained.get(resource) ?? new Map<string, number>();
      gained.set(from, (gained.get(from) ?? 0) - 1).set(to, (gained.get(to) ?? 0) + 1);
      this.#gained.set(resource, gained);
    }
  }

  #countMove(shard: string, move: Move | null, by: 1 | -1): void {
    if (move === null) return;
    if (this.cluster.hasOwnPace(shard))
      this.ephemeralSlots.count(shard, move, by, !isBusy(this, shard, move));
    else if (by === 1) this.slots.add(move);
    else this.slots.remove(move);
  }

  #countBytes({ sizeBytes = 0 }: Assignment, move: Move | null): void {
    if (move?.copied === true) this.#bytesComing.set(move.to, this.bytesComingTo(move.to) + sizeBytes);
  }

  #count(brokers: readonly string[], by: 1 | -1): void {
    for (const id of brokers) this.#added.set(id, (this.#added.get(id) ?? 0) + by);
  }
}
