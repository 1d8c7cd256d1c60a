// Gathers the facts that `diagnoseShard` needs, from the state and from what the Raft leader has observed.
import { namedResources } from '../../placement/model/broker/workers.ts';
import {
  awaitedCopies,
  diagnoseShard,
  conditionFor,
  fenceTimeoutOf,
  hasWorkerLabel,
  isServing,
  lastFailedCopy,
  rowCause,
  shardOwnerOf,
  splitShard,
  type Condition,
  type Observations,
  type ReportedCause,
  type ShardCause,
  type ShardOwner,
} from '../../placement/model/index.ts';
import { hasCrashed } from '../../placement/service/index.ts';
import { waitsForDisks, type AssignmentRow, type StateView } from '../state/index.ts';
import { copiesInSync } from './in-sync.ts';
import { parkedText } from './parked-text.ts';

/** What a client of a shard sees. */
export interface ShardCondition {
  readonly condition: Condition;
  /** Why the shard is not served, or `null` if it is. */
  readonly cause: ShardCause | null;
  /**
   * How long the shard has been in this condition, ms. It is `null` if the shard is served, or the time is
   * not known.
   */
  readonly forMs: number | null;
  /** The first line of what its handler has thrown, why its copy has failed, why it is parked, cut off or not confirmed, or why its appends are refused. */
  readonly error?: string;
}

interface Reported {
  readonly cause: ReportedCause;
  readonly forMs: number;
  readonly error: string | undefined;
}

/** A leader that has not confirmed for this long, while its other copies in sync are down, is taken to wait for them, ms. */
const COMPARISON_MS = 3_000;

const SERVED: ShardCondition = { condition: 'served', cause: null, forMs: null };

/** The conditions of shards at one moment. Create a new one for each request. */
export class Conditions {
  readonly state: StateView;
  /** What the Raft leader has observed, or `null` if none has answered. The state may then be out of date. */
  readonly observed: Observations | null;
  readonly #absent: ReadonlyMap<string, Observations['absent'][number]>;
  readonly #waits: ReadonlyMap<string, number>;
  readonly #notReached: ReadonlyMap<string, readonly string[]>;
  readonly #reported = new Map<string, Reported>();
  /** The shards whose leader's copy loads. */
  readonly #loading = new Set<string>();
  /** The owners that have more unserved shards than they have named. */
  readonly #partial = new Set<string>();
  readonly #owners = new Map<string, ShardOwner | null>();
  #fleets: ReadonlyMap<string, Fleet> | undefined;

  constructor(state: StateView, observed: Observations | null) {
    this.state = state;
    this.observed = observed;
    this.#absent = new Map(observed?.absent.map((each) => [each.broker, each]));
    this.#waits = new Map(observed?.waits);
    this.#notReached = new Map(observed?.notReached);
    for (const { shard, broker, state: copy } of observed?.copies ?? [])
      if (copy === 'loading' && state.assignments.get(shard)?.leader === broker) this.#loading.add(shard);
    for (const { broker, unserved, isPartial } of observed?.reports ?? []) {
      if (isPartial) this.#partial.add(broker);
      for (const { cause, error, shards } of unserved)
        for (const [shard, forMs] of shards) this.#reported.set(shard, { cause, error, forMs });
    }
  }

  /** Returns the conditions as far as the rows alone tell them. */
  static byRows(state: StateView): Conditions {
    return new Conditions(state, { nowMs: state.timeMs, absent: [], reports: [], waits: [] });
  }

  /**
   * Yields lists of the shards whose condition may be worse than their rows show, according to the Raft leader's
   * observations. Later writes do not change a list.
   */
  *observedShards(): Iterable<readonly string[]> {
    yield [...this.#reported.keys(), ...this.#loading];
    for (const broker of [...this.#absent.keys(), ...this.#partial, ...this.#notReached.keys()])
      yield [...this.state.shardsOn(broker)];
  }

  of(shard: string, row: AssignmentRow | undefined = this.state.assignments.get(shard)): ShardCondition {
    const { resource } = splitShard(shard);
    const { durable, exclusive, minInSync } = this.state.resources.get(resource) ?? {};
    const leader = row?.leader ?? '';
    const owner = this.#ownerOf(leader);
    // After a restore, an owner that has not registered yet may still be serving a non-exclusive shard
    // without a lease.
    const isCutOff =
      exclusive === false && owner?.presence === 'up' && this.state.brokers.get(leader)!.imported;
    const afterRestore = isCutOff ? 'owner_cut_off' : 'awaits_disks';
    const ofRow = row && waitsForDisks(row) ? afterRestore : this.#causeOfRow(row, minInSync);
    const reported = this.#reported.get(shard);
    const waitedMs = ofRow === null ? reported?.forMs : this.#waits.get(shard);
    const isRun = owner?.presence === 'up' && owner.resources?.has(resource) !== false;
    const comparison = durable === true && row !== undefined ? this.#comparisonText(row) : undefined;
    const limitMs = (): number =>
      Math.min(
        fenceTimeoutOf(this.state.brokers.get(leader), this.state.policy),
        comparison === undefined ? Infinity : COMPARISON_MS,
      );
    const isNotReached = durable === true && row !== undefined && this.#isNotReached(row);
    const cause = diagnoseShard({
      resource,
      isExclusive: exclusive !== false,
      ofRow,
      owner,
      lastWorkers: isRun ? undefined : this.#lastWorkersOf(resource),
      reported: reported?.cause ?? (this.#partial.has(leader) ? 'unreported' : undefined),
      isLoading: this.#loading.has(shard),
      isNotReached,
      isOverdue: waitedMs !== undefined && waitedMs >= limitMs(),
      isStale: this.observed === null,
    });
    if (cause === null) return SERVED;
    if (cause === 'parked' && row?.parked !== undefined) {
      const { nowMs } = this.observed!;
      return {
        condition: 'unserved',
        cause,
        forMs: Math.max(0, nowMs - row.parked.atMs),
        error: parkedText(row.parked, nowMs),
      };
    }
    const failed = cause === 'copy_failed' && row ? lastFailedCopy(row) : undefined;
    if (failed !== undefined) {
      const forMs = Math.max(0, this.observed!.nowMs - failed.atMs);
      return { condition: 'unserved', cause, forMs, ...(failed.error !== '' && { error: failed.error }) };
    }
    const ownError = cause === 'handler_fails' || cause === 'appends_stall' ? reported?.error : undefined;
    const linkError = cause === 'owner_cut_off' && isNotReached ? 'other brokers cannot reach it' : undefined;
    const error = cause === 'not_confirmed' ? comparison : (ownError ?? linkError);
    const ownMs = cause === reported?.cause ? reported.forMs : waitedMs;
    const forMs = this.observed && (this.#absentForMs(leader, this.observed.nowMs) ?? ownMs ?? null);
    return { condition: conditionFor(cause), cause, forMs, ...(error !== undefined && { error }) };
  }

  #causeOfRow(row: AssignmentRow | undefined, minInSync = 1): ShardCause | null {
    const cause = rowCause(row);
    const lacksCopies =
      row !== undefined && minInSync > 1 && copiesInSync(row, this.state.brokers).length < minInSync;
    return cause ?? (lacksCopies ? 'too_few_in_sync' : null);
  }

  #isNotReached({ leader, replicas }: AssignmentRow): boolean {
    if (this.state.brokers.get(leader)?.unreachable === true) return true;
    const by = this.#notReached.get(leader);
    return (
      by !== undefined && replicas.length > 1 && replicas.every((id) => id === leader || by.includes(id))
    );
  }

  #comparisonText(row: AssignmentRow): string | undefined {
    const awaited = awaitedCopies(row, (id) => isServing(this.state.brokers.get(id)));
    if (awaited.length === 0) return undefined;
    return `after an unclean stop, it must compare its copy with the one on ${awaited.join(' or ')}`;
  }

  #absentForMs(id: string, nowMs: number): number | undefined {
    const downSinceMs = this.state.brokers.get(id)?.downSinceMs ?? null;
    return downSinceMs === null ? this.#absent.get(id)?.forMs : Math.max(0, nowMs - downSinceMs);
  }

  #ownerOf(id: string): ShardOwner | null {
    const known = this.#owners.get(id);
    if (known !== undefined) return known;
    const row = this.state.brokers.get(id);
    const presence = isServing(row) ? this.#absent.get(id)?.presence : undefined;
    const owner = row === undefined ? null : { ...shardOwnerOf(row), ...(presence && { presence }) };
    this.#owners.set(id, owner);
    return owner;
  }

  #lastWorkersOf(resource: string): 'crashed' | 'stopped' | undefined {
    if (!hasWorkerLabel(this.state.resources.get(resource)?.constraints?.brokers)) return undefined;
    const fleet = (this.#fleets ??= fleetsOf(this.state)).get(resource) ?? 'stopped';
    return fleet === 'running' ? undefined : fleet;
  }
}

/** The workers of a service: one of them runs, or else one that still has shards has crashed. */
type Fleet = 'running' | 'crashed';

/** Leaves out the services whose workers have all stopped cleanly. */
function fleetsOf({ brokers, copies }: StateView): Map<string, Fleet> {
  const fleets = new Map<string, Fleet>();
  for (const row of brokers.values())
    for (const { resource } of namedResources(row.labels)) {
      if (isServing(row)) fleets.set(resource, 'running');
      else if (hasCrashed(row) && copies.has(row.id) && !fleets.has(resource))
        fleets.set(resource, 'crashed');
    }
  return fleets;
}
