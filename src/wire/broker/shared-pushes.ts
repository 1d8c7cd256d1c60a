import type { BrokerCodec, BrokerPush } from '../../protocol/index.ts';
import type { StateView } from '../../state/index.ts';
import { filterKey, type Selection, type WatchFilter } from '../../watch/index.ts';
import { snapshotParts, type SnapshotParts, type SnapshotPush } from './snapshot.ts';

export type ChangesPush = Extract<BrokerPush, { type: 'watch.changes' }>;
type Frame = ReturnType<BrokerCodec['encode']>;

/** One watcher's position in a snapshot. */
export interface SnapshotReader {
  readonly revision: number;
  /**
   * Returns the next message, or `null` if other work should get a turn first. The first call must happen in
   * the turn in which the reader was opened.
   */
  next(): SnapshotPush | null;
  close(): void;
}

interface SharedSnapshot {
  readonly revision: number;
  readonly parts: SnapshotParts;
  readonly made: SnapshotPush[];
  readers: number;
}

/** Builds and encodes a message once for all watchers that get it. */
export class SharedPushes {
  /**
   * The changes that the cached messages carry. Watchers get the same changes one after another, so only the
   * messages for the latest changes are kept.
   */
  #selection: Selection | null = null;
  readonly #byForm = new Map<string, ChangesPush>();
  /** The snapshots that some watcher is still reading, by watch id and filter. */
  readonly #snapshots = new Map<string, SharedSnapshot>();
  readonly #frames = new WeakMap<BrokerPush, Map<BrokerCodec, Frame>>();

  /** Returns the message with these changes for a watch with this id and filter. */
  message(
    selection: Selection,
    watchId: number,
    { ownBrokers }: WatchFilter,
    build: () => ChangesPush,
  ): ChangesPush {
    if (selection !== this.#selection) {
      this.#selection = selection;
      this.#byForm.clear();
    }
    const form = `${watchId} ${ownBrokers}`;
    return this.#byForm.getOrInsertComputed(form, () => this.#share(build()));
  }

  /**
   * Opens a snapshot of `fromRevision` or later. Watchers share a snapshot only if it is in the compact form
   * of runs, because keeping all rows would take too much memory.
   */
  snapshot(
    state: StateView,
    filter: WatchFilter,
    { watchId, fromRevision }: { readonly watchId: number; readonly fromRevision: number },
  ): SnapshotReader {
    const { revision } = state;
    const parts = snapshotParts(state, filter, watchId);
    if (filter.runs !== true) return { revision, next: () => parts.next().value, close: () => {} };
    const key = `${watchId} ${filterKey(filter)}`;
    const known = this.#snapshots.get(key);
    const shared =
      known && known.revision >= fromRevision ? known : { revision, parts, made: [], readers: 0 };
    this.#snapshots.set(key, shared);
    shared.readers++;
    let at = 0;
    return {
      revision: shared.revision,
      next: () => {
        const part = shared.made[at] ?? shared.parts.next().value;
        if (part !== null) shared.made[at++] = this.#share(part);
        return part;
      },
      close: () => {
        if (--shared.readers === 0 && this.#snapshots.get(key) === shared) this.#snapshots.delete(key);
      },
    };
  }

  /** Encodes a pushed message. A shared message is encoded only once for each codec. */
  frame(message: BrokerPush, codec: BrokerCodec): Frame {
    const frames = this.#frames.get(message);
    const frame = frames?.get(codec) ?? codec.encode(message);
    frames?.set(codec, frame);
    return frame;
  }

  #share<Message extends BrokerPush>(message: Message): Message {
    if (!this.#frames.has(message)) this.#frames.set(message, new Map());
    return message;
  }
}
