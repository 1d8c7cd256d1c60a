import { failureCounts, isLive } from '../../placement/model/index.ts';
import { EvenkeelError } from '../../src/errors.ts';
import type { StateView } from '../../src/state/index.ts';
import type { VirtualCluster } from '../cluster.ts';
import type { Revert } from '../faults/operator.ts';
import { ANY_LEADER } from '../scenario.ts';
import type { OperatorCommand, PlacementView } from '../targets/target.ts';

/** The time between two rounds, and the deadline of a request. */
const ROUND_MS = 1_000;
/**
 * In this fraction of the runs, the operator lets damping end by itself, if that takes no longer than
 * `PATIENCE_MS`.
 */
const PATIENT_PART = 0.1;
const PATIENCE_MS = 120_000;
/** A fault may fail a move for this long after healing: a lost request times out, and then a fence. */
const AFTERMATH_MS = 25_000;
/** The operator restarts brokers only if the cluster does not become balanced within this time, in ms. */
const RESTART_AFTER_MS = 130_000;
const RESTART_TAKES_MS = 10;

/** The operator of a healed cluster. It does only what the cluster leaves to an operator, or would take long to do. */
export class Operator {
  readonly #cluster: VirtualCluster;
  readonly #reverts: Revert[];
  readonly #patienceMs: number;
  #restartAtMs = Infinity;
  #clientsAreDone = false;
  /** When the cluster was healed, in cluster time. */
  #healedAtMs: number | null = null;

  /** `reverts` are the requests that end what operators began during the faults. */
  constructor(cluster: VirtualCluster, reverts: readonly Revert[]) {
    this.#cluster = cluster;
    this.#reverts = [...reverts];
    // This name must stay, because the name of a random stream is part of what a seed means.
    this.#patienceMs = cluster.world.random('caretaker').chance(PATIENT_PART) ? PATIENCE_MS : 0;
  }

  get hasReverted(): boolean {
    return this.#reverts.length === 0;
  }

  /** Notes that the clients have finished. From now on the cluster must become balanced. */
  clientsDone(): void {
    this.#clientsAreDone = true;
    this.#restartAtMs = this.#cluster.world.nowMs + RESTART_AFTER_MS;
  }

  async run(isOver: () => boolean): Promise<void> {
    const cluster = this.#cluster;
    while (!isOver()) {
      const placement = cluster.member(cluster.resolve(ANY_LEADER))?.placement;
      try {
        if (placement) await this.#round(placement);
      } catch (error) {
        // The leader or the state changed meanwhile. The next round looks again.
        if (!(error instanceof EvenkeelError)) throw error;
      }
      await cluster.world.pause(ROUND_MS);
    }
  }

  async #round(placement: PlacementView): Promise<void> {
    const cluster = this.#cluster;
    const { state, clusterTimeMs } = placement;
    this.#healedAtMs ??= clusterTimeMs;
    await placement.readmitAll(ROUND_MS);
    for (const change of planResets(state, this.#healedAtMs + this.#patienceMs))
      await placement.operate(change, ROUND_MS);
    while (!this.hasReverted && (this.#clientsAreDone || lacksRoom(state) || lacksBrokers(state))) {
      await this.#reverts[0]?.(placement, ROUND_MS);
      this.#reverts.shift();
    }
    // No acknowledged record may be missing afterwards, with the exception in `CopyChecks.wiped`.
    for (const shard of placement.lost()) await placement.abandon(shard, ROUND_MS);
    if (cluster.world.nowMs < this.#restartAtMs) return;
    this.#restartAtMs = Infinity;
    for (const id of failedDestinations(state, this.#healedAtMs + AFTERMATH_MS))
      cluster.kill(id, { powerCut: false, downMs: RESTART_TAKES_MS });
  }
}

/** Whether a shard is not placed, and the caps of the brokers that do not drain are too low for all copies. */
function lacksRoom({ brokers, resources, assignments }: StateView): boolean {
  let shards = 0;
  let free = 0;
  for (const broker of brokers.values()) if (isLive(broker)) free += broker.maxShards ?? Infinity;
  for (const resource of resources.values()) {
    shards += resource.shards;
    free -= resource.shards * resource.replicationFactor;
  }
  return free < 0 && assignments.list().length < shards;
}

/** Whether drains leave a new shard without the copies that its writes need. */
function lacksBrokers({ brokers, resources }: StateView): boolean {
  const staying = [...brokers.values()].filter(({ lifecycle }) => lifecycle !== 'draining').length;
  return [...resources.values()].some(({ minInSync = 1 }) => minInSync > Math.max(1, staying));
}

/** Brokers to which moves failed before a cluster time. The planner avoids them for an hour, or until they restart. */
function failedDestinations({ brokers, assignments }: StateView, beforeMs: number): Set<string> {
  const failures = assignments.list().flatMap((row) => row.failures ?? []);
  const early = failures.filter(
    ({ to, atMs }) => atMs < beforeMs && failureCounts(atMs, brokers.get(to), beforeMs),
  );
  return new Set(early.map(({ to }) => to));
}

/** The changes that end all overrides, and damping that would last beyond a cluster time. */
function planResets({ brokers }: StateView, byMs: number): OperatorCommand[] {
  const changes: OperatorCommand[] = [];
  for (const { id: broker, damping, registered } of brokers.values()) {
    if (damping && (damping.untilMs ?? Infinity) > byMs)
      changes.push({ type: 'setMode', broker, mode: 'damping', forMs: null, reason: '' });
    if (registered) changes.push({ type: 'overrideBroker', broker, change: { unset: ['weight'] } });
  }
  return changes;
}
