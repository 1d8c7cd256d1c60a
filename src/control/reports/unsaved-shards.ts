import { isServing, splitShard, type Observations, type Reports } from '../../../placement/model/index.ts';
import { resourcesOf } from '../../../placement/service/index.ts';
import type { HeartbeatParams } from '../../node/index.ts';
import type { UnsavedMessage } from '../../protocol/index.ts';
import { assignmentWithId, type StateView } from '../../state/index.ts';

/** Tracks the shards that still have keys to save, according to the last heartbeat of their workers. */
export class UnsavedShards {
  readonly #state: StateView;
  readonly #onChange: () => void;
  /** The last report of each worker. */
  readonly #reports = new Map<string, UnsavedMessage & { readonly incarnation: number }>();

  /**
   * @param onChange - called when the set of stuck shards changes, because a hand-over may then have to be
   * called off, or may begin
   */
  constructor(state: StateView, onChange: () => void) {
    this.#state = state;
    this.#onChange = onChange;
  }

  note({ broker, incarnation, unsaved }: HeartbeatParams): void {
    const before = this.#reports.get(broker);
    if (unsaved === undefined) this.forget(broker);
    else this.#reports.set(broker, { ...unsaved, incarnation });
    if ((before?.stuck.join() ?? '') !== (unsaved?.stuck.join() ?? '')) this.#onChange();
  }

  forget(broker: string): void {
    this.#reports.delete(broker);
  }

  forPlanner(): Pick<Reports, 'saving' | 'stuckSaves'> {
    const reports = this.#current();
    if (reports.length === 0) return {};
    return {
      saving: new Set(reports.flatMap(({ saving }) => saving)),
      stuckSaves: new Map(
        reports.flatMap(({ broker, stuck, error }) => {
          // Hide the error if the worker serves several resources. The error may concern another resource,
          // and a caller with limited credentials can read a shard's history.
          const isShared = resourcesOf(this.#state.brokers.get(broker)).length > 1;
          return stuck.map((shard) => [shard, isShared ? 'its log has the error' : error] as const);
        }),
      ),
    };
  }

  /**
   * Lists the stuck saves, with an entry for each worker and resource. An entry's `keys` and `error` are
   * those of the whole worker.
   */
  listStuck(): NonNullable<Observations['stuckSaves']> {
    return this.#current().flatMap(({ broker, stuck, keys, error }) =>
      [...new Set(stuck.map((shard) => splitShard(shard).resource))].map((resource) => {
        const own = stuck.filter((shard) => splitShard(shard).resource === resource);
        return { broker, shards: own.length, shard: own[0]!, keys, error };
      }),
    );
  }

  /** Returns the reports of the running workers, with only the shards that each worker still leads. */
  #current(): { broker: string; saving: string[]; stuck: string[]; keys: number; error: string }[] {
    const state = this.#state;
    return [...this.#reports].flatMap(([broker, { incarnation, saving, stuck, stuckKeys: keys, error }]) => {
      const worker = state.brokers.get(broker);
      if (worker?.incarnation !== incarnation || !isServing(worker)) return [];
      const led = (ids: readonly string[]): string[] =>
        ids.flatMap((id) => {
          const row = assignmentWithId(state, id);
          return row?.leader === broker ? row.shard : [];
        });
      return { broker, saving: led(saving), stuck: led(stuck), keys, error: error ?? 'no save has returned' };
    });
  }
}
