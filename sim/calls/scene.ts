import type { SimRandom } from '../world/random.ts';

const PLANNED = ['deploy', 'join', 'stop'] as const;
const FAULTS = ['kill', 'stall', 'cutOff', 'heldLinks', 'resetLinks', 'election'] as const;

export type Trouble = (typeof PLANNED)[number] | (typeof FAULTS)[number];

/** A service whose keys call each other, and what happens to it. */
export interface CallScene {
  readonly workers: number;
  readonly shards: number;
  /** How many keys a call passes through. Each handler awaits the next one. */
  readonly depth: number;
  readonly handlerMs: number;
  /** Whether each handler has its key's turn. Calls then go only to higher keys, so that the program itself cannot deadlock. */
  readonly isOrdered: boolean;
  /** Whether only planned moves happen. Then changes are saved late, and no call may fail. */
  readonly isPlanned: boolean;
  /** They happen in turn, but each may begin before the one before has ended. */
  readonly troubles: readonly Trouble[];
}

export function drawCallScene(random: SimRandom): CallScene {
  const isPlanned = random.chance(0.5);
  const kinds: readonly Trouble[] = isPlanned ? PLANNED : [...PLANNED, ...FAULTS, ...FAULTS];
  return {
    workers: 2 + random.below(3),
    shards: random.pick([1, 4, 16]),
    depth: 1 + random.below(3),
    handlerMs: random.pick([50, 200]),
    isOrdered: random.chance(0.4),
    isPlanned,
    troubles: Array.from({ length: isPlanned ? 2 : 4 }, () => random.pick(kinds)),
  };
}
