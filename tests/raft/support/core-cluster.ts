import { RaftCore, type Work } from '../../../raft/core/core.ts';
import {
  checkedLimits,
  newGroup,
  NO_MEMBERS,
  type Configuration,
  type Entry,
  type MemberId,
  type MemberRecord,
  type Message,
  type RaftLimits,
  type Snapshot,
  type StorageWrite,
  type StoredState,
} from '../../../raft/index.ts';
import { afterWrite, EMPTY_DISK } from './disk.ts';
import { Invariants } from './invariants.ts';
import { SeededRandom } from './random.ts';

interface Member {
  readonly id: MemberId;
  readonly directory: string;
  core: RaftCore;
  disk: StoredState;
  write: { readonly id: number; readonly batch: StorageWrite } | null;
  /** The test completes writes itself. */
  held: boolean;
  applied: number;
  /** The applied entries, as `index@term text`. */
  items: string[];
  reads: { key: number; index: number | null }[];
  running: boolean;
}

/** By default the data directory of a member has the member's name. */
export function recordOf(id: MemberId, directory = id): MemberRecord {
  return { directory, address: `${id}:1`, promote: false };
}

/** The configuration in which these members vote. */
export function groupOf(ids: readonly MemberId[]): Configuration {
  return newGroup(Object.fromEntries(ids.map((id) => [id, recordOf(id)])));
}

export interface CoreClusterOptions {
  readonly limits?: Partial<RaftLimits>;
  readonly configuration?: Partial<Configuration>;
  readonly disks?: Readonly<Record<MemberId, StoredState>>;
  readonly seed?: number;
}

/**
 * Cores connected by a wire whose messages the test delivers, drops, duplicates and reorders by hand. Checks
 * the invariants at each step.
 */
export class CoreCluster {
  readonly members = new Map<MemberId, Member>();
  readonly invariants = new Invariants();
  readonly limits: RaftLimits;
  /** Messages sent but not yet delivered. */
  wire: Message[] = [];
  /** All messages ever sent. */
  sent: Message[] = [];
  /** The events, as text. */
  trace: string[] = [];
  /** The state at each committed place, `index@term`, of which a snapshot was taken: what storages have in chunks. */
  readonly #states = new Map<string, readonly string[]>();
  readonly #cut = new Set<string>();
  /** The directory that the sender of a message had. */
  readonly #sentWith = new WeakMap<Message, string>();
  readonly #configuration: Configuration;
  readonly #random: SeededRandom;

  constructor(ids: readonly MemberId[], options: CoreClusterOptions = {}) {
    this.limits = checkedLimits({ heartbeatMs: 100, electionTimeoutMs: 1_000, ...options.limits });
    this.#configuration = {
      ...NO_MEMBERS,
      voters: ids,
      members: Object.fromEntries(ids.map((id) => [id, recordOf(id)])),
      ...options.configuration,
    };
    this.#random = new SeededRandom(options.seed ?? 1);
    for (const id of ids) this.boot(id, options.disks?.[id] ?? EMPTY_DISK);
  }

  of(id: MemberId): Member {
    const member = this.members.get(id);
    if (member === undefined) throw new Error(`no member ${id}`);
    return member;
  }

  core(id: MemberId): RaftCore {
    return this.of(id).core;
  }

  /**
   * Starts a member from the contents of its disk. With another directory than its first one it has lost
   * that, and joins again.
   */
  boot(id: MemberId, disk: StoredState, directory = id): void {
    const { limits } = this;
    const random = new SeededRandom(this.#random.nextUint32());
    const core = new RaftCore({
      ...{ id, directory, stored: disk, limits, random },
      configuration: directory === id ? this.#configuration : NO_MEMBERS,
    });
    const applied = disk.snapshot?.meta.index ?? 0;
    const state = { applied, items: disk.snapshot === null ? [] : this.#stateOf(disk.snapshot) };
    const idle = { write: null, held: false, reads: [], running: true };
    this.members.set(id, { id, directory, core, disk, ...state, ...idle });
    this.invariants.restarted(id);
  }

  /** Ends the process. A write under way is lost. */
  crash(id: MemberId): void {
    const member = this.of(id);
    member.running = false;
    member.write = null;
  }

  restart(id: MemberId, disk = this.of(id).disk): void {
    const { held, directory } = this.of(id);
    this.boot(id, disk, directory);
    this.of(id).held = held;
  }

  /** Replaces the disk of a member by an empty one, with a new directory id. */
  wipe(id: MemberId, directory = `${id}2`): void {
    this.crash(id);
    this.boot(id, EMPTY_DISK, directory);
  }

  /** A transport drops what comes from, or is for, a directory that the configuration does not name. */
  #isVoid(message: Message): boolean {
    const [from, to] = [this.of(message.from), this.of(message.to)];
    const named = (at: Member, id: MemberId) => at.core.log.configuration.members[id]?.directory;
    const sentWith = this.#sentWith.get(message) ?? from.directory;
    return (
      (named(to, from.id) ?? sentWith) !== sentWith || (named(from, to.id) ?? to.directory) !== to.directory
    );
  }

  cut(a: MemberId, b: MemberId): void {
    this.#cut.add(`${a}${b}`).add(`${b}${a}`);
  }

  isolate(id: MemberId): void {
    for (const other of this.members.keys()) if (other !== id) this.cut(id, other);
  }

  heal(): void {
    this.#cut.clear();
  }

  /** Passes one input to a member and carries out the resulting work. */
  act<T>(id: MemberId, input: (core: RaftCore) => T): T | undefined {
    const member = this.of(id);
    if (!member.running) return undefined;
    const result = input(member.core);
    this.#pump(member);
    return result;
  }

  tick(id: MemberId, ms: number): void {
    this.act(id, (core) => core.tick(ms));
  }

  /** Lets the election timer of one member run out, and no other. */
  timeout(id: MemberId): void {
    this.act(id, (core) => core.tick(core.nextTimeoutMs()));
  }

  propose(id: MemberId, ...texts: string[]): number {
    const encoder = new TextEncoder();
    return this.act(id, (core) => core.propose(texts.map((text) => encoder.encode(text)))) ?? 0;
  }

  /** Completes the current write of a member. The next one may start at once. */
  finishWrite(id: MemberId): void {
    const member = this.of(id);
    const { write } = member;
    if (write === null || !member.running) return;
    member.write = null;
    member.disk = afterWrite(member.disk, write.batch);
    this.act(id, (core) => core.written(write.id));
  }

  /** Delivers a message, whatever the state of the wire and the links. */
  deliver(message: Message): void {
    this.trace.push(describe(message));
    this.act(message.to, (core) => core.step(message));
  }

  /** Removes the matching messages from the wire and returns them. */
  take(match: (message: Message) => boolean): Message[] {
    const taken = this.wire.filter(match);
    this.wire = this.wire.filter((message) => !match(message));
    return taken;
  }

  /** Delivers in order until the wire is empty. Drops messages that match `lost` or cross a cut link. */
  deliverAll(lost: (message: Message) => boolean = () => false): void {
    for (let steps = 0; this.wire.length > 0; steps++) {
      if (steps > 20_000) throw new Error(`the wire does not fall silent: ${describe(this.wire[0]!)}`);
      const message = this.wire.shift()!;
      if (this.#cut.has(`${message.from}${message.to}`) || lost(message) || !this.of(message.to).running)
        continue;
      if (this.#isVoid(message)) continue;
      this.deliver(message);
    }
  }

  /** Lets time pass for all members, in steps of a heartbeat, and delivers messages. */
  run(ms: number, lost?: (message: Message) => boolean): void {
    for (let passed = 0; passed < ms; passed += 50) {
      for (const id of this.members.keys()) this.tick(id, 50);
      this.deliverAll(lost);
    }
  }

  /** Makes a member the leader by letting its election timer run out. */
  elect(id: MemberId): void {
    this.timeout(id);
    this.deliverAll();
    if (this.core(id).role !== 'leader') throw new Error(`${id} was not elected: ${this.status(id)}`);
    this.run(this.limits.heartbeatMs);
  }

  status(id: MemberId): string {
    const { core, applied } = this.of(id);
    const { log } = core;
    return `${id} ${core.role} term=${core.term} vote=${core.votedFor ?? '-'} leader=${core.leaderId ?? '-'} last=${log.lastIndex}@${log.lastTerm} commit=${log.commitIndex} applied=${applied}`;
  }

  /** Terms of the log in memory, from its first entry. */
  terms(id: MemberId): number[] {
    const { log } = this.core(id);
    return log
      .slice(log.firstIndex, log.lastIndex, { maxEntries: Infinity, maxBytes: Infinity })
      .map((entry) => entry.term);
  }

  #watched(): Member[] {
    return [...this.members.values()];
  }

  #pump(member: Member): void {
    const work = member.core.takeWork();
    this.#restore(member, work);
    for (const message of work.messages) {
      this.invariants.sent(message);
      this.wire.push(message);
      this.#sentWith.set(message, member.directory);
      this.sent.push(message);
    }
    if (work.write !== null) member.write = work.write;
    member.reads.push(...work.reads);
    this.invariants.check(member, this.#watched());
    this.#apply(member);
    // The data of a snapshot arrive at once.
    const { fetch } = work;
    if (fetch !== null) this.act(member.id, (core) => core.snapshotFetched(fetch.snapshot));
    if (!member.held && member.write !== null) this.finishWrite(member.id);
  }

  #restore(member: Member, work: Work): void {
    if (work.restore === null) return;
    member.applied = work.restore.meta.index;
    member.items = this.#stateOf(work.restore);
    this.trace.push(`${member.id} restores ${work.restore.meta.index}@${work.restore.meta.term}`);
  }

  #apply(member: Member): void {
    for (const entry of member.core.committedEntries(member.applied, {
      maxEntries: Infinity,
      maxBytes: Infinity,
    })) {
      if (entry.index !== member.applied + 1)
        throw new Error(`${member.id} applies ${entry.index} after ${member.applied}`);
      member.applied = entry.index;
      member.items.push(itemOf(entry));
      this.trace.push(`${member.id} applies ${itemOf(entry)}`);
    }
  }

  /** Takes a snapshot at the applied index of a member. */
  compact(id: MemberId): void {
    const { applied, items } = this.of(id);
    this.act(id, (core) => {
      const meta = core.snapshotAt(applied);
      this.#states.set(`${meta.index}@${meta.term}`, [...items]);
      core.compact({ meta, bytes: items.length, crc: 0 });
    });
  }

  #stateOf({ meta: { index, term } }: Snapshot): string[] {
    return [...(this.#states.get(`${index}@${term}`) ?? [])];
  }
}

function itemOf(entry: Entry): string {
  const text = entry.kind === 'command' ? new TextDecoder().decode(entry.data) : entry.kind;
  return `${entry.index}@${entry.term} ${text}`;
}

/** A disk whose log has these terms from index 1. */
export function diskOf(terms: readonly number[], term = terms.at(-1) ?? 0, commit = 0): StoredState {
  const entries = terms.map((each, at): Entry => {
    return { index: at + 1, term: each, kind: 'command', data: new TextEncoder().encode(`e${at + 1}`) };
  });
  return { hardState: { term, votedFor: null, commit }, snapshot: null, entries };
}

/** Describes a message on one line. */
export function describe(message: Message): string {
  const head = `${message.from}->${message.to} ${message.type} term=${message.term}`;
  switch (message.type) {
    case 'preVote':
      return `${head} last=${message.lastIndex}@${message.lastTerm}`;
    case 'vote':
      return `${head} last=${message.lastIndex}@${message.lastTerm}${message.transfer ? ' transfer' : ''}`;
    case 'preVoteReply':
    case 'voteReply':
      return `${head} ${message.granted ? 'granted' : 'refused'}`;
    case 'append': {
      const entries = message.entries.map((entry) => `${entry.index}@${entry.term}`).join(' ');
      return `${head} prev=${message.prevIndex}@${message.prevTerm} commit=${message.commit} [${entries}]`;
    }
    case 'appendReply':
      if (message.success) return `${head} has=${message.index}`;
      return `${head} refused=${message.index} hint=${message.hintIndex}@${message.hintTerm}${message.lost ? ' lost' : ''}`;
    case 'heartbeat':
      return `${head} commit=${message.commit} round=${message.round}`;
    case 'heartbeatReply':
      return `${head} round=${message.round}`;
    case 'readIndex':
    case 'mayReplace':
      return head;
    case 'readIndexReply':
      return `${head} index=${message.index ?? 'refused'}`;
    case 'snapshot':
      return `${head} ${message.snapshot.meta.index}@${message.snapshot.meta.term}`;
    case 'timeoutNow':
      return `${head} last=${message.lastIndex} round=${message.round}`;
  }
}
