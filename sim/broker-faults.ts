import { COPY_PATH } from '../src/broker/index.ts';
import type { SimCluster } from './cluster.ts';
import { HEALTHY_DISK } from './disk.ts';
import { hitHandOver } from './hand-over-faults.ts';
import { ANY_LEADER, type BrokerAction } from './plan.ts';
import { depart } from './departures.ts';

type Of<T extends BrokerAction['type']> = Extract<BrokerAction, { type: T }>;

/** How long a process is down while its disk is copied. */
const COPY_TAKES_MS = 10;
/** After a disk was restored, the other brokers are spared for this time, so that its broker can catch up. */
const SPARE_MS = 15_000;
/** How often the injector checks whether a disk may be restored, and how long it keeps trying. */
const LOOK_MS = 200;
const PATIENCE_MS = 5_000;
/** A broker whose disk failed is restarted after this time. */
const RESTART_MS = 4_000;
/** The delay grows in these steps: a broker that hears nothing for half a lease connects elsewhere. */
const DELAY_STEP_MS = 500;
const DELAY_EVERY_MS = 1_000;
/** By then a client's reads are in flight. */
const STALL_AFTER_MS = 600;
/** With disks this slow, a proposal takes seconds to commit. */
const SLOW_QUORUM = { syncMinMs: 1_000, syncMaxMs: 2_500 };
/** When the clients start to fill the leader's queue of proposals. */
const OVERLOAD_FROM_MS = 5_800;
const OVERLOAD_EVERY_MS = 4;
const OVERLOAD_WRITES = 30;
const OVERLOAD_LONGER_MS = 100;
/** A report with an unknown outcome is applied within this time. */
const DOUBT_MS = 5_000;
/** Longer than the faults last. */
const LONG_MS = 60_000;
/** By then there are records to copy, and the leader has measured the rate of the thin link. */
const THIN_AFTER_MS = 2_000;
const HANDED_AFTER_MS = 5_000;
/** By then some shards of the drained broker have moved, and others have not. */
const PART_DRAINED_MS = 1_000;

/** What the broker faults need from the injector of all faults. */
export interface BrokerFaultHost {
  /** Whether no earlier fault still keeps a broker from the others. */
  readonly brokersAreWell: boolean;
  readonly isHealed: boolean;
  cut(pairs: readonly (readonly [string, string])[], forMs: number): void;
  /** Calls `begin`, and `end` after `forMs` unless everything was healed before. */
  during(forMs: number, begin: () => void, end: () => void): void;
  burst(member: string, writes: number): void;
  /** An operator drains the broker for this long. */
  drain(broker: string, forMs: number): void;
  setPolicy(changes: Readonly<Record<string, number>>, forMs: number): void;
  cancelMoves(): void;
  handOver(shard: string, to: string): void;
  /** Clients append for a moment to shards that the broker leads. */
  append(broker: string): void;
}

/**
 * Injects faults of single brokers: in their disks, and in their connections to the nodes and to each other.
 */
export class BrokerFaults {
  readonly #cluster: SimCluster;
  readonly #host: BrokerFaultHost;
  #sparesUntilMs = 0;
  #restsUntilMs = 0;

  constructor(cluster: SimCluster, host: BrokerFaultHost) {
    this.#cluster = cluster;
    this.#host = host;
  }

  /** A disk was restored recently: other brokers may have the only other copies, so they must not fail now. */
  get sparesBrokers(): boolean {
    return this.#cluster.world.nowMs < this.#sparesUntilMs;
  }

  begin(action: BrokerAction): void {
    const cluster = this.#cluster;
    const { target } = action;
    switch (action.type) {
      case 'restore':
        this.#restore(action);
        break;
      case 'clones':
        this.#clones(action);
        break;
      case 'loseTail':
        this.#append(target);
        this.#loseTail(target, action.downMs, action.writes);
        break;
      case 'slowReads':
        this.#slowReads(action);
        break;
      case 'mute':
        this.#mute(target, action.forMs, action.kill);
        break;
      case 'loseAnswers':
        Object.assign(cluster.line(target), { answersToLose: action.reports, deafMs: action.deafMs });
        this.#append(target);
        break;
      case 'refuseCopies':
        this.#host.during(
          action.forMs,
          () => cluster.network.setRefused(target, COPY_PATH, true),
          () => cluster.network.setRefused(target, COPY_PATH, false),
        );
        break;
      case 'lateAnswers':
        this.#lateAnswers(action);
        break;
      case 'otherBrokersReturn':
        this.#othersReturn(action);
        break;
      case 'heardLate':
        this.#heardLate(action);
        break;
      case 'overload':
        this.#overload(action);
        break;
      case 'neverReached':
        this.#host.cut(bothWays(target, [action.other]), action.forMs);
        cluster.kill(target, { powerCut: false, downMs: COPY_TAKES_MS });
        break;
      case 'doubtfulReports':
        this.#doubtfulReports(action);
        break;
      case 'inHandOver':
        hitHandOver(action, cluster, this.#host, (id) => this.#mute(id, action.forMs, false));
        break;
      case 'restartLoop':
      case 'shutDown':
      case 'evict':
        depart(action, cluster, this.#host);
        break;
      case 'thinLink':
        this.#thinLink(action);
        break;
      case 'halfSnapshot':
        this.#halfSnapshot(action);
    }
  }

  /** The broker returns with an empty disk. */
  wipe(broker: string, downMs: number): void {
    this.#takeBack(broker, downMs, () => this.#cluster.disk(broker).wipe());
  }

  flipBit(broker: string, downMs: number): void {
    this.#takeBack(broker, downMs, () => this.#cluster.flipBit(broker));
  }

  /** Never with a power cut, which could take back the mark as well and hide the loss. */
  #loseTail(broker: string, downMs: number, writes: number): void {
    this.#takeBack(broker, downMs, () => this.#cluster.loseTail(broker, writes), false);
  }

  /** A write fails, later writes follow, and a restart shows what became of them. */
  failDisk(broker: string, full: boolean, forMs: number): void {
    this.#append(broker);
    this.#later(LOOK_MS, () => this.#cluster.failDisk(broker, full, forMs));
    this.#later(LOOK_MS + forMs, () => this.#append(broker));
    this.#later(RESTART_MS, () => this.#cluster.kill(broker, { powerCut: false, downMs: COPY_TAKES_MS }));
  }

  #restore({ target, afterMs, powerCut, downMs }: Of<'restore'>): void {
    const cluster = this.#cluster;
    cluster.kill(target, { powerCut, downMs: COPY_TAKES_MS });
    const copy = cluster.disk(target).copy();
    this.#later(afterMs / 2, () => this.#append(target));
    this.#later(afterMs, () => this.#takeBack(target, downMs, () => cluster.disk(target).restore(copy)));
  }

  #clones({ target, turns, turnMs, downMs }: Of<'clones'>): void {
    const disk = this.#cluster.disk(target);
    this.#cluster.kill(target, { powerCut: false, downMs });
    let other = disk.copy();
    const swap = (): void => {
      const own = disk.copy();
      disk.restore(other);
      other = own;
    };
    for (let turn = 1; turn <= turns; turn++) {
      this.#later((turn - 0.5) * turnMs, () => this.#append(target));
      this.#later(turn * turnMs, () => this.#takeBack(target, downMs, swap));
    }
  }

  /**
   * Takes data away from a disk, once every broker is healthy and each shard that this one has in sync is in
   * sync elsewhere too. `change` runs between two processes.
   */
  #takeBack(
    broker: string,
    downMs: number,
    change: () => void,
    powerCut = true,
    untilMs = this.#cluster.world.nowMs + PATIENCE_MS,
  ): void {
    const cluster = this.#cluster;
    const { world } = cluster;
    if (this.sparesBrokers || world.nowMs > untilMs) return;
    if (!this.#host.brokersAreWell || !cluster.isSpare(broker)) {
      this.#later(LOOK_MS, () => this.#takeBack(broker, downMs, change, powerCut, untilMs));
      return;
    }
    cluster.kill(broker, { powerCut, downMs });
    change();
    cluster.copies.wiped(broker);
    this.#sparesUntilMs = world.nowMs + downMs + SPARE_MS;
  }

  #mute(target: string, forMs: number, kill: boolean): void {
    const line = this.#cluster.line(target);
    this.#host.during(
      forMs,
      () => (line.swallowed = new Set(['report', 'confirm'])),
      () => {
        line.swallowed = new Set();
        if (kill) this.#cluster.kill(target, { powerCut: false, downMs: COPY_TAKES_MS });
      },
    );
  }

  /** The last answers arrive so late that a lease counted from their arrival would last too long. */
  #lateAnswers({ target, delayMs, forMs }: Of<'lateAnswers'>): void {
    const { network, plan } = this.#cluster;
    const links = plan.members.map((id) => network.link(id, target));
    const { delayMinMs, delayMaxMs } = plan.settings;
    const steps = Math.ceil(delayMs / DELAY_STEP_MS);
    for (let step = 1; step <= steps; step++) {
      const later = Math.min(delayMs, step * DELAY_STEP_MS);
      this.#later(step * DELAY_EVERY_MS, () => {
        for (const link of links) Object.assign(link, { delayMinMs: later, delayMaxMs: later });
      });
    }
    const rampMs = (steps + 4) * DELAY_EVERY_MS;
    this.#later(rampMs, () => {
      this.#host.cut(
        plan.members.map((id): [string, string] => [target, id]),
        forMs,
      );
    });
    this.#later(rampMs + forMs, () => {
      for (const link of links) Object.assign(link, { delayMinMs, delayMaxMs });
    });
  }

  #othersReturn({ target, downMs }: Of<'otherBrokersReturn'>): void {
    const cluster = this.#cluster;
    const others = cluster.plan.brokers.filter((id) => id !== target);
    for (const id of others) cluster.kill(id, { powerCut: false, downMs });
    this.#later(downMs, () => {
      Object.assign(cluster.line(target), { answersToLose: 2, deafMs: LOOK_MS });
      this.#append(target);
    });
  }

  /**
   * The other brokers are declared down and return. With `lost`, the report that adds them never arrives and
   * they are killed at once. Otherwise its answer is lost and it is applied seconds later, while the added
   * copies write slowly.
   */
  #doubtfulReports({ target, downMs, lost }: Of<'doubtfulReports'>): void {
    const cluster = this.#cluster;
    const line = cluster.line(target);
    const others = cluster.plan.brokers.filter((id) => id !== target);
    const strike = (named: ReadonlySet<string>): 'goesOn' | 'lost' => {
      const back = others.filter((id) => named.has(id));
      if (back.length === 0) line.onReport = strike;
      else if (lost) for (const id of back) cluster.kill(id, { powerCut: false, downMs: LONG_MS });
      else {
        Object.assign(line, { answersToLose: 1, deafMs: LOOK_MS });
        this.#slow(cluster.plan.members, DOUBT_MS, { syncMinMs: 2_000, syncMaxMs: 3_000 });
        this.#slow(back, DOUBT_MS, { syncMinMs: 300, syncMaxMs: 1_000 });
      }
      this.#append(target);
      return lost && back.length > 0 ? 'lost' : 'goesOn';
    };
    for (const id of others) cluster.kill(id, { powerCut: false, downMs });
    this.#later(downMs, () => (line.onReport = strike));
  }

  #slow(hosts: readonly string[], forMs: number, slow: { syncMinMs: number; syncMaxMs: number }): void {
    const disks = hosts.map((id) => this.#cluster.disk(id).faults);
    const { syncMinMs } = HEALTHY_DISK;
    const { syncMaxMs } = this.#cluster.plan.settings;
    this.#host.during(
      forMs,
      () => disks.forEach((faults) => Object.assign(faults, slow)),
      () => disks.forEach((faults) => Object.assign(faults, { syncMinMs, syncMaxMs })),
    );
  }

  #thinLink({ target, other, bytesPerMs, forMs }: Of<'thinLink'>): void {
    const { network, world } = this.#cluster;
    // A copy removed for its lag returns and lags again. Shards are served in between.
    if (world.nowMs < this.#restsUntilMs) return;
    this.#restsUntilMs = world.nowMs + 2 * forMs;
    const link = network.link(target, other);
    this.#append(target);
    this.#later(THIN_AFTER_MS, () => {
      this.#host.during(
        forMs,
        () => (link.bytesPerMs = bytesPerMs),
        () => (link.bytesPerMs = 0),
      );
    });
    this.#later(THIN_AFTER_MS + HANDED_AFTER_MS, () => {
      const shard = this.#longestLed(target, other);
      if (shard !== undefined) this.#host.handOver(shard, other);
    });
  }

  /** The shard with the most records that `target` leads and `other` has no copy of. */
  #longestLed(target: string, other: string): string | undefined {
    const { newestPlacement, records } = this.#cluster;
    const rows = newestPlacement?.shards.filter(
      ({ leader, replicas }) => leader === target && !replicas.includes(other),
    );
    const shards = (rows ?? []).map(({ shard }) => shard);
    return shards.sort((a, b) => records.acknowledgedEnd(b) - records.acknowledgedEnd(a))[0];
  }

  /** Shards from the incomplete snapshot move away before the broker hears more. */
  #halfSnapshot({ target, cutMs, forMs }: Of<'halfSnapshot'>): void {
    const cluster = this.#cluster;
    this.#host.drain(target, forMs);
    this.#later(PART_DRAINED_MS, () => {
      const pairs = bothWays(target, cluster.plan.members);
      cluster.line(target).onHalfSnapshot = () => this.#host.cut(pairs, cutMs);
      cluster.kill(target, { powerCut: false, downMs: COPY_TAKES_MS });
    });
  }

  #slowReads({ target, readMaxMs, stallMs, forMs }: Of<'slowReads'>): void {
    const { faults } = this.#cluster.disk(target);
    const set = (ms: number) => (): void => void (faults.readMaxMs = ms);
    this.#host.during(forMs, set(readMaxMs), set(faults.readMaxMs));
    this.#append(target);
    if (stallMs > 0) this.#later(STALL_AFTER_MS, () => this.#stall(target, stallMs));
  }

  #stall(broker: string, forMs: number): void {
    const process = this.#cluster.process(broker);
    if (process === null) return;
    this.#host.during(
      forMs,
      () => process.stall(),
      () => process.resume(true),
    );
  }

  /** The last heartbeat is answered as late as possible. The broker hears nothing after that. */
  #heardLate({ target, silentMs, forMs }: Of<'heardLate'>): void {
    const cluster = this.#cluster;
    const { members } = cluster.plan;
    const line = cluster.line(target);
    const pairs = bothWays(target, members);
    this.#host.cut(pairs, silentMs);
    this.#later(OVERLOAD_FROM_MS, () => this.#slow(members, forMs, SLOW_QUORUM));
    this.#later(silentMs, () => {
      line.onAnswer = (type) => {
        if (type !== 'heartbeat.ok') return;
        line.onAnswer = null;
        this.#host.cut(pairs, forMs);
      };
    });
  }

  #overload({ target, silentMs }: Of<'overload'>): void {
    const { members, settings } = this.#cluster.plan;
    // A leader that takes thousands of proposals cannot be filled.
    if (settings.limits.maxPendingProposals > OVERLOAD_WRITES) return;
    this.#host.cut(
      members.map((id): [string, string] => [target, id]),
      silentMs,
    );
    for (let atMs = OVERLOAD_FROM_MS; atMs < silentMs + OVERLOAD_LONGER_MS; atMs += OVERLOAD_EVERY_MS) {
      this.#later(atMs, () => this.#host.burst(this.#cluster.resolve(ANY_LEADER), OVERLOAD_WRITES));
    }
  }

  #append(broker: string): void {
    this.#host.append(broker);
  }

  #later(ms: number, run: () => void): void {
    this.#cluster.world.schedule(ms, 'fault goes on', () => {
      if (!this.#host.isHealed) run();
    });
  }
}

function bothWays(id: string, others: readonly string[]): [string, string][] {
  return others.flatMap((other): [string, string][] => [
    [id, other],
    [other, id],
  ]);
}
