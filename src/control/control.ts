import { EvenkeelError } from '../errors.ts';
import { disconnected } from './leases/contact.ts';
import { heartbeat, heartbeats } from './leases/heartbeats.ts';
import { inventory, register } from './registration/register.ts';
import { leave, shutdown } from './registration/leave.ts';
import { noteReplaced } from './reports/displaced.ts';
import type { LastPlan } from './passes/results.ts';
import { newPassStats, type PassStats } from './passes/stats.ts';
import { serveOperators } from './operator-service.ts';
import type { ControlOptions } from './options.ts';
import { confirm, report } from './reports/take-reports.ts';
import { LeaderTerm } from './leader-term.ts';
import { checkTimings } from './leases/timings.ts';
import { BrokerUpkeep } from './upkeep/upkeep.ts';

/**
 * Runs the duties of the Raft leader: it tracks brokers, declares silent brokers down, plans and writes
 * placements, and serves the requests of brokers and operators. These duties start when this node is the
 * established leader. When that term ends, everything learnt in it is dropped.
 */
export class Control {
  readonly #options: ControlOptions;
  readonly #stats = newPassStats();
  #leaderTerm: LeaderTerm | null = null;
  #upkeep: BrokerUpkeep | null = null;
  #unsubscribe: () => void = () => {};

  /**
   * Registers the leader's services with the node.
   *
   * @throws Error if the timings contradict each other (`checkTimings`)
   */
  constructor(options: ControlOptions) {
    checkTimings(options.timings);
    this.#options = options;
    this.#serveBrokers();
    serveOperators(options, () => this.leaderTerm());
  }

  start(): void {
    this.#unsubscribe = this.#options.node.onLeadership(() => this.#follow());
    this.#follow();
  }

  async stop(): Promise<void> {
    this.#unsubscribe();
    this.#end();
    await this.#options.planner.close();
  }

  /** Counters of placement passes since the process started. */
  get stats(): PassStats {
    return this.#stats;
  }

  /** The plan of the last pass; `null` if this node does not lead or has not planned yet. */
  get lastPlan(): LastPlan | null {
    return this.#leaderTerm?.passes.results.last ?? null;
  }

  /** The time until the layout is reached, ms; `null` if this node does not know it. */
  get timeLeftMs(): number | null {
    return this.#leaderTerm?.passes.results.timeLeftMs ?? null;
  }

  get planningForMs(): number | null {
    return this.#leaderTerm?.passes.layouts.planningForMs ?? null;
  }

  /**
   * Whether this node leads, and answers heartbeats so slowly that leases are at risk. `lateMs` is how late
   * one of the caller's timers has just fired.
   */
  areHeartbeatsSlow(lateMs: number): boolean {
    return this.#leaderTerm?.pace.areHeartbeatsSlow(lateMs) === true;
  }

  /**
   * Returns the state of the current leader term.
   *
   * @throws EvenkeelError `no_leader` if this node does not lead
   */
  leaderTerm(): LeaderTerm {
    if (this.#leaderTerm === null || this.#leaderTerm.isOver) {
      throw new EvenkeelError('no_leader', 'this node does not lead the quorum; retry');
    }
    return this.#leaderTerm;
  }

  #follow(): void {
    const { node, planner, isDryRun = false } = this.#options;
    const { established, term } = node.leadership();
    if (established && this.#leaderTerm?.term === term) return;
    this.#end();
    if (!established) return;
    planner.start();
    this.#leaderTerm = new LeaderTerm(this.#options, term, this.#stats);
    if (!isDryRun) this.#upkeep = new BrokerUpkeep(this.#leaderTerm, this.#options);
    this.#leaderTerm.start();
    this.#upkeep?.start();
    this.#leaderTerm.passes.start({ isDryRun });
  }

  #end(): void {
    if (this.#leaderTerm === null) return;
    this.#upkeep?.close();
    this.#leaderTerm.close();
    this.#leaderTerm = null;
    this.#options.planner.stop();
  }

  /**
   * Registers the services that brokers call. Their params are trusted here, because the broker's session has
   * checked each field, and members authenticate each other.
   */
  #serveBrokers(): void {
    const { node, timings } = this.#options;
    const { state } = node;
    node.serve('broker.register', (params) => register(this.leaderTerm(), state, timings, params));
    node.serve('broker.inventory', (params) => inventory(this.leaderTerm(), state, params));
    node.serve('broker.replaced', (params) => noteReplaced(this.leaderTerm(), state, params));
    node.serve('broker.heartbeat', (params) => heartbeat(this.leaderTerm(), state, timings, params));
    node.serve('broker.heartbeats', ({ sessions }) =>
      heartbeats(this.leaderTerm(), state, timings, sessions),
    );
    node.serve('broker.report', (params) => report(this.leaderTerm(), state, params));
    node.serve('broker.confirm', (params) => confirm(this.leaderTerm(), state, params));
    node.serve('broker.leave', (params) => leave(this.leaderTerm(), state, params, this.#options.log));
    node.serve('broker.shutdown', (params) => shutdown(this.leaderTerm(), state, params));
    node.serve('broker.refused', async () => this.leaderTerm().registrations.refused.list());
    node.serve('broker.disconnected', async (params) => {
      disconnected(this.leaderTerm(), state, params);
      return {};
    });
  }
}
