import { ANY_FOLLOWER, ANY_LEADER, type TopologyAction } from './plan.ts';
import type { TopologyHost } from './topology-faults.ts';

type Of<T extends TopologyAction['type']> = Extract<TopologyAction, { type: T }>;

/** Together these writes are more than any log keeps behind its snapshot. */
const BURSTS = 8;
const BURST_WRITES = 12;
/** A small chunk takes 20 ms, and a heartbeat less than 10. */
const SLOW_BYTES_PER_MS = 20;

/** A follower needs seconds for each large frame of the log or of a snapshot. Heartbeats are not delayed. */
export function trickle(
  { type, cutMs, frameMs, forMs }: Of<'trickle' | 'trickleEntries'>,
  host: TopologyHost,
): void {
  const { network, plan } = host.cluster;
  (type === 'trickle' ? leaveBehind : cutOff)(cutMs, host, (follower) => {
    // What waits on the old connections would arrive at full speed.
    if (type === 'trickleEntries') for (const id of plan.members) network.breakConnections(follower, id);
    const links = plan.members.filter((id) => id !== follower).map((id) => network.link(id, follower));
    host.during(
      forMs - cutMs,
      () => links.forEach((link) => Object.assign(link, { bulkFrameMs: frameMs })),
      () => links.forEach((link) => Object.assign(link, { bulkFrameMs: 0 })),
    );
  });
}

/** A follower takes its own snapshot, one part a turn, while the leader sends it another. */
export function crossSnapshots({ turnMs, forMs }: Of<'crossSnapshots'>, host: TopologyHost): void {
  const { cluster } = host;
  leaveBehind(forMs, host, (follower) => {
    const process = cluster.process(follower);
    if (process === null) return;
    process.turnMs = turnMs;
    cluster.world.schedule(2 * cluster.plan.settings.electionTimeoutMs, 'idle', () => (process.turnMs = 0));
    host.ask(follower, (member) => member.snapshotNow());
  });
}

/** Each new term makes the follower write, so a snapshot that it has fetched waits for the disk while the next is offered. */
export function raceSnapshots({ cutMs, everyMs, forMs }: Of<'raceSnapshots'>, host: TopologyHost): void {
  const { cluster } = host;
  const { members, settings } = cluster.plan;
  leaveBehind(cutMs, host, (follower) => {
    const { faults } = cluster.disk(follower);
    host.during(
      forMs - cutMs,
      () => (faults.syncMaxMs = everyMs),
      () => (faults.syncMaxMs = settings.syncMaxMs),
    );
    for (let afterMs = everyMs; afterMs < forMs - cutMs; afterMs += everyMs) {
      later(host, afterMs, () => {
        const leader = cluster.resolve(ANY_LEADER);
        const next = members.find((id) => id !== leader && id !== follower) ?? follower;
        host.burst(leader, BURST_WRITES);
        host.ask(next, (member) => member.snapshotNow());
        host.ask(leader, (member) => member.transferLeadership(next));
      });
    }
  });
}

/** A follower gets a snapshot over a slow link, and the transfer is hit again and again. */
export function interruptSnapshot(
  { cutMs, everyMs, hits }: Of<'interruptSnapshot'>,
  host: TopologyHost,
): void {
  const { cluster } = host;
  const { network, plan, world } = cluster;
  leaveBehind(cutMs, host, (follower) => {
    const links = plan.members.filter((id) => id !== follower).map((id) => network.link(id, follower));
    host.during(
      everyMs * (hits.length + 1),
      () => links.forEach((link) => Object.assign(link, { bytesPerMs: SLOW_BYTES_PER_MS })),
      () => links.forEach((link) => Object.assign(link, { bytesPerMs: 0 })),
    );
    for (const [at, hit] of hits.entries()) {
      world.schedule((at + 1) * everyMs, `snapshot ${hit}`, () => {
        const { leader } = cluster;
        if (host.isHealed || leader === null) return;
        if (hit === 'break') network.breakConnections(follower, leader);
        else if (hit === 'killFollower') cluster.kill(follower, { powerCut: true, downMs: everyMs / 2 });
        else if (hit === 'killLeader') cluster.kill(leader, { powerCut: false, downMs: 2 * everyMs });
        else if (hit === 'lie') host.during(everyMs, ...cluster.lying(leader));
        else {
          const next = plan.members.find((id) => id !== leader && id !== follower) ?? follower;
          host.ask(leader, (member) => member.transferLeadership(next));
        }
      });
    }
  });
}

/** Cuts a follower off until the leader's log has dropped entries that it needs, then calls `then`. */
function leaveBehind(forMs: number, host: TopologyHost, then: (follower: string) => void): void {
  cutOff(forMs, host, then);
  later(host, (forMs * (BURSTS + 1)) / (BURSTS + 2), () =>
    host.ask(host.cluster.resolve(ANY_LEADER), (member) => member.snapshotNow()),
  );
}

/** Cuts a follower off while many entries are written, then calls `then`. */
function cutOff(forMs: number, host: TopologyHost, then: (follower: string) => void): void {
  const { cluster } = host;
  const follower = cluster.resolve(ANY_FOLLOWER);
  const others = cluster.plan.members.filter((id) => id !== follower);
  host.cut(
    others.flatMap((id): [string, string][] => [
      [id, follower],
      [follower, id],
    ]),
    forMs,
  );
  for (let burst = 1; burst <= BURSTS; burst++) {
    later(host, (burst * forMs) / (BURSTS + 2), () => host.burst(cluster.resolve(ANY_LEADER), BURST_WRITES));
  }
  later(host, forMs, () => then(follower));
}

function later(host: TopologyHost, ms: number, run: () => void): void {
  host.cluster.world.schedule(ms, 'fault goes on', () => {
    if (!host.isHealed) run();
  });
}
