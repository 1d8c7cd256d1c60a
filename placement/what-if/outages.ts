import { compareShards, isServing, type Assignment, type WaitingRow } from '../model/index.ts';
import type { WhatIfChange, WhatIfCluster } from './cluster.ts';

/** The most shards that the text of an outage names. */
const MAX_NAMED = 3;

/**
 * A set of shards whose clients suffer the same harm for the same time. A hand-over is too short to count as
 * an outage.
 */
export interface Outage {
  /** `unserved`: no broker serves the shards. `refuses_appends`: fewer copies than `minInSync` are in sync. */
  readonly harm: 'unserved' | 'refuses_appends';
  /** In shard order. */
  readonly shards: readonly string[];
  /** When the outage begins, virtual time in ms. */
  readonly fromMs: number;
  /**
   * When the outage ends, virtual time in ms, or `null` if it never ends. A real outage is longer, because
   * simulated failovers and copies take no time.
   */
  readonly untilMs: number | null;
  /**
   * What ends the outage. `catch_up` means that a copy that was behind is in sync again. `event` means a
   * later event, such as the return of a broker.
   */
  readonly endedBy: 'failover' | 'new_copy' | 'catch_up' | 'event' | null;
  /** Set for a failover of shards that are not exclusive, which does not wait for a lease. */
  readonly isQuick?: true;
}

type Begun = Pick<Outage, 'harm' | 'fromMs'>;
type Ending = NonNullable<Outage['endedBy']>;

/**
 * Tracks which shards of a simulated cluster are unserved or refuse appends. It checks only the shards that
 * have changed.
 */
export class OutageLog {
  readonly #cluster: WhatIfCluster;
  readonly #open = new Map<string, Begun>();
  readonly #ended: (Omit<Outage, 'shards'> & { readonly shard: string })[] = [];
  /** The shards that were written since the last update, and how the write would end an outage. */
  readonly #written = new Map<string, Ending>();
  #isAllDue = true;

  constructor(cluster: WhatIfCluster) {
    this.#cluster = cluster;
  }

  note(change: WhatIfChange): void {
    if (change.kind === 'step') {
      const { shard, step } = change.step;
      if (step === 'promote' || !this.#written.has(shard))
        this.#written.set(shard, step === 'promote' ? 'failover' : 'new_copy');
    } else if (change.kind === 'report') {
      const { shard, move, inSync } = change.previous;
      const isNew = move !== null && !inSync.includes(move.to) && change.inSync.includes(move.to);
      this.#written.set(shard, isNew ? 'new_copy' : 'catch_up');
    } else if (change.kind === 'broker') {
      this.#isAllDue ||= isServing(change.broker) !== isServing(change.previous ?? change.broker);
    } else if (['resource', 'resourceRemoved', 'renamed'].includes(change.kind)) this.#isAllDue = true;
  }

  /** Checks the changed shards, and opens or ends their outages. Call it after each event and each pass. */
  update(): void {
    const due = this.#isAllDue
      ? new Set([...this.#open.keys(), ...this.#cluster.assignments.keys()])
      : this.#written.keys();
    for (const shard of due) this.#check(shard);
    this.#written.clear();
    this.#isAllDue = false;
  }

  /**
   * Returns the outages, the earliest first.
   *
   * @param unplaceable - the shards that the planner cannot place at the end. Some of them may never have
   * been placed
   */
  list(unplaceable: readonly WaitingRow[]): Outage[] {
    const { assignments, virtualMs } = this.#cluster;
    const never = { untilMs: null, endedBy: null };
    const spans = [
      ...this.#ended,
      ...Array.from(this.#open, ([shard, begun]) => ({ shard, ...begun, ...never })),
      ...unplaceable
        .filter(({ shard }) => !assignments.has(shard))
        .map(({ shard }) => ({ shard, harm: 'unserved' as const, fromMs: virtualMs, ...never })),
    ];
    const groups = new Map<string, Outage & { readonly shards: string[] }>();
    for (const { shard, ...span } of spans) {
      const key = [span.harm, span.fromMs, span.untilMs, span.endedBy, 'isQuick' in span].join();
      const group = groups.get(key) ?? { ...span, shards: [] };
      groups.set(key, group);
      group.shards.push(shard);
    }
    return Array.from(groups.values(), (group) => ({
      ...group,
      shards: [...new Set(group.shards)].sort(compareShards),
    })).sort(earlierFirst);
  }

  #check(shard: string): void {
    const { assignments, virtualMs } = this.#cluster;
    const row = assignments.get(shard);
    const harm = row === undefined ? null : this.#harmOf(row);
    const begun = this.#open.get(shard);
    if (harm === (begun?.harm ?? null)) return;
    if (begun !== undefined) {
      const endedBy = this.#written.get(shard) ?? 'event';
      const isQuick =
        endedBy === 'failover' &&
        begun.fromMs === virtualMs &&
        this.#cluster.resourceOf(shard).exclusive === false;
      this.#ended.push({ shard, ...begun, untilMs: virtualMs, endedBy, ...(isQuick && { isQuick }) });
    }
    if (harm === null) this.#open.delete(shard);
    else this.#open.set(shard, { harm, fromMs: virtualMs });
  }

  #harmOf({ shard, leader, inSync }: Assignment): Outage['harm'] | null {
    const cluster = this.#cluster;
    if (!cluster.serves(leader) || !inSync.includes(leader)) return 'unserved';
    const { minInSync = 1 } = cluster.resourceOf(shard);
    return inSync.filter((id) => cluster.serves(id)).length < minInSync ? 'refuses_appends' : null;
  }
}

function earlierFirst(a: Outage, b: Outage): number {
  const end = ({ untilMs }: Outage): number => untilMs ?? Number.MAX_SAFE_INTEGER;
  return a.fromMs - b.fromMs || end(a) - end(b) || compareShards(a.shards[0]!, b.shards[0]!);
}

const ENDINGS: Readonly<Record<Ending, string>> = {
  failover: 'until the failover',
  new_copy: 'until a new copy is in sync',
  catch_up: 'until a copy has caught up',
  event: 'until a later event',
};

/**
 * Returns a sentence such as `4 shards refuse appends for at least 5 m, until a new copy is in sync: …`.
 *
 * @param duration - formats a time in ms.
 */
export function outageText(outage: Outage, duration: (ms: number) => string): string {
  const { harm, shards, fromMs, untilMs, endedBy } = outage;
  const isOne = shards.length === 1;
  const suffer =
    harm === 'unserved' ? `${isOne ? 'is' : 'are'} not served` : `${isOne ? 'refuses' : 'refuse'} appends`;
  const from = fromMs === 0 ? '' : `after ${duration(fromMs)}, `;
  const lastsMs = (untilMs ?? fromMs) - fromMs;
  const lasts = lastsMs === 0 ? '' : ` for at least ${duration(lastsMs)},`;
  const until =
    endedBy === null
      ? ', and that does not end by itself'
      : `${lasts} ${ENDINGS[endedBy]}${outage.isQuick ? ', under a second after a crash' : ''}`;
  const more = shards.length > MAX_NAMED ? ` and ${shards.length - MAX_NAMED} more` : '';
  const count = `${shards.length} ${isOne ? 'shard' : 'shards'}`;
  return `${from}${count} ${suffer}${until}: ${shards.slice(0, MAX_NAMED).join(', ')}${more}`;
}
