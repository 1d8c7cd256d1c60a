import type {
  Entry,
  Message,
  RaftStorage,
  SnapshotWriter,
  StateMachine,
  StorageWrite,
  StoredState,
  Transport,
  TransportHandler,
} from '../../raft/index.ts';
import type { RaftChecks } from '../checks/raft.ts';
import { guarded, type SimProcess } from '../world/world.ts';

/** The points at which a process can be killed. `duringWrite`: the batch is handed over but not synced. */
export type CrashPoint =
  'beforeWrite' | 'duringWrite' | 'afterWrite' | 'beforeChunk' | 'duringChunk' | 'beforeSend' | 'afterApply';

/** Receives what the taps of one process observe. */
export interface Tap {
  readonly id: string;
  readonly process: SimProcess;
  readonly checks: RaftChecks;
  /** Called at every crash point. May kill the process. */
  reached(point: CrashPoint): void;
  /** Returns the chunk of a snapshot that a peer gets instead of this one. */
  served(chunk: Uint8Array): Uint8Array;
  /** Called with the messages that were sent, to limit their rate. */
  sent(messages: readonly Message[]): void;
}

/** Observes the calls between a node and its storage. */
export function tapStorage(storage: RaftStorage, tap: Tap): RaftStorage {
  const { id, process, checks } = tap;
  return {
    async load(): Promise<StoredState> {
      const state = await storage.load();
      if (process.alive) guarded(process.world, () => checks.loaded(id, state));
      return state;
    },
    async write(batch: StorageWrite): Promise<void> {
      if (process.alive) tap.reached('beforeWrite');
      if (!process.alive) return never();
      guarded(process.world, () => checks.issued(id, batch));
      const written = storage.write(batch);
      tap.reached('duringWrite');
      await written;
      if (!process.alive) return never();
      guarded(process.world, () => checks.durable(id, batch));
      tap.reached('afterWrite');
      if (!process.alive) return never();
    },
    createSnapshot: (meta) => storage.createSnapshot(meta).then((writer) => tapWriter(writer, tap)),
    receiveSnapshot: (snapshot) => storage.receiveSnapshot(snapshot).then((writer) => tapWriter(writer, tap)),
    readChunk: (snapshot, offset) => storage.readChunk(snapshot, offset),
    close: () => storage.close(),
  };
}

/** Wraps a snapshot writer, so that the process can be killed at each write of the snapshot's data. */
function tapWriter(writer: SnapshotWriter, tap: Tap): SnapshotWriter {
  const during = async <T>(write: () => Promise<T>): Promise<T> => {
    if (tap.process.alive) tap.reached('beforeChunk');
    if (!tap.process.alive) return never();
    const written = write();
    tap.reached('duringChunk');
    const result = await written;
    return tap.process.alive ? result : never();
  };
  return {
    get offset() {
      return writer.offset;
    },
    append: (chunk) => during(() => writer.append(chunk)),
    finish: () => during(() => writer.finish()),
    discard: () => during(() => writer.discard()),
  };
}

/** Observes the calls between a node and its peers. */
export function tapTransport(transport: Transport, tap: Tap): Transport {
  const { id, process, checks } = tap;
  return {
    bind: (handler: TransportHandler) =>
      transport.bind({
        onMessages: (messages) => handler.onMessages(messages),
        onPeerUp: (peer, bootId) => handler.onPeerUp(peer, bootId),
        onPeerDown: (peer) => handler.onPeerDown(peer),
        onChunkAsked: async (peer, snapshot, offset) => {
          const chunk = await handler.onChunkAsked(peer, snapshot, offset);
          return chunk && tap.served(chunk);
        },
      }),
    configure(configuration, place): void {
      const placed = { ...configuration, index: place.index };
      if (process.alive)
        guarded(process.world, () => checks.members.configured(id, placed, place.isCommitted));
      transport.configure(configuration, place);
    },
    start: () => transport.start(),
    send(messages: readonly Message[]): void {
      if (process.alive) tap.reached('beforeSend');
      if (!process.alive) return;
      guarded(process.world, () => checks.sending(id, messages));
      tap.sent(messages);
      transport.send(messages);
    },
    fetchChunk: (peer, snapshot, offset) => transport.fetchChunk(peer, snapshot, offset),
    isConnected: (peer) => transport.isConnected(peer),
    stop: () => transport.stop(),
  };
}

/**
 * Observes the calls between a node and its state machine.
 * @param stateHash returns the hash of the current state
 */
export function tapStateMachine(machine: StateMachine, stateHash: () => string, tap: Tap): StateMachine {
  const { id, process, checks } = tap;
  return {
    apply(entries: readonly Entry[]): unknown[] {
      const results = machine.apply(entries);
      // Readers never see a partly applied entry, so the hash belongs to the last finished one.
      const finished = entries.slice(0, results.length);
      if (process.alive) {
        guarded(process.world, () => checks.applied(id, finished, stateHash()));
        tap.reached('afterApply');
      }
      return results;
    },
    get isPartWay() {
      return machine.isPartWay ?? false;
    },
    snapshot: () => machine.snapshot(),
    snapshotParts: () => machine.snapshotParts?.() ?? [machine.snapshot()].values(),
    restore(data: Uint8Array, index: number): void {
      machine.restore(data, index);
      if (process.alive) guarded(process.world, () => checks.restored(id, index, stateHash()));
    },
    ...restoringInSteps(machine, (index) => {
      if (process.alive) guarded(process.world, () => checks.restored(id, index, stateHash()));
    }),
  };
}

/** Calls `onRestored` after a restore in steps, if the state machine has that. */
export function restoringInSteps(
  machine: StateMachine,
  onRestored: (index: number) => void,
): Pick<StateMachine, 'restoreInSteps'> {
  if (machine.restoreInSteps === undefined) return {};
  const restore = machine.restoreInSteps.bind(machine);
  return {
    *restoreInSteps(index) {
      yield* restore(index);
      onRestored(index);
    },
  };
}

/** Returns a promise that never resolves, so that no further code of a dead process runs. */
function never(): Promise<never> {
  return new Promise(() => {});
}
