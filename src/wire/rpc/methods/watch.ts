import * as z from 'zod';
import type { Clock } from '../../../platform/clock.ts';
import { ResettableTimer } from '../../../platform/resettable-timer.ts';
import { assignmentRow, brokerRow, resourceRow } from '../../../../placement/model/index.ts';
import type { ControlNode, OpenWatch } from '../../../node/index.ts';
import { EvenkeelError } from '../../../errors.ts';
import {
  positionAt,
  type AssignmentRow,
  type Change,
  type ChangeSet,
  type StateView,
} from '../../../state/index.ts';
import { STAMP_PATTERN } from '../../../protocol/index.ts';
import { Replay } from '../../../watch/index.ts';
import { checkWatchStart, mayBeStale } from '../../watch-start.ts';
import { counterSchema } from '../schemas/common.ts';
import { wordingFor } from '../../../views/index.ts';
import { defineRead, type Subscriber } from '../method.ts';

/** The most rows or changes in one notification. A longer snapshot or revision is sent in parts, one each turn. */
export const ROWS_PER_NOTIFICATION = 1_000;
/** A watcher that leaves more bytes than this unread gets a new snapshot once it has read them. */
const MAX_WATCH_BUFFER_BYTES = 4 * 1024 * 1024;
const DRAIN_POLL_MS = 50;
const PROGRESS_MS = 10_000;
/** How long this node may take to reach the revision from which a watch continues, ms. */
const CATCH_UP_MS = 2_000;
export const MAX_WATCHES_PER_CONNECTION = 16;

const watch = defineRead({
  role: 'view',
  name: 'watch',
  summary: "Sends each revision's changes in order as `watch.changes` notifications, over the WebSocket only",
  params: {
    fromRevision: counterSchema
      .optional()
      .describe('continue after this revision; without it the watch begins now'),
    stamp: z
      .string()
      .regex(STAMP_PATTERN, 'must be the stamp of a notification, unchanged')
      .optional()
      .describe(
        'the `stamp` that came with `fromRevision`; a cluster with another history answers `wrong_cluster`',
      ),
    history: z
      .boolean()
      .default(false)
      .describe('also send new events of the history, as changes of the kind `history`'),
  },
  answer: {
    watchId: counterSchema.describe('each notification of this watch has it'),
    stamp: z.string().optional().describe('the stamp of `revision`'),
  },
  http: null,
  async handler({ node, clock, subscriber, authorization }, { fromRevision, stamp, history }) {
    if (subscriber === null) {
      throw new EvenkeelError(
        'refused',
        'watch needs a connection for its notifications: call it over the WebSocket at /rpc',
      );
    }
    if (fromRevision !== undefined) {
      await checkWatchStart(node, { revision: fromRevision, stamp }, CATCH_UP_MS);
    }
    if (subscriber.watches.size >= MAX_WATCHES_PER_CONNECTION) {
      const message = `this connection already has ${MAX_WATCHES_PER_CONNECTION} watches: end one with unwatch`;
      throw new EvenkeelError('limit_exceeded', message);
    }
    const { revision } = node.state;
    const watchId = subscriber.nextWatchId();
    const release = authorization.quota.take('watches');
    authorization.quota.throttle?.chargeReplay(revision - (fromRevision ?? revision));
    const running = new Watch(node, clock, subscriber, { watchId, history });
    subscriber.watches.set(watchId, () => {
      release();
      running.end();
    });
    running.start(fromRevision ?? revision);
    return { watchId, ...positionAt(node.state, revision) };
  },
});

const unwatch = defineRead({
  role: 'view',
  name: 'unwatch',
  summary: 'Ends a watch of this connection',
  params: { watchId: counterSchema.describe('the watch to end') },
  answer: {},
  http: null,
  handler({ subscriber }, { watchId }) {
    const end = subscriber?.watches.get(watchId);
    if (end === undefined) throw new EvenkeelError('not_found', `this connection has no watch ${watchId}`);
    subscriber?.watches.delete(watchId);
    end();
    return {};
  },
});

/** All rows of one revision, as one list that is sent in parts. */
interface Snapshot {
  readonly head: readonly Change[];
  readonly rows: readonly AssignmentRow[];
}

/** One watch. It follows the change ring, or sends a snapshot and then follows the ring from there. */
class Watch implements OpenWatch {
  readonly surface = 'admin';
  readonly #node: ControlNode;
  readonly #clock: Clock;
  readonly #subscriber: Subscriber;
  readonly #watchId: number;
  readonly #wantsHistory: boolean;
  readonly #replay: Replay;
  #ended = false;
  /**
   * Whether a backlog, a long revision or a snapshot is being sent. Until its last part is sent, the watch
   * takes nothing from the ring.
   */
  #isSending = false;
  #unsubscribe: (() => void) | null = null;
  readonly #progress: ResettableTimer;
  /** The watcher has every change up to this revision. */
  #sent = 0;

  constructor(
    node: ControlNode,
    clock: Clock,
    subscriber: Subscriber,
    { watchId, history }: { watchId: number; history: boolean },
  ) {
    this.#node = node;
    this.#clock = clock;
    this.#progress = new ResettableTimer(clock);
    this.#subscriber = subscriber;
    this.#watchId = watchId;
    this.#wantsHistory = history;
    this.#replay = new Replay(node.feed);
  }

  get sentRevision(): number {
    return this.#sent;
  }

  start(fromRevision: number): void {
    this.#node.activity.watches.add(this);
    this.#sent = fromRevision;
    // The node begins to find out now, so that the first `watch.progress` can tell.
    this.#node.checkLeftBehind?.();
    // The first notification is deferred, so that the response with the watch's number is sent before it.
    this.#clock.defer(() => {
      if (!this.#ended) this.#follow();
    });
    this.#scheduleProgress();
  }

  end(): void {
    this.#node.activity.watches.delete(this);
    this.#ended = true;
    this.#stopFollowing();
    this.#progress.clear();
  }

  #follow(): void {
    this.#replay.beginTurn();
    let lost = false;
    const unsubscribe = this.#node.feed.subscribe(
      this.#sent,
      (set) => this.#push(set),
      () => {
        lost = true;
        this.#startOver();
      },
    );
    if (lost || this.#ended || this.#isSending) unsubscribe();
    else this.#unsubscribe = unsubscribe;
  }

  #stopFollowing(): void {
    this.#unsubscribe?.();
    this.#unsubscribe = null;
  }

  #push(set: ChangeSet): void {
    if (set.revision <= this.#sent || this.#isSending) return;
    if (set.changes.length <= ROWS_PER_NOTIFICATION && this.#replay.admits(set)) {
      this.#pushPart(set, 0);
      return;
    }
    this.#stopFollowing();
    this.#isSending = true;
    this.#clock.defer(() => this.#pushPart(set, 0));
  }

  #pushPart(set: ChangeSet, from: number): void {
    if (this.#ended) return;
    if (this.#subscriber.bufferedBytes() > MAX_WATCH_BUFFER_BYTES) {
      this.#startOver();
      return;
    }
    const { revision, changes } = set;
    const next = from + ROWS_PER_NOTIFICATION;
    const text = partText(this.#node.state, set, from, this.#wantsHistory);
    if (text !== null) this.#notifyText('watch.changes', text);
    if (next < changes.length) {
      this.#clock.defer(() => this.#pushPart(set, next));
      return;
    }
    this.#sent = revision;
    if (!this.#isSending) return;
    this.#isSending = false;
    this.#follow();
  }

  #startOver(): void {
    this.#stopFollowing();
    this.#isSending = true;
    this.#resyncWhenDrained();
  }

  /** Waits until the watcher has read what it was sent: a snapshot on top of that would only be cut off again. */
  #resyncWhenDrained(): void {
    if (this.#ended) return;
    if (this.#subscriber.bufferedBytes() > MAX_WATCH_BUFFER_BYTES / 2) {
      this.#clock.setTimeout(() => this.#resyncWhenDrained(), DRAIN_POLL_MS);
      return;
    }
    const { state } = this.#node;
    if (state.revision < this.#sent) {
      this.#clock.setTimeout(() => this.#resyncWhenDrained(), DRAIN_POLL_MS);
      return;
    }
    this.#notify('watch.resync', {});
    const head: Change[] = [
      { kind: 'policy', policy: state.policy },
      ...(state.layout === null ? [] : [{ kind: 'layout', layout: state.layout } as const]),
      ...(state.stops.length === 0 ? [] : [{ kind: 'stops', stops: state.stops } as const]),
      ...Array.from(state.brokers.values(), (broker) => ({ kind: 'broker', broker }) as const),
      ...Array.from(state.resources.values(), (resource) => ({ kind: 'resource', resource }) as const),
    ];
    this.#sendSnapshot(state.revision, { head, rows: state.assignments.list() }, 0);
  }

  #sendSnapshot(revision: number, snapshot: Snapshot, offset: number): void {
    if (this.#ended) return;
    if (this.#subscriber.bufferedBytes() > MAX_WATCH_BUFFER_BYTES) {
      this.#clock.setTimeout(() => this.#sendSnapshot(revision, snapshot, offset), DRAIN_POLL_MS);
      return;
    }
    const { head, rows } = snapshot;
    const next = offset + ROWS_PER_NOTIFICATION;
    const done = next >= head.length + rows.length;
    const part = rows.slice(Math.max(0, offset - head.length), Math.max(0, next - head.length));
    const changes = part.map((assignment) => ({ kind: 'assignment', assignment, previous: null }) as const);
    const chunk = [...head.slice(offset, next), ...changes].map(changeFields);
    this.#notify('watch.snapshot', { ...this.#at(revision), rows: chunk, done });
    if (done) {
      this.#sent = revision;
      this.#isSending = false;
      this.#follow();
      return;
    }
    this.#clock.defer(() => this.#sendSnapshot(revision, snapshot, next));
  }

  #scheduleProgress(): void {
    this.#progress.set(() => {
      // Changes up to the feed's revision were sent, or were not for this watcher.
      if (this.#unsubscribe !== null) {
        this.#sent = Math.max(this.#sent, this.#node.feed.revision);
        this.#notify('watch.progress', {
          ...this.#at(this.#sent),
          ...(mayBeStale(this.#node) && { stale: true }),
        });
      }
      this.#scheduleProgress();
    }, PROGRESS_MS);
  }

  #at(revision: number): ReturnType<typeof positionAt> {
    return positionAt(this.#node.state, revision);
  }

  #notify(method: string, params: Readonly<Record<string, unknown>>): void {
    this.#notifyText(method, JSON.stringify(params));
  }

  /** Sends a notification. `params` is a JSON object as text, which gets `watchId` as its first key. */
  #notifyText(method: string, params: string): void {
    const rest = params === '{}' ? '}' : `,${params.slice(1)}`;
    this.#subscriber.notify(method, `{"watchId":${this.#watchId}${rest}`);
  }
}

/**
 * The part that was encoded last. All watchers get a part in the same turn, so it is encoded once for all of
 * them.
 */
let lastPart: { set: ChangeSet; from: number; withHistory: boolean; text: string | null } | null = null;

/** Returns the parameters of one `watch.changes` as JSON, or `null` if it would have no change. */
function partText(state: StateView, set: ChangeSet, from: number, withHistory: boolean): string | null {
  if (lastPart?.set === set && lastPart.from === from && lastPart.withHistory === withHistory)
    return lastPart.text;
  const next = from + ROWS_PER_NOTIFICATION;
  const isLast = next >= set.changes.length;
  const changes = set.changes.slice(from, next).map(changeFields);
  if (withHistory && isLast)
    for (const history of set.history?.map(wordingFor(state)) ?? [])
      changes.push({ kind: 'history', history });
  const params = Object.assign(positionAt(state, set.revision), { changes }, isLast ? {} : { more: true });
  if (lastPart === null) queueMicrotask(() => (lastPart = null));
  lastPart = { set, from, withHistory, text: changes.length === 0 ? null : JSON.stringify(params) };
  return lastPart.text;
}

/** Returns a change for watchers. Rows have the cluster file's fields. */
function changeFields(change: Change): object {
  switch (change.kind) {
    case 'assignment':
      return { kind: change.kind, assignment: assignmentRow(change.assignment) };
    case 'broker':
      return { kind: change.kind, broker: brokerRow(change.broker) };
    case 'resource':
      return { kind: change.kind, resource: resourceRow(change.resource) };
    case 'removed':
      return {
        kind: change.kind,
        shard: change.shard,
        ...(change.renamedTo && { renamedTo: change.renamedTo }),
      };
    case 'stops':
      return { kind: change.kind, stops: change.stops };
    case 'policy':
      return { kind: change.kind, policy: change.policy };
    case 'brokerRemoved':
    case 'resourceRemoved':
    case 'layout':
      return change;
  }
}

export const WATCH_METHODS = [watch, unwatch];
