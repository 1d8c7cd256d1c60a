// Measures what producers write from the growth of partitions, and finds the throttle rate that they leave
// least of for copies. Example: a partition takes 10 MB/s, and has two followers and a new replica. Its
// leader then spends 30 MB/s of its rate on new records alone.
import { bytesText } from '../../../platform/text/byte-sizes.ts';
import type { LogDirs } from '../../input/log-dirs.ts';
import { add, nameOf, type Partition, type Replicas } from '../../model.ts';
import type { Move } from '../../steps.ts';
import type { Claims } from '../throttle/claims.ts';
import { isDown, originIn, partitionIn, type Cluster } from '../polls/cluster.ts';
import { rateText } from '../throttle/rate-text.ts';
import {
  FOLLOWER_LIST,
  FOLLOWER_RATE,
  idOf,
  LEADER_LIST,
  LEADER_RATE,
  rateOn,
  receiversOf,
} from '../throttle/settings.ts';
import type { Rate } from '../throttle/broker-rates.ts';
import { sizeOf } from './byte-meter.ts';

/** A rate counts as used up once producers take this fraction of it. */
const USED_UP = 0.9;
const NOTABLE = 0.1;
/**
 * The fewest and the most measurements that make a partition's average speed. A single one may be a burst.
 */
const SAMPLES = { least: 2, most: 10 };

/** One follower's fetches of a partition, as they count against one rate. */
interface Use {
  readonly partition: string;
  readonly follower: number;
  /** The rate that the fetches count against, as `idOf` names it. */
  readonly rate: string;
}

export class Traffic {
  /**
   * The topics on which others have throttled replicas. Their traffic counts against the same broker rates as
   * ours.
   */
  readonly foreignTopics = new Set<string>();
  readonly #foreignUses: Use[] = [];
  /** The last size of each partition, and its recent speeds of growth in bytes a second. */
  #logs = new Map<string, { atMs: number; size: number; speeds: number[] }>();

  /**
   * Records the replicas that others have throttled, whose traffic shares our rates.
   * @param cluster A poll of all topics.
   */
  noteForeignLists(cluster: Cluster, claims: Claims): void {
    for (const { name, partitions, throttled } of cluster.topics.values()) {
      if (throttled.size === 0) continue;
      const [leaders, followers] = [LEADER_LIST, FOLLOWER_LIST].map(
        (key) => new Set(claims.foreignEntries({ type: 'topics', name, key }, cluster)),
      );
      for (const row of partitions) {
        const listedIn = (entries: Set<string>): number[] =>
          row.replicas.filter((id) => entries.has('*') || entries.has(`${row.partition}:${id}`));
        const uses = listRateUses(row, listedIn(leaders!), listedIn(followers!));
        if (uses.length > 0) this.foreignTopics.add(name);
        this.#foreignUses.push(...uses);
      }
    }
  }

  /**
   * Records how fast each partition has grown since the last call. A partition that has shrunk gives no
   * sample, since retention has hidden what was written.
   */
  measure(moves: readonly Move[], { sizes, replicas }: LogDirs, atMs: number): void {
    const before = this.#logs;
    this.#logs = new Map();
    const own = moves.map((move) => [nameOf(move), sizeOf(move, replicas)] as const);
    for (const [name, size] of new Map([...sizes, ...own])) {
      const last = before.get(name);
      const speeds = last?.speeds ?? [];
      if (last !== undefined && size >= last.size && atMs > last.atMs)
        speeds.push((1_000 * (size - last.size)) / (atMs - last.atMs));
      this.#logs.set(name, { atMs, size, speeds: speeds.slice(-SAMPLES.most) });
    }
  }

  /**
   * Returns a message that names a rate which producers use up, and the throttle that would be enough.
   * Returns `null` if no rate is known to be used up.
   * @param moves The throttled moves of the batch.
   */
  shortage(moves: readonly Move[], limits: readonly Rate[], cluster: Cluster): string | null {
    const own = usesOfMoves(moves, cluster);
    const loads = this.#loadsOf([...own, ...this.#foreignUses], cluster);
    const needed = new Set(own.map(({ rate }) => rate));
    const loadOf = (rate: Rate): number => (needed.has(idOf(rate)) ? (loads.get(idOf(rate)) ?? 0) : 0);
    const [worst] = limits
      .filter((rate) => loadOf(rate) >= USED_UP * rate.bytes)
      .sort((a, b) => loadOf(b) - loadOf(a));
    if (worst === undefined) return null;
    return shortageText(
      worst,
      loadOf(worst),
      limits.filter((rate) => rate.theirs < 2 * loadOf(rate)),
    );
  }

  /**
   * Whether the producers of these moves take enough of some rate that removing their throttle is worth extra
   * calls. The latest measurement is enough, since a false alarm costs only those calls.
   */
  isNotable(moves: readonly Move[], limits: readonly Rate[], cluster: Cluster): boolean {
    const loads = this.#loadsOf(usesOfMoves(moves, cluster), cluster, (partition) =>
      Math.max(this.#speedOf(partition), this.#logs.get(partition)?.speeds.at(-1) ?? 0),
    );
    return limits.some((rate) => (loads.get(idOf(rate)) ?? 0) >= NOTABLE * rate.bytes);
  }

  /** Returns the producers' bytes a second that count against each rate, keyed by `idOf`. */
  #loadsOf(
    uses: readonly Use[],
    cluster: Cluster,
    speedOf = (partition: string): number => this.#speedOf(partition),
  ): Map<string, number> {
    const loads = new Map<string, number>();
    for (const { partition, follower, rate } of new Map(
      uses.map((use) => [JSON.stringify(use), use]),
    ).values())
      if (!isDown(cluster, follower)) add(loads, rate, speedOf(partition));
    return loads;
  }

  #speedOf(partition: string): number {
    const speeds = this.#logs.get(partition)?.speeds ?? [];
    return speeds.length < SAMPLES.least ? 0 : speeds.reduce((sum, speed) => sum + speed) / speeds.length;
  }
}

function usesOfMoves(moves: readonly Move[], cluster: Cluster): Use[] {
  return moves.flatMap((move) => {
    const origin = originIn(cluster, move);
    const receivers = receiversOf(move, cluster);
    return listRateUses(
      { ...partitionIn(cluster, move)!, replicas: [...origin, ...receivers] },
      origin,
      receivers,
    );
  });
}

/**
 * Returns the fetches of a partition that count against a rate. A throttled leader is charged for what it
 * sends to every follower, and a throttled follower for what it receives.
 */
function listRateUses(row: Partition, senders: Replicas, receivers: Replicas): Use[] {
  const { leader } = row.state!;
  if (leader === null) return [];
  return row.replicas
    .filter((id) => id !== leader)
    .flatMap((follower) =>
      [
        ...(senders.includes(leader) ? [rateOn(leader, LEADER_RATE)] : []),
        ...(receivers.includes(follower) ? [rateOn(follower, FOLLOWER_RATE)] : []),
      ].map((rate) => ({ partition: nameOf(row), follower, rate: idOf(rate) })),
    );
}

/**
 * Returns the message for a rate that is used up. It advises twice the producers' traffic, which leaves half
 * of the rate for copies. `tooLow` has the rates that others keep below that.
 */
function shortageText({ name, key, bytes }: Rate, load: number, tooLow: readonly Rate[]): string {
  const enough = load < 5e6 ? `${Math.ceil(load / 500)}KB` : `${Math.ceil(load / 5e5)}MB`;
  const settings = tooLow.map((rate) =>
    rate.before === undefined ? `the default ${rate.key}` : `${rate.key} of broker ${rate.name}`,
  );
  const first =
    tooLow.length === 0
      ? 'Run'
      : `Raise ${[...new Set(settings)].join(', ')} to ${Math.ceil(2 * load)}, and run`;
  const advice = `${first} again with --throttle ${enough}, which is enough for this batch`;
  return `producers alone use up the throttle of ${rateText(bytes)} on broker ${name}, which must ${key === LEADER_RATE ? 'send' : 'receive'} ${bytesText(load)}/s of new records under it. ${advice}`;
}
