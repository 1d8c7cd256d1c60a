import { ANY_FOLLOWER, ANY_LEADER, FAULTS_END_MS } from '../scenario.ts';
import { SimRandom } from '../world/random.ts';
import {
  drawActions,
  type Draw,
  type DrawBasis,
  type DrawnFaults,
  type Family,
  type Kinds,
} from './family.ts';
import { pairsBetween, type Injector } from './injector.ts';

/**
 * When a trickle fault begins, in ms. It comes once and early, and lasts longer than a member may stay
 * behind.
 */
const TRICKLE_FROM_MS = 4_000;
/**
 * How long each large frame takes during a trickle fault, in ms. That is longer than a connection may be
 * silent.
 */
const FRAME_MS = 11_500;
/** The fraction of the seeds that get a fault of this file. */
const DRAWN_PART = 0.15;
const HITS: readonly SnapshotHit[] = ['break', 'killFollower', 'killLeader', 'handOver', 'lie'];
/**
 * How many bursts of writes leave a follower behind. Together they are more than any log keeps behind its
 * snapshot.
 */
const BURSTS = 8;
const BURST_WRITES = 12;
/** The speed of a slow link. A small chunk then takes 20 ms, and a heartbeat less than 10. */
const SLOW_BYTES_PER_MS = 20;

/**
 * What interrupts a snapshot: connections break, an end of the transfer is killed, another member leads, or chunks have
 * a wrong bit.
 */
type SnapshotHit = 'break' | 'killFollower' | 'killLeader' | 'handOver' | 'lie';

/** Faults of a follower that the leader's log has left behind. */
export type BehindAction = { readonly atMs: number; readonly forMs: number } &
  /**
   * A follower is cut off until the log no longer has its next entries. Then each large frame to it takes
   * `frameMs`.
   */
  (
    | { readonly type: 'trickle'; readonly cutMs: number; readonly frameMs: number }
    /** Like `trickle`, but no snapshot is forced, so the leader may still have the entries. */
    | { readonly type: 'trickleEntries'; readonly cutMs: number; readonly frameMs: number }
    /** A follower that is behind has a slow disk, and one leader after another offers it a newer snapshot. */
    | { readonly type: 'raceSnapshots'; readonly cutMs: number; readonly everyMs: number }
    /** A follower that is behind takes its own snapshot on a busy machine while the leader sends it one. */
    | { readonly type: 'crossSnapshots'; readonly turnMs: number }
    /**
     * A follower that the log has left behind gets a snapshot over a slow link. Each hit comes `everyMs` after the one
     * before.
     */
    | {
        readonly type: 'interruptSnapshot';
        readonly cutMs: number;
        readonly everyMs: number;
        readonly hits: readonly SnapshotHit[];
      }
  );

const drawTrickle =
  (type: 'trickle' | 'trickleEntries'): Draw<BehindAction> =>
  ({ electionTimeoutMs }) => ({
    type,
    atMs: TRICKLE_FROM_MS,
    cutMs: 2 * electionTimeoutMs,
    frameMs: FRAME_MS,
    forMs: FAULTS_END_MS - TRICKLE_FROM_MS,
  });

const KINDS: Kinds<BehindAction> = {
  followerTrickle: drawTrickle('trickle'),
  entriesTrickle: drawTrickle('trickleEntries'),
  snapshotsRace: ({ random, atMs, electionTimeoutMs }) => ({
    type: 'raceSnapshots',
    atMs,
    cutMs: 2 * electionTimeoutMs,
    everyMs: Math.round(electionTimeoutMs * random.between(0.1, 0.4)),
    forMs: 6 * electionTimeoutMs,
  }),
  snapshotsCross: ({ random, atMs, electionTimeoutMs }) => ({
    type: 'crossSnapshots',
    atMs,
    turnMs: Math.round(electionTimeoutMs * random.between(0.1, 0.3)),
    forMs: 2 * electionTimeoutMs,
  }),
  snapshotInterrupted: ({ random, atMs, electionTimeoutMs }) => {
    const everyMs = Math.round(electionTimeoutMs * random.between(0.2, 1.5));
    const cutMs = 2 * electionTimeoutMs;
    const hits = Array.from({ length: 1 + random.below(5) }, () => random.pick(HITS));
    return {
      type: 'interruptSnapshot',
      atMs,
      cutMs,
      everyMs,
      hits,
      forMs: cutMs + everyMs * (hits.length + 1),
    };
  },
};

/**
 * Draws the faults of this file for a seed. Unless `--only` names others, only `snapshotInterrupted` is
 * drawn.
 */
export function drawBehind(
  seed: number,
  basis: DrawBasis,
  only?: readonly string[],
): DrawnFaults<BehindAction> {
  const drawn = new SimRandom(seed, 'behind').chance(DRAWN_PART) ? ['snapshotInterrupted'] : [];
  const faults = only?.filter((kind) => kind in KINDS) ?? drawn;
  const actions = faults.flatMap((kind) => {
    const made = drawActions(new SimRandom(seed, kind), KINDS[kind] as Draw<BehindAction>, basis);
    return kind.endsWith('Trickle') ? made.slice(0, 1) : made;
  });
  return { faults, actions };
}

export const BEHIND: Family<BehindAction> = {
  ownKinds: Object.keys(KINDS),
  inject: {
    trickle,

    trickleEntries: trickle,

    /** A follower takes its own snapshot, one part a turn, while the leader sends it another. */
    crossSnapshots({ turnMs, forMs }, injector) {
      const { cluster } = injector;
      leaveBehind(forMs, injector, (follower) => {
        const process = cluster.process(follower);
        if (process === null) return;
        process.turnMs = turnMs;
        cluster.world.schedule(
          2 * cluster.plan.settings.electionTimeoutMs,
          'idle',
          () => (process.turnMs = 0),
        );
        injector.ask(follower, (member) => member.snapshotNow());
      });
    },

    /** Each new term makes the follower write, so a snapshot that it has fetched waits for the disk while the next is offered. */
    raceSnapshots({ cutMs, everyMs, forMs }, injector) {
      const { cluster } = injector;
      const { members, settings } = cluster.plan;
      leaveBehind(cutMs, injector, (follower) => {
        const { faults } = cluster.disk(follower);
        injector.during(
          forMs - cutMs,
          () => (faults.syncMaxMs = everyMs),
          () => (faults.syncMaxMs = settings.syncMaxMs),
        );
        for (let afterMs = everyMs; afterMs < forMs - cutMs; afterMs += everyMs) {
          injector.later(afterMs, () => {
            const leader = cluster.resolve(ANY_LEADER);
            const next = members.find((id) => id !== leader && id !== follower) ?? follower;
            injector.burst(leader, BURST_WRITES);
            injector.ask(next, (member) => member.snapshotNow());
            injector.ask(leader, (member) => member.transferLeadership(next));
          });
        }
      });
    },

    /** A follower gets a snapshot over a slow link, and the transfer is hit again and again. */
    interruptSnapshot({ cutMs, everyMs, hits }, injector) {
      const { cluster } = injector;
      const { network, plan, world } = cluster;
      leaveBehind(cutMs, injector, (follower) => {
        const links = plan.members.filter((id) => id !== follower).map((id) => network.link(id, follower));
        injector.during(
          everyMs * (hits.length + 1),
          () => links.forEach((link) => Object.assign(link, { bytesPerMs: SLOW_BYTES_PER_MS })),
          () => links.forEach((link) => Object.assign(link, { bytesPerMs: 0 })),
        );
        for (const [at, hit] of hits.entries()) {
          world.schedule((at + 1) * everyMs, `snapshot ${hit}`, () => {
            const { leader } = cluster;
            if (injector.isHealed || leader === null) return;
            if (hit === 'break') network.breakConnections(follower, leader);
            else if (hit === 'killFollower') cluster.kill(follower, { powerCut: true, downMs: everyMs / 2 });
            else if (hit === 'killLeader') cluster.kill(leader, { powerCut: false, downMs: 2 * everyMs });
            else if (hit === 'lie') injector.during(everyMs, ...cluster.lying(leader));
            else {
              const next = plan.members.find((id) => id !== leader && id !== follower) ?? follower;
              injector.ask(leader, (member) => member.transferLeadership(next));
            }
          });
        }
      });
    },
  },
};

/** A follower needs seconds for each large frame of the log or of a snapshot. Heartbeats are not delayed. */
function trickle(
  { type, cutMs, frameMs, forMs }: Extract<BehindAction, { frameMs: number }>,
  injector: Injector,
): void {
  const { network, plan } = injector.cluster;
  (type === 'trickle' ? leaveBehind : cutOff)(cutMs, injector, (follower) => {
    // The old connections are broken, because what waits on them would arrive at full speed.
    if (type === 'trickleEntries') for (const id of plan.members) network.breakConnections(follower, id);
    const links = plan.members.filter((id) => id !== follower).map((id) => network.link(id, follower));
    injector.during(
      forMs - cutMs,
      () => links.forEach((link) => Object.assign(link, { bulkFrameMs: frameMs })),
      () => links.forEach((link) => Object.assign(link, { bulkFrameMs: 0 })),
    );
  });
}

/** Cuts a follower off until the leader's log has dropped entries that it needs, then calls `then`. */
function leaveBehind(forMs: number, injector: Injector, then: (follower: string) => void): void {
  cutOff(forMs, injector, then);
  injector.later((forMs * (BURSTS + 1)) / (BURSTS + 2), () =>
    injector.ask(injector.cluster.resolve(ANY_LEADER), (member) => member.snapshotNow()),
  );
}

/** Cuts a follower off while many entries are written, then calls `then`. */
function cutOff(forMs: number, injector: Injector, then: (follower: string) => void): void {
  const { cluster } = injector;
  const follower = cluster.resolve(ANY_FOLLOWER);
  const others = cluster.plan.members.filter((id) => id !== follower);
  injector.cut(pairsBetween(others, [follower]), forMs);
  for (let burst = 1; burst <= BURSTS; burst++) {
    injector.later((burst * forMs) / (BURSTS + 2), () =>
      injector.burst(cluster.resolve(ANY_LEADER), BURST_WRITES),
    );
  }
  injector.later(forMs, () => then(follower));
}
