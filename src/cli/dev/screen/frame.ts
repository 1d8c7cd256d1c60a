import { splitShard, type Levels } from '../../../../placement/model/index.ts';
import type { LoadFigures } from '../../../views/index.ts';
import type { BrokerItem } from '../../../wire/index.ts';
import type { ShownMove } from './moves.ts';

/** The state of the cluster at one moment. */
export interface Frame {
  /** `starting`: `dev` has paused placement itself, and resumes it soon. */
  readonly state: 'starting' | 'paused' | 'balancing' | 'waiting' | 'balanced' | 'no quorum';
  /** Whether nothing is left to move, and `finished` has every move. A paused cluster can be balanced too. */
  readonly isBalanced: boolean;
  readonly term: number;
  readonly leaderId: string | null;
  readonly brokers: readonly Pick<BrokerItem, 'id' | 'lifecycle' | 'copies'>[];
  readonly brokersBefore: Frame['brokers'];
  /** Nodes and brokers that are not in their usual state, as in `b2 draining`. */
  readonly troubles: readonly string[];
  /** Leaderships by resource and broker: at the start, and after the moves in `finished`. */
  readonly before: Levels['leaders'];
  readonly now: Levels['leaders'];
  readonly finished: readonly ShownMove[];
  /** The fewest leadership moves needed from the start; `null` if that cannot be proven. */
  readonly minimum: number | null;
  /** The counts and spreads, as `evenkeel placement levels` shows them. */
  readonly levels: Levels;
  /** What the scene has shown when it was last played. */
  readonly results?: readonly string[];
  /** Only in the hot scene: the load at the start, and now. */
  readonly load?: { readonly before: LoadFigures; readonly now: LoadFigures };
}

/** What stays the same while `dev` runs. */
export interface Setting {
  readonly banner: readonly string[];
  /** It is shown beside frames only, since nothing answers there before the nodes are up. */
  readonly consoleUrl?: string | undefined;
  /** Facts that the user must not miss. */
  readonly warnings: readonly string[];
  /** The lines that another shell needs before it can reach this cluster. */
  readonly exports: readonly string[];
  /** How the user starts this program. */
  readonly program: string;
}

/** Where `dev` shows what it does. */
export interface Display {
  /** Says what the start or a scene is doing now. */
  step(text: string): void;
  show(frame: Frame): void;
  /** Ends the display, and leaves the last frame visible. */
  end(): void;
}

/** Returns the frame with only its first `count` moves made. */
export function rewound(frame: Frame, count: number): Frame {
  if (count >= frame.finished.length) return frame;
  const now = { ...frame.now };
  for (const { shard, from, to, led } of frame.finished.slice(count).reverse()) {
    const { resource } = splitShard(shard);
    now[resource] = { ...now[resource], [from]: led[0], [to]: led[1] };
  }
  const state = frame.state === 'balanced' ? 'balancing' : frame.state;
  return { ...frame, state, now, finished: frame.finished.slice(0, count) };
}

/**
 * Returns `3 of 8`, or only the count once it exceeds the minimum. The minimum is that of the start, and a
 * later change may need more moves.
 */
export function countText(done: number, minimum: number | null): string {
  return minimum === null || done > minimum ? String(done) : `${done} of ${minimum}`;
}
