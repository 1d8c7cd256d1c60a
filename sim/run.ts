import { POLL_EVERY_MS } from '../src/node/index.ts';
import { keptStores } from '../src/views/records-aside.ts';
import type { StoredCopies } from './checks/copies.ts';
import { judge } from './checks/register.ts';
import { watchMembers } from './checks/watch-members.ts';
import { watchService } from './checks/watch-service.ts';
import { watchTruth } from './checks/watch-truth.ts';
import { VirtualCluster } from './cluster.ts';
import { scheduleFaults } from './faults/families.ts';
import { Injector } from './faults/injector.ts';
import { planReverts } from './faults/operator.ts';
import {
  APPEND_BURSTS,
  BUSY_STREAMS,
  CONTAINMENT_COMPARED,
  WORKER_DEATHS,
  SLOW_LAYOUTS,
  DISKS_FILL,
  LATE_DAMAGE,
  CRASH_LOOP,
  LATE_ORDERS,
  NODES_OVERLOADED,
  OPERATOR_MISTAKES,
  QUORUM_RESTORED,
  SERVICE_TROUBLES,
  SICK_BROKER,
  BROKER_CUTS,
  THREE_COPIES,
  STORE_TROUBLES,
  CALL_TROUBLES,
  UNEQUAL_NODES,
  WRONG_CLOCKS,
} from './faults/restore.ts';
import { playWrongClocks } from './mistakes/clocks.ts';
import { playMistakes } from './mistakes/run.ts';
import type { SimPlan } from './plan.ts';
import { KEYS } from './scenario.ts';
import { playOverload } from './services/overload.ts';
import { playService } from './services/run.ts';
import { playCalls } from './calls/run.ts';
import { playStoreTrouble } from './stores/run.ts';
import { playBursts } from './streams/bursts.ts';
import { playFilling } from './streams/filling.ts';
import { playLateDamage } from './streams/late-damage.ts';
import { playStreams } from './streams/run.ts';
import { IMPORT_MS } from './targets/server-operations.ts';
import type { Member, SimTarget } from './targets/target.ts';
import { SimClient } from './workload/client.ts';
import { CallHistory } from './workload/history.ts';
import { readAtDeposed } from './workload/deposed.ts';
import { Operator } from './workload/operator.ts';
import { RecordClient } from './workload/record-client.ts';
import { Service } from './workload/service.ts';
import { PROBE, Witness } from './workload/witness.ts';
import type { SimRandom } from './world/random.ts';
import { SimWorld } from './world/world.ts';
import { playThreeCopies } from './copies/run.ts';
import { playCut } from './streams/cuts.ts';
import { playSickBroker } from './streams/sick.ts';
import { compareContainment } from './containment/compare.ts';
import { playDeaths } from './services/deaths.ts';
import { playUnequalNodes } from './services/unequal-nodes.ts';
import { playCrashLoop } from './streams/crash-loop.ts';
import { playLateOrders } from './streams/late-orders.ts';
import { playSlowLayouts } from './services/slow-layouts.ts';

/** The runs of brokers under load. Each returns how many records were acknowledged. */
const STREAM_RUNS = [
  [BUSY_STREAMS, playStreams],
  [APPEND_BURSTS, playBursts],
  [DISKS_FILL, playFilling],
  [SICK_BROKER, playSickBroker],
  [BROKER_CUTS, playCut],
  [THREE_COPIES, playThreeCopies],
  [LATE_DAMAGE, playLateDamage],
  [LATE_ORDERS, playLateOrders],
  [CRASH_LOOP, playCrashLoop],
] as const;

/** The shortest run. */
const LEAST_MS = 60_000;
/** After healing, every member of the core must take a write within this many election timeouts. */
const PROGRESS_ELECTIONS = 12;
const PROGRESS_BASE_MS = 3_000;
/** The time for clients to finish their operations after healing. */
const REST_MS = 120_000;
/** How long members with equal logs may have different states, in ms. */
const CONVERGE_MS = 5_000;
/** The time for brokers to register and catch up, and for all moves that balance them. */
const SETTLE_MS = 180_000;
const DELETE_MS = 5_000;
const READ_ALL_MS = 30_000;
/** The number of stranded leaders in a run that clients keep asking. Each needs its own register. */
const MAX_STRANDED = KEYS.length;
const STRANDED_OPERATIONS = 15;
const STRANDED_READERS = 3;
/** The number of broker faults in a run that clients accompany with appends. */
const MAX_AIMED = 24;
const AIMED_SHARDS = 2;
const AIMED_APPENDS = 20;
const AIMED_EVERY_MS = 80;
const AIMED_READ_EACH = 4;
/** How often the checks look for two leaders of one shard. */
const SERVING_EVERY_MS = 50;

export interface SimResult {
  /** `null`: no safety check failed, and the cluster recovered after healing. */
  readonly failure: string | null;
  readonly traceHash: string;
  readonly virtualMs: number;
  readonly steps: number;
  readonly acknowledged: number;
  readonly records: number;
  readonly committed: number;
  readonly leaders: number;
  readonly messages: number;
  /** Virtual time from healing until every member of the core has taken a write. */
  readonly recoveryMs: number;
}

/** Runs a whole plan. The same plan and code give the same result, including the hash. */
export async function runPlan(plan: SimPlan, target: SimTarget): Promise<SimResult> {
  const run = new Run(plan, target);
  let failure: string | null = null;
  try {
    await run.play();
  } catch (error) {
    failure = describe(error);
  }
  return run.result(failure);
}

class Run {
  readonly #plan: SimPlan;
  readonly #world: SimWorld;
  readonly #cluster: VirtualCluster;
  readonly #history = new CallHistory();
  readonly #service: Service | null;
  #recoveryMs = 0;
  readonly #random: SimRandom;
  #strandings = 0;
  #aimed = 0;
  #settled = false;
  /** The records that a run of its own has found again. */
  #recovered = 0;

  constructor(plan: SimPlan, target: SimTarget) {
    this.#plan = plan;
    this.#world = new SimWorld(plan.seed);
    this.#cluster = new VirtualCluster(this.#world, plan, target);
    this.#random = this.#world.random('run');
    this.#service = plan.faults.includes('workers') ? new Service(this.#cluster) : null;
  }

  async play(): Promise<void> {
    const { faultsEndMs } = this.#plan;
    const world = this.#world;
    if (this.#plan.faults.includes(OPERATOR_MISTAKES)) {
      this.#recovered = await playMistakes(world, this.#plan.seed);
      return;
    }
    if (this.#plan.faults.includes(SERVICE_TROUBLES)) return playService(world, this.#plan.seed);
    if (this.#plan.faults.includes(CONTAINMENT_COMPARED)) return compareContainment(world, this.#plan.seed);
    if (this.#plan.faults.includes(STORE_TROUBLES)) return playStoreTrouble(world, this.#plan.seed);
    if (this.#plan.faults.includes(CALL_TROUBLES)) return playCalls(world, this.#plan.seed);
    if (this.#plan.faults.includes(WORKER_DEATHS)) return playDeaths(world, this.#plan.seed);
    if (this.#plan.faults.includes(UNEQUAL_NODES)) return playUnequalNodes(world, this.#plan.seed);
    if (this.#plan.faults.includes(SLOW_LAYOUTS)) return playSlowLayouts(world, this.#plan.seed);
    if (this.#plan.faults.includes(NODES_OVERLOADED)) return playOverload(world, this.#plan.seed);
    if (this.#plan.faults.includes(WRONG_CLOCKS)) return playWrongClocks(world, this.#plan.seed);
    for (const [name, play] of STREAM_RUNS) {
      if (!this.#plan.faults.includes(name)) continue;
      this.#recovered = await play(world, this.#plan.seed);
      return;
    }
    const witness = new Witness(this.#cluster, this.#history);
    const faults = new Injector(this.#cluster, {
      onStranded: (leader) => this.#askStranded(leader),
      onSucceeded: (old, next) => this.#world.guard(witness.compare(old, next)),
      onBroker: (broker) => this.#appendAt(broker),
      onDeposed: (broker) => readAtDeposed(this.#cluster, broker, `deposed ${++this.#aimed}`),
    });
    scheduleFaults(this.#plan.actions, faults);
    this.#cluster.startAll();
    this.#watch();
    this.#service?.start();
    this.#world.guard(witness.prepare());
    const clients = [...this.#startClients(), ...this.#startRecordClients()];
    await world.run({ untilMs: faultsEndMs });
    faults.heal();
    // An import that is still under way must end first. It would delete the probe's stream, which its file
    // may lack.
    if (faults.hasImported) await world.run({ untilMs: world.nowMs + IMPORT_MS });
    await world.run({ untilMs: disksHealedAtMs(this.#cluster) });
    await this.#progress();
    await world.run({ untilMs: leaderStaysFromMs(this.#cluster) });
    const leaders = this.#cluster.checks.leaderCount;
    const operator = new Operator(this.#cluster, planReverts(faults));
    if (this.#plan.brokers.length > 0) this.#world.guard(operator.run(() => this.#settled));
    const idle = (): boolean => clients.every((client) => client.done);
    const busy = (): string => clients.flatMap(({ name, done }) => (done ? [] : [name])).join(', ');
    await this.#within(REST_MS, () => `every client is done, and ${busy()} is not,`, idle);
    await world.run({ untilMs: Math.max(LEAST_MS, world.nowMs) });
    if (this.#plan.brokers.length > 0) await this.#settle(operator);
    await this.#converge();
    if (!faults.hasImported) this.#expectNothingKept();
    await this.#compareCopies();
    const since = this.#cluster.checks.leaderCount - leaders;
    if (since > 0) throw new Error(`unstable: the leader changed ${since} more times after healing`);
    // The history is not checked after an import, which sets the registers back to their values at the
    // export.
    if (faults.hasImported) return;
    const wrong = judge(this.#history.records);
    if (wrong !== null) throw new Error(`unsafe: ${wrong}`);
  }

  result(failure: string | null): SimResult {
    const { checks, sent } = this.#cluster;
    return {
      failure,
      traceHash: this.#world.trace.hex,
      virtualMs: Math.round(this.#world.nowMs),
      steps: this.#world.steps,
      acknowledged: this.#history.acknowledged,
      records: this.#cluster.records.count + this.#recovered,
      committed: checks.committedIndex,
      leaders: checks.leaderCount,
      messages: [...sent.values()].reduce((sum, count) => sum + count, 0),
      recoveryMs: Math.round(this.#recoveryMs),
    };
  }

  #startClients(): SimClient[] {
    const { members, operations } = this.#plan;
    const names = [...new Set(operations.map((operation) => operation.client))];
    const keys = [...new Set(operations.map((operation) => operation.key))].sort();
    return names.map((name) => {
      const client = new SimClient(name, this.#cluster, this.#history, { members, keys });
      this.#world.guard(client.run(operations.filter((operation) => operation.client === name)));
      return client;
    });
  }

  /**
   * Reads at a leader that was cut off, while writes go to the others. No read may miss an acknowledged
   * write.
   */
  #askStranded(leader: string): void {
    const { members, settings } = this.#plan;
    const others = members.filter((id) => id !== leader);
    const round = ++this.#strandings;
    if (round > MAX_STRANDED) return;
    const key = KEYS[round - 1] as string;
    const start = (name: string, at: readonly string[], type: 'read' | 'write'): void => {
      // Only readers give up early. Each write that is given up is one more unknown outcome for the
      // linearizability checker.
      const patience = type === 'read' ? { patienceMs: settings.electionTimeoutMs } : {};
      const options = { members: at, keys: [key], ...patience };
      const operations = Array.from({ length: STRANDED_OPERATIONS }, (_, i) => ({
        client: name,
        type,
        key,
        value: `${name}-${i}`,
        thinkMs: settings.electionTimeoutMs / 10,
        first: at[0] as string,
      }));
      this.#world.guard(new SimClient(name, this.#cluster, this.#history, options).run(operations));
    };
    start(`writer ${round}`, others, 'write');
    for (let i = 0; i < STRANDED_READERS; i++) start(`reader ${round}.${i}`, [leader], 'read');
  }

  #startRecordClients(): RecordClient[] {
    const { records } = this.#plan;
    return [...new Set(records.map((operation) => operation.client))].map((name) => {
      const client = new RecordClient(name, this.#cluster);
      this.#world.guard(client.run(records.filter((operation) => operation.client === name)));
      return client;
    });
  }

  /** Appends to some shards that the broker leads, and reads them soon after. */
  #appendAt(broker: string): void {
    const round = ++this.#aimed;
    const led = this.#cluster.newestPlacement?.ledBy(broker) ?? [];
    if (round > MAX_AIMED || led.length === 0) return;
    const name = `aimed ${round}`;
    const shards = this.#random.shuffle(led).slice(0, AIMED_SHARDS);
    for (const shard of shards) {
      const operations = Array.from({ length: AIMED_APPENDS }, (_, i) => ({
        client: name,
        type: i % AIMED_READ_EACH === 0 ? ('read' as const) : ('append' as const),
        shard,
        value: `${name} ${shard} ${i}`,
        thinkMs: AIMED_EVERY_MS,
      }));
      this.#world.guard(new RecordClient(`${name} ${shard}`, this.#cluster).run(operations));
    }
  }

  /** The healed core must take a write, and return it in a read, through each of its members. */
  async #progress(): Promise<void> {
    const begunMs = this.#world.nowMs;
    const { core, settings } = this.#plan;
    const probes = core.map((id) => {
      const options = { members: [id], keys: [PROBE] };
      return new SimClient(`probe ${id}`, this.#cluster, this.#history, options);
    });
    for (const probe of probes) this.#world.guard(probe.probe(PROBE, probe.name));
    const done = (): boolean => probes.every((probe) => probe.done);
    const boundMs = PROGRESS_BASE_MS + PROGRESS_ELECTIONS * settings.electionTimeoutMs;
    await this.#within(boundMs, 'a write through every member of the healed core', done);
    this.#recoveryMs = this.#world.nowMs - begunMs;
  }

  /**
   * Checks the end of a run without faults: all copies must come in sync, all resources must become balanced,
   * and every acknowledged record must be readable.
   */
  async #settle(operator: Operator): Promise<void> {
    operator.clientsDone();
    let unbalanced: string | null = null;
    await this.#within(
      SETTLE_MS,
      () => `a balanced cluster (${unbalanced})`,
      () => {
        const view = this.#cluster.member(this.#plan.core[0] as string)?.placement;
        unbalanced = view?.unbalanced() ?? (view === undefined ? 'no view' : null);
        unbalanced ??= this.#service?.unbalanced() ?? null;
        return unbalanced === null && operator.hasReverted;
      },
    );
    this.#settled = true;
    const reader = new RecordClient('reader', this.#cluster);
    const shards = new Set(this.#plan.records.map((operation) => operation.shard));
    this.#world.guard(reader.readAll([...shards].sort()));
    await this.#within(READ_ALL_MS, 'a read of every shard', () => reader.done);
  }

  /** Without new work, the members of the core must reach the same state. */
  async #converge(): Promise<void> {
    const core = (): (Member | null)[] => this.#plan.core.map((id) => this.#cluster.member(id));
    await this.#within(CONVERGE_MS, 'equal applied index and state in the core', () => {
      const [first, ...rest] = core();
      return rest.every(
        (member) => member?.appliedIndex === first?.appliedIndex && member?.stateHash === first?.stateHash,
      );
    });
  }

  /**
   * Throws if a broker keeps a copy aside although no disk was lost or restored. Such a copy needs an
   * operator, so nothing else may cause one.
   */
  #expectNothingKept(): void {
    const state = this.#cluster.newestPlacement?.state;
    if (
      state === undefined ||
      this.#cluster.copies.hasLostDisks ||
      this.#plan.faults.includes(QUORUM_RESTORED)
    )
      return;
    for (const { broker, kept } of keptStores(state))
      throw new Error(`unsafe: ${broker} keeps ${kept.shards.join(', ')} aside, although no disk was lost`);
  }

  /** Compares the disks of all copies at the end of the run, once brokers have deleted those that moved away last. */
  async #compareCopies(): Promise<void> {
    await this.#world.run({ untilMs: this.#world.nowMs + DELETE_MS });
    let stored: StoredCopies | null = null;
    this.#world.guard(this.#cluster.storedCopies().then((copies) => void (stored = copies)));
    await this.#within(READ_ALL_MS, 'a look at every disk', () => stored !== null);
    if (stored !== null) this.#cluster.copies.atRest(stored);
  }

  async #within(ms: number, what: string | (() => string), holds: () => boolean): Promise<void> {
    const untilMs = this.#world.nowMs + ms;
    await this.#world.run({ untilMs, until: holds });
    if (holds()) return;
    const text = typeof what === 'string' ? what : what();
    throw new Error(
      `no progress: ${text} not within ${ms} ms of virtual time\n  ${this.#cluster.describe()}`,
    );
  }

  #watch(): void {
    watchMembers(this.#cluster);
    if (this.#plan.brokers.length === 0) return;
    this.#watchServing();
    this.#world.guard(watchService(this.#cluster, () => this.#settled));
    this.#world.guard(watchTruth(this.#cluster, this.#service, () => this.#settled));
  }

  #watchServing(): void {
    const cluster = this.#cluster;
    cluster.copies.check(cluster.world.nowMs, cluster.leader, (broker) => cluster.isHealthy(broker));
    this.#world.schedule(SERVING_EVERY_MS, 'serving', () => this.#watchServing());
  }
}

function describe(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  const cause = error.cause instanceof Error ? `\n${error.cause.stack ?? error.cause.message}` : '';
  const ours =
    /^(unsafe|unserved|untrue)/.test(error.message) || /^no (progress|rest|leader)/.test(error.message);
  return `${ours ? error.message : (error.stack ?? error.message)}${cause}`;
}

/** When the last slow or failing write of a member ends. Healing does not change a write that has begun. */
function disksHealedAtMs(cluster: VirtualCluster): number {
  return Math.max(...cluster.plan.members.map((id) => cluster.disk(id).faultyUntilMs));
}

/**
 * Returns the time from which the Raft leader must not change any more. The leader sees its last slow sync at
 * the next check of its disk, and may then rightly hand over, which takes at most an election timeout.
 */
function leaderStaysFromMs(cluster: VirtualCluster): number {
  return disksHealedAtMs(cluster) + POLL_EVERY_MS + cluster.plan.settings.electionTimeoutMs;
}
