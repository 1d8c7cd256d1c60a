import { type Broker, type BrokerRegistration, type Reports } from '../../../placement/model/index.ts';
import { servicesAmong, type ServiceRelease } from '../../../placement/service/index.ts';
import type { BrokerRow, Change, StateView } from '../../state/index.ts';
import type { Liveness } from '../leases/liveness.ts';
import type { ControlOptions } from '../options.ts';
import type { UnservedShards } from '../outages/unserved-shards.ts';
import type { OwnerReports } from '../reports/owner-reports.ts';
import type { UnsavedShards } from '../reports/unsaved-shards.ts';
import { UpkeepProposals, type Proposer } from '../upkeep/proposals.ts';
import { findCrashedPredecessor } from './find-predecessor.ts';
import type { Facts } from './facts.ts';
import { ofKind, type Incident, type Suspect } from './incidents.ts';
import { judge, findOccasion, type Judgement, type Occasion } from './judge.ts';
import { ReportedKeyLoads } from './key-loads.ts';
import { Traffic } from './traffic.ts';
import { haltsAtElection, isHalted } from './rules/halted-rollouts.ts';

/**
 * After a tick, the next tick waits this long for each unserved shard, ms. A tick reads all those shards, so
 * the pause bounds its share of the CPU.
 */
const PAUSE_PER_SHARD_MS = 0.05;

interface Term extends Proposer {
  readonly leases: { readonly liveness: Liveness };
  readonly reports: { readonly owners: OwnerReports; readonly unsaved: UnsavedShards };
  readonly outages: { readonly unserved: UnservedShards };
  readonly passes: { wake(): void };
  nowMs(): number;
}

/**
 * Keeps the failures of workers from spreading. The class keeps the incidents of one term, passes them to
 * `judge`, and proposes the commands that `judge` returns.
 */
export class Containment {
  readonly traffic: Traffic;
  readonly keyLoads: ReportedKeyLoads;
  readonly #term: Term;
  readonly #state: StateView;
  readonly #proposals: UpkeepProposals;
  readonly #suspects = new Map<string, Suspect>();
  #incidents: readonly Incident[];
  /**
   * The halted releases. They are also among the incidents, but are kept apart because every heartbeat asks
   * for them.
   */
  #halts: readonly ServiceRelease[];
  #mayLeave: ReadonlySet<string> = new Set();
  #keyLoadRuling: NonNullable<Judgement['loads']> = { cannotLoad: [], halted: [] };
  #cannotSave: readonly ServiceRelease[] = [];
  #neverReached: readonly string[] = [];
  #dueAtMs = 0;

  constructor(term: Term, { node: { state }, log }: ControlOptions) {
    this.#term = term;
    this.#state = state;
    this.traffic = new Traffic(state);
    this.keyLoads = new ReportedKeyLoads(state);
    this.#proposals = new UpkeepProposals(term, log, 'could not contain a failure');
    this.#incidents = this.#halts = haltsAtElection(state, term.nowMs());
  }

  /**
   * Returns the planner's reports about failing workers. A shard counts as a suspect only from its second
   * crash; after one crash it fails over as usual.
   */
  forPlanner(): Pick<Reports, 'mayLeave' | 'suspects' | 'cannotLoad' | 'neverReached' | 'retrials'> {
    const repeated = [...this.#suspects.values()].filter(({ crashes }) => crashes > 1);
    const retrials = ofKind(this.#incidents, 'retrial');
    const cannotLoad = new Map<string, string[]>();
    for (const { resource, broker } of this.#keyLoadRuling.cannotLoad)
      cannotLoad.getOrInsert(resource, []).push(broker);
    return {
      mayLeave: this.#mayLeave,
      suspects: new Map(repeated.map((each) => [each.shard, each])),
      cannotLoad,
      ...(this.#neverReached.length > 0 && { neverReached: new Set(this.#neverReached) }),
      ...(retrials.length > 0 && { retrials }),
    };
  }

  isHalted(worker: Broker): boolean {
    return isHalted(worker, this.#halts);
  }

  /**
   * Whether the worker is backing off because it cannot load keys, or its release is halted for that reason.
   */
  cannotLoad(worker: Broker): boolean {
    const { cannotLoad, halted } = this.#keyLoadRuling;
    return isHalted(worker, halted) || cannotLoad.some(({ broker }) => broker === worker.id);
  }

  cannotSave(worker: Broker): boolean {
    return isHalted(worker, this.#cannotSave);
  }

  /**
   * Returns the id of the crashed worker that this registration replaces, or `null`. A crashed worker is
   * matched with only one successor.
   */
  takeCrashedPredecessor(registration: BrokerRegistration): string | null {
    const found = findCrashedPredecessor(
      this.#facts(),
      this.#incidents,
      this.#term.leases.liveness,
      registration,
    );
    this.#incidents = found?.incidents ?? this.#incidents;
    return found?.id ?? null;
  }

  /**
   * Follows one change of the state. Call it before the planner hears of the change, so that a shard is
   * parked before it can get its next owner.
   */
  note(change: Change): void {
    if (change.kind === 'brokerRemoved')
      for (const each of [this.traffic, this.keyLoads]) each.forget(change.id);
    if (change.kind === 'removed') this.#suspects.delete(change.shard);
    const occasion = findOccasion(change);
    if (occasion !== null) this.#judge(occasion);
  }

  tick(): void {
    const nowMs = this.#term.nowMs();
    if (nowMs < this.#dueAtMs) return;
    const unserved = [...this.#term.outages.unserved.list()];
    this.#dueAtMs = nowMs + unserved.length * PAUSE_PER_SHARD_MS;
    this.#judge({
      kind: 'tick',
      unserved,
      traffic: this.traffic.list(nowMs),
      reach: this.traffic.listReach(nowMs),
      keyLoads: this.keyLoads.list(),
      stuckSaves: this.#term.reports.unsaved.listStuck(),
      isProposing: this.#proposals.isBusy,
    });
  }

  #judge(occasion: Occasion): void {
    const before = this.#mayLeave;
    const judgement = judge(
      this.#facts(),
      { incidents: this.#incidents, suspects: this.#suspects },
      occasion,
    );
    const {
      commands,
      incidents,
      suspected = [],
      cleared = [],
      mayLeave = before,
      loads = this.#keyLoadRuling,
      cannotSave = this.#cannotSave,
      neverReached = this.#neverReached,
    } = judgement;
    const hasMoreToMove =
      ofKind(incidents, 'retrial').some((each) => !this.#incidents.includes(each)) ||
      loads.cannotLoad.length > this.#keyLoadRuling.cannotLoad.length ||
      neverReached.some((id) => !this.#neverReached.includes(id));
    this.#neverReached = neverReached;
    this.#keyLoadRuling = loads;
    this.#cannotSave = cannotSave;
    for (const shard of [...cleared, ...suspected.map((each) => each.shard)]) this.#suspects.delete(shard);
    for (const suspect of suspected) this.#suspects.set(suspect.shard, suspect);
    this.#incidents = incidents;
    this.#halts = ofKind(incidents, 'halt');
    this.#mayLeave = mayLeave;
    for (const command of commands) {
      const subject = 'broker' in command ? { broker: command.broker } : { shard: command.shard };
      if (!this.#proposals.has(subject.broker ?? subject.shard)) this.#proposals.propose(command, subject);
    }
    if (hasMoreToMove || !mayLeave.isSubsetOf(before)) this.#term.passes.wake();
  }

  #facts(): Facts {
    const { leases, reports } = this.#term;
    let services: Map<string, BrokerRow[]> | undefined;
    return {
      state: this.#state,
      nowMs: this.#term.nowMs(),
      heartbeatDelayMs: leases.liveness.heartbeatDelayMs,
      workersOf: (resource) => (services ??= servicesAmong(this.#state.brokers.values())).get(resource) ?? [],
      isHeard: (worker) => leases.liveness.unheard([worker]).length === 0,
      unservedBy: (worker) => reports.owners.of(worker)?.unserved ?? [],
    };
  }
}
