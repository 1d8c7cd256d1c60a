import { RaftCore, type Work } from '../../../raft/core/core.ts';
import type { MessageBody } from '../../../raft/core/state.ts';
import {
  checkedLimits,
  type Configuration,
  type Entry,
  type MemberId,
  type Message,
  type RaftLimits,
  type Snapshot,
  type StorageWrite,
  type StoredState,
} from '../../../raft/index.ts';
import { describe, groupOf } from './core-cluster.ts';
import { EMPTY_DISK } from './disk.ts';

export const THREE = groupOf(['a', 'b', 'c']);
export const FIVE = groupOf(['a', 'b', 'c', 'd', 'e']);

export interface OneCoreOptions {
  readonly configuration?: Configuration;
  readonly disk?: StoredState;
  readonly limits?: Partial<RaftLimits>;
  /** Every random number. With 0, each random time is the shortest. */
  readonly chance?: number;
}

/** The core of member b, for which the test plays all peers. Each input returns the messages that it caused, as text. */
export class OneCore {
  readonly core: RaftCore;
  readonly writes: StorageWrite[] = [];
  readonly reads: Work['reads'][number][] = [];
  readonly restores: Snapshot[] = [];
  readonly fetches: NonNullable<Work['fetch']>[] = [];
  /** Writes end only with `finishWrite`. */
  isDiskSlow = false;
  #writeId: number | null = null;

  constructor({ configuration = THREE, disk = EMPTY_DISK, limits, chance = 0 }: OneCoreOptions = {}) {
    const random = { nextUint32: () => chance };
    this.core = new RaftCore({
      id: 'b',
      directory: 'b',
      configuration,
      stored: disk,
      limits: checkedLimits(limits),
      random,
    });
  }

  /** Member b has won the next term, and has heard nothing since. */
  static elected(options: OneCoreOptions = {}): OneCore {
    const b = new OneCore(options);
    b.timeout();
    const term = b.core.term + 1;
    for (const type of ['preVoteReply', 'voteReply'] as const) {
      for (const id of b.core.log.configuration.voters)
        if (id !== 'b') b.hear(id, { type, granted: true }, term);
    }
    return b;
  }

  /** Member b leads term 1. All peers have its two entries, and were sent the first round of heartbeats. */
  static leader(options: OneCoreOptions = {}): OneCore {
    const b = OneCore.elected(options);
    for (const index of [1, 2]) for (const id of Object.keys(b.core.progress())) b.hear(id, has(index));
    b.tick(0);
    return b;
  }

  /** Member b follows a in term 1. */
  static follower(options: OneCoreOptions = {}): OneCore {
    const b = new OneCore(options);
    b.hear('a', heartbeat(), 1);
    return b;
  }

  act(input: (core: RaftCore) => unknown): string[] {
    input(this.core);
    const { messages, write, reads, restore, fetch } = this.core.takeWork();
    this.reads.push(...reads);
    if (restore !== null) this.restores.push(restore);
    if (fetch !== null) this.fetches.push(fetch);
    const sent = messages.map(lineOf);
    if (write === null) return sent;
    this.writes.push(write.batch);
    this.#writeId = write.id;
    return this.isDiskSlow ? sent : [...sent, ...this.finishWrite()];
  }

  hear(from: MemberId, body: MessageBody, term = this.core.term): string[] {
    return this.act((core) => core.step({ from, to: 'b', term, ...body }));
  }

  tick(ms: number): string[] {
    return this.act((core) => core.tick(ms));
  }

  timeout(): string[] {
    return this.tick(this.core.nextTimeoutMs());
  }

  /** Proposes one entry of each size. */
  propose(...sizes: number[]): string[] {
    return this.act((core) => core.propose(sizes.map((size) => new Uint8Array(size))));
  }

  finishWrite(): string[] {
    const id = this.#writeId;
    if (id === null) throw new Error('no write is under way');
    this.#writeId = null;
    return this.act((core) => core.written(id));
  }

  /** Takes a snapshot at the commit index. */
  compact(): Snapshot {
    const snapshot = { meta: this.core.snapshotAt(this.core.log.commitIndex), bytes: 1, crc: 0 };
    this.act((core) => core.compact(snapshot));
    return snapshot;
  }
}

function lineOf(message: Message): string {
  const isLost = message.type === 'appendReply' && message.success && message.lost;
  return describe(message).replace('b->', '') + (isLost ? ' lost' : '');
}

export function heartbeat(commit = 0, round = 1): MessageBody {
  return { type: 'heartbeat', commit, round };
}

/** An append of entries with these terms, one byte each. */
export function append(
  [prevIndex, prevTerm]: [number, number],
  terms: readonly number[],
  commit = 0,
): MessageBody {
  const entries = terms.map((term, at): Entry => ({
    index: prevIndex + 1 + at,
    term,
    kind: 'command',
    data: new Uint8Array(1),
  }));
  return { type: 'append', prevIndex, prevTerm, commit, entries };
}

export function has(index: number, lost = false): MessageBody {
  return { type: 'appendReply', success: true, index, hintIndex: 0, hintTerm: 0, lost };
}

export function refuses(index: number, [hintIndex, hintTerm]: [number, number], lost = false): MessageBody {
  return { type: 'appendReply', success: false, index, hintIndex, hintTerm, lost };
}

export function snapshotAt(index: number, term = 1, bytes = 1): Snapshot {
  return { meta: { index, term, configuration: THREE }, bytes, crc: 0 };
}
