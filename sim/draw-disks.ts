import { FAULTS_END_MS } from './draw-actions.ts';
import { ANY_LEADER, type DiskAction, type SimSettings } from './plan.ts';
import { SimRandom } from './random.ts';

const FIRST_AT_MS = 5_000;
const MIN_LAST_MS = 8_000;
const MAX_LAST_MS = 12_000;
/** The cluster recovers between two faults. */
const REST_MS = 6_000;

interface Context {
  readonly random: SimRandom;
  readonly members: readonly string[];
  readonly atMs: number;
  readonly forMs: number;
  readonly electionTimeoutMs: number;
}

const MAKERS: Readonly<Record<string, (context: Context) => DiskAction>> = {
  leaderDiskHangs: ({ atMs, forMs, random, electionTimeoutMs }) => ({
    type: 'hangingDisk',
    ...{ atMs, forMs },
    syncMs: Math.round(electionTimeoutMs * random.between(2.5, 5)),
  }),
  disksNearlyFull: ({ atMs, forMs, random, members }) => ({
    type: 'nearlyFullDisks',
    ...{ atMs, forMs },
    members: random.shuffle(members).slice(0, 1 + random.below(members.length)),
  }),
  disksFull: ({ atMs, forMs }) => ({ type: 'fullDisks', atMs, forMs }),
  memberRestored: ({ atMs, forMs, random, members }) => ({
    type: 'oldDisk',
    ...{ atMs, forMs },
    target: random.chance(0.5) ? ANY_LEADER : random.pick(members),
  }),
};

/** The kinds of fault of the members' disks. Only `--only` uses them. */
export const DISK_FAULTS: readonly string[] = Object.keys(MAKERS);

export function drawDisks(
  seed: number,
  members: readonly string[],
  { electionTimeoutMs }: SimSettings,
  only: readonly string[],
): { readonly faults: readonly string[]; readonly actions: readonly DiskAction[] } {
  const faults = only.filter((kind) => kind in MAKERS);
  const actions: DiskAction[] = [];
  if (faults.length === 0) return { faults, actions };
  const random = new SimRandom(seed, 'disks');
  for (let atMs = FIRST_AT_MS; ;) {
    const forMs = Math.round(random.between(MIN_LAST_MS, MAX_LAST_MS));
    if (atMs + forMs > FAULTS_END_MS) return { faults, actions };
    const make = MAKERS[random.pick(faults)] as (context: Context) => DiskAction;
    actions.push(make({ random, members, atMs, forMs, electionTimeoutMs }));
    atMs += forMs + REST_MS;
  }
}
