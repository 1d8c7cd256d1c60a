import { hasOwnPace, splitShard, type Step } from '../../../placement/model/index.ts';
import { cutOvers } from '../../../placement/walk/index.ts';
import type { Batchable, Proposed, RowResult } from '../../command/index.ts';
import type { AssignmentRow } from '../../state/index.ts';
import { countRows } from '../passes/stats.ts';
import type { PassesOptions } from '../passes/runner.ts';
import { generateStepEntries } from '../placement-rows.ts';
import { factsOf } from '../planner/input.ts';
import type { Liveness } from '../leases/liveness.ts';
import type { OffsetBook } from './offset-book.ts';

interface CutOversOptions extends Pick<PassesOptions, 'state' | 'nowMs' | 'stats' | 'log'> {
  readonly liveness: Liveness;
  readonly reports: OffsetBook;
  readonly propose: (command: Batchable) => Promise<Proposed>;
}

/**
 * Cuts an ephemeral shard over as soon as its fenced owner reports that it has drained, and fences one as soon as its owner
 * reports it idle. Nobody serves the shard at those moments. The step is
 * written instead of that report, and does not wait for the planner, which may be busy with a layout. The
 * step names the generation that the owner has drained, so it is refused if the shard has changed since.
 */
export class CutOvers {
  readonly #options: CutOversOptions;

  constructor(options: CutOversOptions) {
    this.#options = options;
  }

  /**
   * Whether the row is simple enough for `write`: an ephemeral shard that is fenced, with only the old and
   * the new owner as copies.
   */
  suits({ shard, state, replicas, drained }: AssignmentRow): boolean {
    const cluster = this.#options.state;
    const isPlain = state === 'draining' && !drained && replicas.length === 2;
    return isPlain && hasOwnPace(cluster.resources.get(splitShard(shard).resource), cluster);
  }

  /** Like `write`, for the fences of shards that their owners have just reported as idle. */
  fence(idle: readonly AssignmentRow[]): Promise<Set<string>> {
    return this.#write(this.#decide(idle.filter(({ replicas }) => replicas.length === 2)));
  }

  /**
   * Cuts over the shards whose owner has just reported them as drained. The rows must be current.
   *
   * @returns the shards that were cut over. A pass decides about the other shards, once their report is
   * written
   */
  write(drained: readonly AssignmentRow[]): Promise<Set<string>> {
    return this.#write(this.#decide(drained.map((row) => ({ ...row, drained: true }))));
  }

  async #write(steps: Step[]): Promise<Set<string>> {
    const done = new Set<string>();
    for await (const entry of generateStepEntries([steps], this.#options.state)) {
      const results = (await this.#options.propose(entry)).value as readonly RowResult[];
      countRows(this.#options, entry, results, { accepted: 0, refused: 0 });
      for (const { shard, result } of results) if (result === 'accepted') done.add(shard);
    }
    return done;
  }

  #decide(rows: readonly AssignmentRow[]): Step[] {
    const { state, liveness, nowMs } = this.#options;
    const brokers = rowsOf(
      state.brokers,
      rows.flatMap(({ replicas }) => replicas),
    );
    const resources = rowsOf(
      state.resources,
      rows.map(({ shard }) => splitShard(shard).resource),
    );
    const reports = this.#options.reports.view(rows, state.brokers, {
      ownersWork: new Map(rows.map(({ shard }) => [shard, 'idle'])),
      unheard: new Set(liveness.unheard(brokers)),
      leasedUntilMs: new Map(),
      unconfirmed: new Map(),
    });
    return cutOvers({ ...factsOf(state), nowMs: nowMs(), brokers, resources, assignments: rows }, reports);
  }
}

function rowsOf<Row>(table: ReadonlyMap<string, Row>, keys: readonly string[]): Row[] {
  return [...new Set(keys)].flatMap((key) => table.get(key) ?? []);
}
