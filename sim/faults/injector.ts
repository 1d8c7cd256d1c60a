import type { VirtualCluster } from '../cluster.ts';
import { ANY_LEADER } from '../scenario.ts';
import type { Member, PlacementView } from '../targets/target.ts';

const BURST_MS = 2_000;
/** After a disk was restored, the other brokers are spared for this time, so that its broker can catch up. */
const SPARE_MS = 15_000;
/** How often the injector checks whether a disk may be restored, and how long it keeps trying. */
const POLL_MS = 200;
const PATIENCE_MS = 5_000;
/** How long a process is down if it restarts at once. */
export const MOMENT_MS = 10;
/** The deadline of an operator's request. */
export const OPERATOR_MS = 5_000;

/** One direction between two hosts. */
export type HostPair = readonly [from: string, to: string];

/** Clients that act at the critical moment of a fault. */
export interface FaultClients {
  /** Called when this leader was cut off. */
  onStranded(leader: string): void;
  /** Called when another member leads, and the old leader does not know it yet. */
  onSucceeded(old: string, next: string): void;
  /** Called when a fault is about to hit this broker. */
  onBroker(broker: string): void;
  /** Called when this broker is about to be replaced without learning of it. */
  onDeposed(broker: string): void;
}

/** What the faults of one run have in common: ways to harm the cluster for a time, and the healing that ends them. */
export class Injector {
  readonly cluster: VirtualCluster;
  readonly clients: FaultClients;
  /** What an operator must revert once everything is healed. */
  readonly leftBehind = { drains: new Set<string>(), policy: false, cancellations: false };
  /** Whether the cluster was imported over itself. */
  hasImported = false;
  /** No link is made thin before this time. */
  nextThinLinkMs = 0;
  /** `from>to` → the number of cuts on the link now. */
  readonly #cuts = new Map<string, number>();
  #sparesUntilMs = 0;
  #isHealed = false;

  constructor(cluster: VirtualCluster, clients: FaultClients) {
    this.cluster = cluster;
    this.clients = clients;
  }

  get isHealed(): boolean {
    return this.#isHealed;
  }

  /**
   * Whether faults must spare the brokers now. After a disk was restored, the other brokers may have the only
   * remaining copies.
   */
  get sparesBrokers(): boolean {
    return this.cluster.world.nowMs < this.#sparesUntilMs;
  }

  /** Calls `begin`, and `end` after `forMs` unless everything was healed before. */
  during(forMs: number, begin: () => void, end: () => void): void {
    begin();
    this.cluster.world.schedule(forMs, 'fault ends', () => {
      if (!this.isHealed) end();
    });
  }

  /** Calls `run` after `ms` unless everything was healed before. */
  later(ms: number, run: () => void): void {
    this.cluster.world.schedule(ms, 'fault goes on', () => {
      if (!this.isHealed) run();
    });
  }

  cut(pairs: readonly HostPair[], forMs: number): void {
    const { network } = this.cluster;
    const add = (by: number): void => {
      for (const [from, to] of pairs) {
        const key = `${from}>${to}`;
        const count = (this.#cuts.get(key) ?? 0) + by;
        this.#cuts.set(key, count);
        network.setCut(from, to, count > 0);
      }
    };
    this.during(
      forMs,
      () => add(1),
      () => add(-1),
    );
  }

  /** Sends a member a request that may be refused or time out. */
  ask(id: string, request: (member: Member) => Promise<void>): void {
    this.cluster.process(id)?.deliver(() => {
      const member = this.cluster.member(id);
      if (member !== null) request(member).catch(() => {});
    });
  }

  /** Sends the leader an operator's request. */
  operate(request: (placement: PlacementView) => Promise<void>): void {
    this.ask(this.cluster.resolve(ANY_LEADER), async ({ placement }) => {
      if (placement !== null) await request(placement);
    });
  }

  /**
   * Sends a member many writes at once. They open unused sessions, which are the shortest entries that change
   * the state.
   */
  burst(id: string, writes: number): void {
    for (let i = 0; i < writes; i++) {
      this.ask(id, async (member) => void (await member.openSession(BURST_MS)));
    }
  }

  /** Makes clients append for a moment to shards that the broker leads. */
  append(broker: string): void {
    this.clients.onBroker(broker);
  }

  /**
   * Takes data away from a disk, once every broker is healthy and each shard that this one has in sync is in
   * sync elsewhere too. `change` runs between two processes.
   */
  loseData(
    broker: string,
    downMs: number,
    change: () => void,
    powerCut = true,
    untilMs = this.cluster.world.nowMs + PATIENCE_MS,
  ): void {
    const { cluster } = this;
    const { world } = cluster;
    if (this.sparesBrokers || world.nowMs > untilMs) return;
    if (!this.#brokersAreHealthy || !cluster.isSpare(broker)) {
      this.later(POLL_MS, () => this.loseData(broker, downMs, change, powerCut, untilMs));
      return;
    }
    cluster.kill(broker, { powerCut, downMs });
    change();
    cluster.copies.wiped(broker);
    this.spareBrokers(downMs);
  }

  /** Spares the brokers while one is down for this long, and until it has caught up. */
  spareBrokers(downMs: number): void {
    this.#sparesUntilMs = Math.max(this.#sparesUntilMs, this.cluster.world.nowMs + downMs + SPARE_MS);
  }

  /** Whether no earlier fault still keeps a broker from the others. */
  get #brokersAreHealthy(): boolean {
    const { brokers } = this.cluster.plan;
    const isCut = [...this.#cuts].some(
      ([pair, count]) => count > 0 && pair.split('>').some((id) => brokers.includes(id)),
    );
    return !isCut && brokers.every((id) => this.cluster.process(id)?.stalled === false);
  }

  /** Starts the second phase: the core is healed and has no more faults. */
  heal(): void {
    this.#isHealed = true;
    const { cluster } = this;
    const { members, brokers, core, outsiders } = cluster.plan;
    for (const broker of brokers) {
      cluster.process(broker)?.resume(true);
      cluster.start(broker);
    }
    this.#cuts.clear();
    cluster.healLinks();
    cluster.healDisks();
    cluster.disarm();
    for (const id of members) {
      cluster.process(id)?.resume(true);
      if (core.includes(id) || outsiders === 'healed') {
        cluster.start(id);
      } else if (outsiders === 'killed') {
        cluster.ban(id);
      } else {
        for (const other of core) {
          if (outsiders === 'cut') cluster.network.setCut(id, other, true);
          cluster.network.setCut(other, id, true);
        }
      }
    }
  }
}

/** Both directions between each host of `a` and each of `b`. */
export function pairsBetween(a: readonly string[], b: readonly string[]): HostPair[] {
  return a.flatMap((x) =>
    b.flatMap((y): HostPair[] => [
      [x, y],
      [y, x],
    ]),
  );
}
