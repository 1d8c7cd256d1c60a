import { mayBeStale } from '../watch-start.ts';
import type { Clock, Timer } from '../../platform/clock.ts';
import type { BrokerPush, WatchedChange } from '../../protocol/index.ts';
import { EvenkeelError } from '../../errors.ts';
import type { ControlNode, OpenWatch } from '../../node/index.ts';
import type { Gate } from '../../platform/semaphore.ts';
import { positionAt, type Change, type ChangeSet } from '../../state/index.ts';
import {
  filterChanges,
  Replay,
  type FanOut,
  type Selection,
  type WatchedRowChange,
  type WatchFilter,
} from '../../watch/index.ts';
import { extensionOf, type Extension } from './extension.ts';
import { withNewBrokers } from './own-brokers.ts';
import { watchedChange } from './rows.ts';
import type { ChangesPush, SharedPushes, SnapshotReader } from './shared-pushes.ts';

/** The most changes in one message. */
const MAX_WATCH_ROWS = 1_000;
/**
 * The most changes that a watch filters in one turn. Many watchers may catch up at the same moment, so a long revision
 * is cut into parts.
 */
const CHANGES_AT_ONCE = 400;
/** How often an idle watcher is sent the current revision, ms. */
export const PROGRESS_MS = 10_000;
/**
 * While a connection has more unread bytes than this, the watch sends nothing more. A heartbeat's response then waits
 * behind at most this much and one message, so that a slow link does not cost the broker its lease.
 */
const MAX_UNREAD_BYTES = 64 * 1024;
/** How long a watcher may leave those bytes unread before its connection is closed with 1013, ms. */
export const UNREAD_TIMEOUT_MS = 30_000;
const UNREAD_POLL_MS = 20;

/**
 * The most snapshots that one node sends at once to brokers. The same number applies to routers. The limit
 * keeps small, urgent messages from waiting behind snapshots.
 */
export const MAX_SNAPSHOTS_AT_ONCE = 4;

export interface WatchHost {
  readonly gate: Gate;
  readonly node: ControlNode;
  readonly clock: Clock;
  readonly fanOut: FanOut;
  readonly shared: SharedPushes;
  /** Returns further fields of `watch.progress`. */
  failover?(): { failoverMs?: number };
  push(message: BrokerPush): void;
  unreadBytes(): number;
  /** Called when the watcher has read too little for `UNREAD_TIMEOUT_MS`. */
  tooSlow(): void;
}

/**
 * One watch. It sends a snapshot, or resumes at a revision, and then sends every later change in order, without gaps or
 * repeats. The change ring is its only buffer: it reads nothing from the ring while the connection is full, and starts
 * over with a snapshot if the ring no longer has the next change. While it has caught up, it leaves the reading to the
 * node's `FanOut`.
 */
export class BrokerWatch implements OpenWatch {
  readonly surface = 'broker';
  readonly #host: WatchHost;
  readonly #id: number;
  #filter: WatchFilter;
  readonly #replay: Replay;
  /** Every change up to this revision was sent. */
  #revision = 0;
  /** Ends the subscription to the fan-out; `null` while the watch is behind. */
  #unsubscribe: (() => void) | null = null;
  #progress: Timer | null = null;
  #poll: Timer | null = null;
  /** Whether the watch continues its work in a later turn. Until then it takes nothing from the ring. */
  #isWaiting = false;
  #ended = false;
  #snapshot: SnapshotReader | null = null;
  readonly #snapshotTask = (): void => this.#sendSnapshot(this.#filter);
  #extension: Extension | null = null;
  /** Whether `#extensionTask` waits at the gate, or has passed it and not left yet. */
  #isExtending = false;
  // The work is deferred, because the gate may open while the fan-out has delivered a revision to only some watches.
  readonly #extensionTask = (): void => this.#host.clock.defer(() => this.#sendExtension());

  constructor(host: WatchHost, id: number, filter: WatchFilter) {
    this.#host = host;
    this.#id = id;
    this.#replay = new Replay(host.node.feed);
    this.#filter = filter;
  }

  get sentRevision(): number {
    return this.#unsubscribe === null ? this.#revision : Math.max(this.#revision, this.#host.fanOut.revision);
  }

  /**
   * Starts the watch.
   *
   * @param fromRevision - the revision that the watcher has and this node has applied, or `null` if it has none.
   * @returns the revision that the watch starts from.
   */
  start(fromRevision: number | null): number {
    const { feed, state } = this.#host.node;
    const resumes = fromRevision !== null && fromRevision >= feed.floor;
    this.#revision = resumes ? fromRevision : state.revision;
    // The first message is deferred, so that the response with the watch's id is sent before it.
    this.#host.clock.defer(() => {
      if (this.#ended) return;
      this.#host.node.activity.watches.add(this);
      this.#armProgress();
      if (!resumes) return this.#enterGate();
      this.#follow();
    });
    return this.#revision;
  }

  /**
   * Adds resources to the watch. It sends a snapshot of only those, at a revision up to which it has sent all changes
   * of the others, so that one revision still describes all that the watcher has.
   */
  extend(resources: readonly string[]): void {
    if (this.#mayMislead())
      throw new EvenkeelError('no_leader', 'this node has no leader, so its routes may be outdated');
    this.#extension = extensionOf(this.#filter, [...(this.#extension?.resources ?? []), ...resources]);
    this.#queueExtension();
  }

  end(): void {
    this.#host.node.activity.watches.delete(this);
    this.#ended = true;
    this.#pause();
    this.#leaveGate();
    this.#unqueueExtension();
    const { clock } = this.#host;
    if (this.#progress !== null) clock.clearTimeout(this.#progress);
    if (this.#poll !== null) clock.clearTimeout(this.#poll);
  }

  /** Sends what the ring has, and then subscribes to new revisions. */
  #follow(): void {
    const { node, fanOut } = this.#host;
    this.#replay.beginTurn();
    let lost = false;
    const stopReading = node.feed.subscribe(
      this.#revision,
      (set) => this.#takeBacklog(set),
      () => (lost = true),
    );
    stopReading();
    if (lost) return this.#resync();
    if (this.#ended || this.#isWaiting) return;
    this.#unsubscribe = fanOut.subscribe({
      filter: this.#filter,
      afterRevision: this.#revision,
      onChanges: (selection) => this.#takeNew(selection),
      onLost: () => {
        this.#pause();
        this.#resync();
      },
    });
    this.#queueExtension();
  }

  /** Waits at the gate if an extension is due. The watch keeps sending changes meanwhile. */
  #queueExtension(): void {
    if (this.#extension === null || this.#isExtending || this.#unsubscribe === null) return;
    this.#isExtending = true;
    this.#host.gate.enter(this.#extensionTask);
  }

  #unqueueExtension(): void {
    this.#isExtending = false;
    this.#host.gate.leave(this.#extensionTask);
  }

  #sendExtension(): void {
    const extension = this.#extension;
    // A watch that has fallen behind queues again when it has caught up.
    if (extension === null || this.#unsubscribe === null) return this.#unqueueExtension();
    this.#pause();
    if (this.#revision < this.#host.node.state.revision || this.#isFull()) {
      this.#unqueueExtension();
      return this.#whenRead(() => this.#follow());
    }
    this.#extension = null;
    this.#filter = extension.extended;
    this.#push({ type: 'watch.extended', watchId: this.#id, resources: [...extension.resources] });
    this.#sendSnapshot(extension.missing, () => this.#unqueueExtension());
  }

  #pause(): void {
    this.#revision = this.sentRevision;
    this.#unsubscribe?.();
    this.#unsubscribe = null;
  }

  #takeNew(selection: Selection): void {
    const { revision, changes } = selection;
    const isFull = this.#isFull();
    if (isFull || changes.length > MAX_WATCH_ROWS) {
      this.#pause();
      this.#revision = revision - 1;
      this.#whenRead(() => (isFull ? this.#follow() : this.#takeLong(selection, 0, [])));
      return;
    }
    const build = (): ChangesPush =>
      this.#stamped({
        type: 'watch.changes',
        watchId: this.#id,
        revision,
        changes: this.#watched(changes),
      });
    const message = this.#host.shared.message(selection, this.#id, this.#filter, build);
    // The rows of new brokers can make the message too long.
    if (message.changes.length > MAX_WATCH_ROWS) this.#pushChanges(revision, message.changes);
    else this.#host.push(message);
  }

  #takeBacklog(set: ChangeSet): void {
    // The watch has paused earlier in this turn. It will read this set from the ring again later.
    if (this.#ended || this.#isWaiting) return;
    if (this.#isFull() || !this.#replay.admits(set)) {
      this.#whenRead(() => this.#follow());
    } else if (set.changes.length > CHANGES_AT_ONCE) {
      this.#whenRead(() => this.#takeLong(set, 0, []));
    } else {
      const { revision, changes } = set;
      this.#pushChanges(revision, this.#wanted(changes));
      this.#revision = revision;
    }
  }

  /**
   * Sends a long set in parts, from the change at `from` on. `kept` has changes from earlier parts that are not sent
   * yet.
   */
  #takeLong(set: ChangeSet, from: number, kept: readonly WatchedChange[]): void {
    const { revision, changes } = set;
    const next = from + CHANGES_AT_ONCE;
    const done = next >= changes.length;
    const wanted = this.#pushParts(revision, [...kept, ...this.#wanted(changes.slice(from, next))]);
    if (!done) {
      this.#whenRead(() => this.#takeLong(set, next, wanted));
      return;
    }
    this.#pushChanges(revision, wanted);
    this.#revision = revision;
    this.#whenRead(() => this.#follow());
  }

  #wanted(changes: readonly Change[]): WatchedChange[] {
    return this.#watched(filterChanges(changes, this.#filter));
  }

  #watched(changes: readonly WatchedRowChange[]): WatchedChange[] {
    const { state } = this.#host.node;
    const all = this.#filter.ownBrokers === true ? withNewBrokers(changes, state) : changes;
    return all.map((change) => watchedChange(change, state));
  }

  /** Sends the last changes of a revision. */
  #pushChanges(revision: number, all: readonly WatchedChange[]): void {
    const changes = this.#pushParts(revision, all);
    if (changes.length > 0) this.#push({ type: 'watch.changes', watchId: this.#id, revision, changes });
  }

  /** Sends full messages until the rest fits into one, and returns that rest. */
  #pushParts(revision: number, all: readonly WatchedChange[]): readonly WatchedChange[] {
    let rest = all;
    for (; rest.length > MAX_WATCH_ROWS; rest = rest.slice(MAX_WATCH_ROWS)) {
      const changes = rest.slice(0, MAX_WATCH_ROWS);
      this.#push({ type: 'watch.changes', watchId: this.#id, revision, changes, more: true });
    }
    return rest;
  }

  #resync(): void {
    if (this.#ended) return;
    this.#push({ type: 'watch.resync', watchId: this.#id });
    this.#whenRead(() => this.#enterGate());
  }

  #enterGate(): void {
    if (!this.#ended) this.#host.gate.enter(this.#snapshotTask);
  }

  #leaveGate(): void {
    const snapshot = this.#snapshot;
    this.#snapshot = null;
    // The gate is left before the snapshot is closed, so that the next watcher can still share the snapshot.
    this.#host.gate.leave(this.#snapshotTask);
    snapshot?.close();
  }

  /** Sends all rows of one revision in chunks as the watcher reads them, and then the changes since, from the ring. */
  #sendSnapshot(filter: WatchFilter, onSent?: () => void): void {
    const { state, feed } = this.#host.node;
    if (state.revision < this.#revision)
      throw new Error(`the state is at revision ${state.revision}, but ${this.#revision} was sent already`);
    const fromRevision = Math.max(this.#revision, feed.floor);
    this.#snapshot = this.#host.shared.snapshot(state, filter, { watchId: this.#id, fromRevision });
    this.#revision = this.#snapshot.revision;
    this.#sendPart(onSent);
  }

  #sendPart(onSent?: () => void): void {
    const part = this.#snapshot?.next();
    if (part === undefined) return;
    if (part === null) return this.#host.clock.defer(() => this.#sendPart(onSent));
    this.#host.push(part);
    // The gate is left in a later turn. Otherwise a queue of watchers that share a short snapshot would be
    // served in one deep recursion.
    if (part.done)
      this.#host.clock.defer(() => {
        onSent?.();
        this.#leaveGate();
      });
    this.#whenRead(() => (part.done ? this.#follow() : this.#sendPart(onSent)));
  }

  #armProgress(): void {
    this.#progress = this.#host.clock.setTimeout(() => {
      if (this.#unsubscribe !== null && !this.#mayMislead()) {
        this.#push({
          type: 'watch.progress',
          watchId: this.#id,
          revision: this.sentRevision,
          ...this.#host.failover?.(),
        });
      }
      this.#armProgress();
    }, PROGRESS_MS);
  }

  /**
   * Whether a progress message or an extension would wrongly tell a router that its routes are current. A node without a Raft
   * leader, or one that is left behind, may be missing moves. It then stays silent, which makes the router connect to another node.
   */
  #mayMislead(): boolean {
    return this.#filter.resources !== undefined && mayBeStale(this.#host.node);
  }

  #isFull(): boolean {
    return this.#host.unreadBytes() > MAX_UNREAD_BYTES;
  }

  /** Runs `then` in a later turn, once the connection is no longer full. */
  #whenRead(then: () => void): void {
    const { clock } = this.#host;
    const deadlineMs = clock.now() + UNREAD_TIMEOUT_MS;
    this.#isWaiting = true;
    const poll = (): void => {
      this.#poll = null;
      if (this.#ended) return;
      if (!this.#isFull()) {
        this.#isWaiting = false;
        then();
      } else if (clock.now() >= deadlineMs) this.#host.tooSlow();
      else this.#poll = clock.setTimeout(poll, UNREAD_POLL_MS);
    };
    clock.defer(poll);
  }

  #push(message: BrokerPush): void {
    this.#host.push(this.#stamped(message));
  }

  #stamped<Message extends BrokerPush>(message: Message): Message {
    const { state } = this.#host.node;
    return 'revision' in message ? Object.assign(message, positionAt(state, message.revision)) : message;
  }
}
