import { drawActions, FAULTS_END_MS, type Maker } from './draw-actions.ts';
import type { SimAction, SimSettings, SnapshotHit } from './plan.ts';
import { SimRandom } from './random.ts';

/** The fault comes once and early, and lasts longer than a member may stay behind. */
const TRICKLE_FROM_MS = 4_000;
/** Longer than a connection may be silent. */
const FRAME_MS = 11_500;
/** The part of the seeds that has a fault of this file. */
const DRAWN_PART = 0.15;
const HITS: readonly SnapshotHit[] = ['break', 'killFollower', 'killLeader', 'handOver', 'lie'];

const trickle =
  (type: 'trickle' | 'trickleEntries'): Maker =>
  ({ electionTimeoutMs }) => ({
    type,
    atMs: TRICKLE_FROM_MS,
    cutMs: 2 * electionTimeoutMs,
    frameMs: FRAME_MS,
    forMs: FAULTS_END_MS - TRICKLE_FROM_MS,
  });

const MAKERS: Readonly<Record<string, Maker>> = {
  followerTrickle: trickle('trickle'),
  entriesTrickle: trickle('trickleEntries'),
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

/** The kinds of fault of a follower that the log has left behind. Without `--only`, only the last is drawn. */
export const BEHIND_FAULTS: readonly string[] = Object.keys(MAKERS);

export function drawBehind(
  seed: number,
  members: readonly string[],
  settings: SimSettings,
  only: readonly string[] | undefined,
): { readonly faults: readonly string[]; readonly actions: readonly SimAction[] } {
  const drawn = new SimRandom(seed, 'behind').chance(DRAWN_PART) ? ['snapshotInterrupted'] : [];
  const faults = only?.filter((kind) => kind in MAKERS) ?? drawn;
  const actions = faults.flatMap((kind) => {
    const made = drawActions(new SimRandom(seed, kind), MAKERS[kind] as Maker, members, settings);
    return kind.endsWith('Trickle') ? made.slice(0, 1) : made;
  });
  return { faults, actions };
}
