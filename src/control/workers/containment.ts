import { hasFeature, type Reports } from '../../../placement/model/index.ts';
import type { Command } from '../../command/index.ts';
import type { Change, StateView } from '../../state/index.ts';
import type { UnservedShards } from '../outages/unserved-shards.ts';
import type { ControlOptions } from '../options.ts';
import { UpkeepProposals, type Proposer } from '../upkeep/proposals.ts';
import { Halts } from './halts.ts';
import { HandlerFailures } from './handler-failures.ts';
import type { Heard } from './heard.ts';
import { retriesOf } from './retries.ts';
import { Suspects } from './suspects.ts';
import { Traffic } from './traffic.ts';
import { Trials } from './trials.ts';

/** A look reads every shard that is not served, so the next one waits this long for each of them, ms. */
const PAUSE_PER_SHARD_MS = 0.05;

interface Term extends Proposer {
  readonly leases: Pick<Heard, 'liveness'>;
  readonly reports: { readonly owners: Heard['ownerReports'] };
  readonly outages: { readonly unserved: UnservedShards };
  readonly passes: { wake(): void };
  nowMs(): number;
}

/**
 * Keeps the failures of workers from spreading. It gathers the evidence for `blameFor`, proposes what follows for workers
 * and parked shards, and tells the planner which shards should move. A new Raft leader gathers its own evidence.
 */
export class Containment {
  readonly traffic: Traffic;
  readonly halts: Halts;
  readonly #leaderTerm: Term;
  readonly #state: StateView;
  readonly #failures: HandlerFailures;
  readonly #suspects: Suspects;
  readonly #trials: Trials;
  readonly #proposals: UpkeepProposals;
  #dueAtMs = 0;

  constructor(leaderTerm: Term, { node: { state }, log }: ControlOptions) {
    this.#leaderTerm = leaderTerm;
    this.#state = state;
    const heard = { liveness: leaderTerm.leases.liveness, ownerReports: leaderTerm.reports.owners };
    this.halts = new Halts(state, leaderTerm.nowMs());
    this.traffic = new Traffic(state);
    this.#failures = new HandlerFailures(heard, state);
    this.#suspects = new Suspects(state);
    this.#trials = new Trials(heard, state);
    this.#proposals = new UpkeepProposals(leaderTerm, log, 'could not contain a failure');
  }

  forPlanner(): Pick<Reports, 'mayLeave' | 'suspects'> {
    return this.#isOn ? { mayLeave: this.#failures.mayLeave, suspects: this.#suspects.repeated() } : {};
  }

  /** Call this for every change, before the planner hears of it. A shard is then parked before it can get its next owner. */
  note(change: Change): void {
    if (change.kind === 'brokerRemoved') this.traffic.forget(change.id);
    if (this.#isOn) this.#propose(this.#suspects.note(change, this.#leaderTerm.nowMs()));
  }

  tick(): void {
    if (!this.#isOn) return;
    const { unserved } = this.#leaderTerm.outages;
    const { passes } = this.#leaderTerm;
    const nowMs = this.#leaderTerm.nowMs();
    if (nowMs < this.#dueAtMs) return;
    this.#propose(this.halts.judge(this.traffic.list(nowMs), nowMs));
    const before = this.#failures.mayLeave;
    const waiting = [...unserved.list()];
    this.#dueAtMs = nowMs + waiting.length * PAUSE_PER_SHARD_MS;
    this.#propose(this.#failures.judge(waiting, nowMs));
    this.#suspects.expire(nowMs);
    const parked = waiting.filter(({ cause }) => cause === 'parked').map(({ shard }) => shard);
    // The state does not show a step that is in flight, so it could be taken on a second worker.
    if (!this.#proposals.isBusy) this.#propose(retriesOf(this.#state, parked, nowMs));
    this.#propose(this.#trials.verdicts(nowMs));
    if ([...this.#failures.mayLeave].some((shard) => !before.has(shard))) passes.wake();
  }

  get #isOn(): boolean {
    return hasFeature(this.#state, 'containment');
  }

  #propose(commands: Iterable<Extract<Command, { broker: string } | { shard: string }>>): void {
    for (const command of commands) {
      const subject = 'broker' in command ? { broker: command.broker } : { shard: command.shard };
      if (!this.#proposals.has(subject.broker ?? subject.shard)) this.#proposals.propose(command, subject);
    }
  }
}
