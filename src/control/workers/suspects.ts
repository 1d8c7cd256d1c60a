import { namedResources, worksOn } from '../../../placement/model/broker/workers.ts';
import {
  hasDeparted,
  hasFailingHandlers,
  hasWorkerLabel,
  isServing,
  MOST_NAMED_CRASHES,
  policyInForce,
  splitShard,
  type Parked,
  type Suspicion,
} from '../../../placement/model/index.ts';
import {
  backOffMs,
  blameFor,
  CRASHES_TO_PARK,
  INDEPENDENT_TO_PARK,
  isIndependentOf,
  isSpare,
  TIMES,
} from '../../../placement/service/index.ts';
import type { CommandOf } from '../../command/index.ts';
import { rowsWithCopyOn, type BrokerRow, type Change, type StateView } from '../../state/index.ts';
import { ofNewReleases } from './retries.ts';
import { hasShard, workersOf } from './service-rows.ts';

/** If more than this part of a resource would be parked, the cause is hardly in the shards. One may always be. */
const MOST_PARKED_PART = 0.25;

interface Suspect extends Suspicion {
  /** How long it was parked before this series of crashes, ms. */
  readonly parkedMs?: number | undefined;
  /** The number of its last crash among those of its resource. */
  readonly serial: number;
}

/** Finds the shard that the crashes of workers have in common. */
export class Suspects {
  readonly #state: StateView;
  /** By shard, the least recent first. */
  readonly #suspects = new Map<string, Suspect>();
  /** By resource: how many of its workers have crashed. */
  readonly #serials = new Map<string, number>();

  constructor(state: StateView) {
    this.#state = state;
  }

  /** Those that have been in more than one crash. The shards of a single crash fail over as usual. */
  repeated(): Map<string, Suspicion> {
    return new Map([...this.#suspects].filter(([, { crashes }]) => crashes > 1));
  }

  /** Returns the entries that park a shard and clear its workers, if this change convicts one. */
  note(change: Change, nowMs: number): CommandOf<'parkShard' | 'setMode'>[] {
    if (change.kind === 'removed') this.#suspects.delete(change.shard);
    if (change.kind === 'assignment' && change.previous?.parked && !change.assignment.parked)
      this.#resumed(change.assignment.shard, change.previous.parked, nowMs);
    if (change.kind !== 'broker' || change.previous === undefined) return [];
    const isOn = policyInForce(this.#state.policy).dampForMs > 0;
    return isOn && hasCrashed(change.previous, change.broker)
      ? this.#crashed(change.previous, change.broker.downSinceMs ?? nowMs)
      : [];
  }

  /** Forgets the shards that have been in no crash for a while. */
  expire(nowMs: number): void {
    for (const [shard, { atMs }] of this.#suspects) {
      if (nowMs - atMs < TIMES.suspectedMs) break;
      this.#suspects.delete(shard);
    }
  }

  /** One more crash parks it again. A new release begins with the first back-off. */
  #resumed(shard: string, parked: Parked, nowMs: number): void {
    const { crashes, on, atMs, untilMs } = parked;
    this.#suspects.delete(shard);
    if (untilMs === null) return;
    const isNewRelease = ofNewReleases(workersOf(this.#state, splitShard(shard).resource), parked).length > 0;
    const evidence = { crashes: Math.max(crashes, CRASHES_TO_PARK), independent: INDEPENDENT_TO_PARK, on };
    this.#suspects.set(shard, {
      ...evidence,
      missed: 0,
      serial: this.#serialOf(shard),
      atMs: nowMs,
      parkedMs: isNewRelease ? undefined : untilMs - atMs,
    });
  }

  /** @param atMs when it was last heard: its successor may have registered before the crash is noticed */
  #crashed(worker: BrokerRow, atMs: number): CommandOf<'parkShard' | 'setMode'>[] {
    const rows = rowsWithCopyOn(this.#state, worker.id).filter(
      ({ leader, parked }) => leader === worker.id && parked === undefined,
    );
    if (worker.untried !== true)
      for (const { resource } of namedResources(worker.labels))
        this.#serials.set(resource, (this.#serials.get(resource) ?? 0) + 1);
    const crashes = rows
      .map(({ shard }) => {
        const before = this.#suspects.get(shard);
        const isIndependent = before === undefined || isIndependentOf(before, worker);
        const serial = this.#serialOf(shard);
        const suspicion: Suspect = {
          serial,
          missed: before === undefined ? 0 : before.missed + serial - before.serial - 1,
          crashes: (before?.crashes ?? 0) + 1,
          independent: (before?.independent ?? 0) + Number(isIndependent),
          on: [...(before?.on ?? []), worker.id].slice(-MOST_NAMED_CRASHES),
          atMs,
          parkedMs: before?.parkedMs,
        };
        return { shard, suspicion, isIndependent, lastAtMs: before?.atMs };
      })
      .sort((a, b) => b.suspicion.crashes - a.suspicion.crashes);
    const [first, ...others] = crashes;
    if (first === undefined) return [];
    if (isSpare(worker, 'trying') && others.length === 0) return this.#park(first.shard, first.suspicion);
    // A lead of one crash may be a coincidence, unless the other shard has sat the last crash out.
    const isAlone = others.every(
      ({ suspicion, lastAtMs }) =>
        first.suspicion.crashes - suspicion.crashes > Number(lastAtMs === first.lastAtMs),
    );
    const blame = blameFor({ kind: 'crash', ...first, isAlone, isUntried: worker.untried === true });
    if (blame === 'release') return [];
    if (blame === 'shard' && this.#protectsOthers(first.shard, worker) && this.#mayPark(first.shard))
      return this.#park(first.shard, first.suspicion);
    for (const { shard, suspicion } of crashes) {
      this.#suspects.delete(shard);
      this.#suspects.set(shard, suspicion);
    }
    return [];
  }

  #serialOf(shard: string): number {
    return this.#serials.get(splitShard(shard).resource) ?? 0;
  }

  #protectsOthers(shard: string, { labels }: BrokerRow): boolean {
    return namedResources(labels).some(({ resource }) =>
      hasShard(this.#state, resource, (row) => row.shard !== shard && row.parked === undefined),
    );
  }

  #mayPark(shard: string): boolean {
    const { resource } = splitShard(shard);
    const { shards = 0 } = this.#state.resources.get(resource) ?? {};
    let parked = 0;
    for (let number = 0; number < shards; number++)
      parked += Number(
        typeof this.#state.assignments.get(`${resource}/${number}`)?.parked?.untilMs === 'number',
      );
    return parked === 0 || parked + 1 <= MOST_PARKED_PART * shards;
  }

  /** The crashes are explained now. They count neither against the other shards, nor against the workers. */
  #park(shard: string, { crashes, on, parkedMs }: Suspect): CommandOf<'parkShard' | 'setMode'>[] {
    const { resource } = splitShard(shard);
    for (const [other, suspect] of this.#suspects)
      if (suspect.on.every((id) => on.includes(id))) this.#suspects.delete(other);
    this.#suspects.delete(shard);
    const forMs = parkedMs === undefined ? TIMES.firstBackOffMs : backOffMs(parkedMs, 1);
    const damped = [...this.#state.brokers.values()].filter(
      (row) => row.damping && !hasFailingHandlers(row) && !row.untried && worksOn(row.labels, resource),
    );
    return [
      { type: 'parkShard', shard, reason: '', crashes, on, forMs },
      ...damped.map(
        ({ id }) => ({ type: 'setMode', broker: id, mode: 'damping', forMs: null, reason: '' }) as const,
      ),
    ];
  }
}

/** Whether a worker's process has ended, or fallen silent, without notice. */
function hasCrashed(before: BrokerRow, after: BrokerRow): boolean {
  const wasRunning = hasWorkerLabel(before.labels) && isServing(before) && !before.imported;
  if (!wasRunning || (before.shutdown ?? before.maintenance) !== undefined) return false;
  return after.incarnation !== before.incarnation || (!isServing(after) && !hasDeparted(after));
}
