import type { VirtualCluster } from '../cluster.ts';

/** A connected quorum must have a leader within this many election timeouts. */
const MAX_ELECTIONS = 8;
/** After the first election, at most this fraction of the time may pass without a leader. */
const MAX_LEADERLESS_PART = 0.15;

/** The facts that these checks need. */
export interface ElectionView {
  readonly nowMs: number;
  /**
   * A text that names the running members and the working links. It is `null` while something other than
   * links fails.
   */
  readonly topology: string | null;
  /** Whether a member reaches a quorum in which no log is newer than its own. */
  readonly isElectable: boolean;
  /** Whether the leader reaches a quorum. */
  readonly isLed: boolean;
}

/**
 * Checks that a connected quorum with an electable member finds a leader and keeps it. Throws if elections
 * never end or leaders are lost again and again.
 */
export class ElectionChecks {
  readonly #maxElectionMs: number;
  #topology: string | null = null;
  #sinceMs = 0;
  #checkedMs = 0;
  #leaderlessMs = 0;

  constructor(electionTimeoutMs: number) {
    this.#maxElectionMs = MAX_ELECTIONS * electionTimeoutMs;
  }

  check({ nowMs, topology, isElectable, isLed }: ElectionView): void {
    const passedMs = nowMs - this.#checkedMs;
    this.#checkedMs = nowMs;
    if (topology === null || topology !== this.#topology || !isElectable) {
      this.#topology = topology;
      this.#sinceMs = nowMs;
      this.#leaderlessMs = 0;
      return;
    }
    if (!isLed) this.#leaderlessMs += passedMs;
    const lastsMs = nowMs - this.#sinceMs;
    const allowedMs = this.#maxElectionMs + MAX_LEADERLESS_PART * Math.max(0, lastsMs - this.#maxElectionMs);
    if (this.#leaderlessMs <= allowedMs) return;
    throw new Error(
      `no leader for ${Math.round(this.#leaderlessMs)} of the ${Math.round(lastsMs)} ms in which a connected quorum could elect one: ${topology}`,
    );
  }
}

/** Collects the facts of a cluster at this moment. */
export function electionView(cluster: VirtualCluster): ElectionView {
  const { members } = cluster.plan;
  const running = members.filter((id) => cluster.member(id) !== null);
  const pairs = running.flatMap((from) =>
    running.filter((to) => to !== from).map((to) => [from, to] as const),
  );
  const works = ([from, to]: readonly [string, string]): boolean => cluster.network.isHealthy(from, to);
  const isCalm =
    running.every((id) => cluster.process(id)?.stalled === false && cluster.disk(id).isHealthy) &&
    pairs.every((pair) => works(pair) || cluster.network.link(...pair).cut);
  const links = pairs.filter(works).map(([from, to]) => `${from}>${to}`);
  const open = new Set(links);
  const votes = (id: string): number =>
    running.filter(
      (to) =>
        to === id ||
        (open.has(`${id}>${to}`) && open.has(`${to}>${id}`) && cluster.checks.mayVoteFor(to, id)),
    ).length;
  return {
    nowMs: cluster.world.nowMs,
    topology: isCalm ? `${running.join(' ')} up, links ${links.join(' ')}` : null,
    isElectable: running.some((id) => votes(id) * 2 > members.length),
    isLed: cluster.quorumIsHealthy,
  };
}
