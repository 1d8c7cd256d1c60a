// Decides whether one backup continues the history of another (docs/internals/histories.md).
import type { HistoryRow, StateView } from '../state/index.ts';

type Event = Pick<HistoryRow, 'id' | 'revision' | 'wallMs' | 'event'>;

/**
 * The facts that locate a state within a cluster's history. They are much smaller than the state, so that
 * many backups can be compared.
 */
export interface Descent {
  readonly revision: number;
  readonly origin: StateView['origin'];
  /** Whether the cluster has never had a broker, and has no resource. */
  readonly isBlank: boolean;
  /** The events that the state still has, by id. */
  readonly events: ReadonlyMap<number, Event>;
  /** The state's last event, and its last major event, which later states keep for longer. */
  readonly lastEvents: readonly Event[];
  readonly lastId: number;
}

export function readDescent({ revision, origin, history, brokers, resources }: StateView): Descent {
  const { any, major } = history.lastUpTo(revision);
  return {
    revision,
    origin,
    isBlank: origin.lineage === undefined && brokers.size + resources.size === 0,
    events: new Map(
      history.list().map(({ id, revision, wallMs, event }) => [id, { id, revision, wallMs, event }]),
    ),
    lastEvents: [any, major].filter((event) => event !== undefined),
    lastId: history.lastId,
  };
}

/**
 * Whether `later` has gone through the whole history of `earlier`, so that a backup of `later` can replace
 * one of `earlier`.
 */
export function continues(later: Descent, earlier: Descent): boolean {
  const { lineage } = earlier.origin;
  if (earlier.isBlank) return true;
  if (later.revision < earlier.revision || later.lastId < earlier.lastId) return false;
  // If the next event has an older revision, the nodes went back in time and reused revisions, so the
  // histories differ.
  if ((later.events.get(earlier.lastId + 1)?.revision ?? Infinity) < earlier.revision) return false;
  // The lineages must be related, unless that cannot be seen: a cluster has none before its first broker, and
  // a state remembers only the lineage before its last restore.
  const restores = [...later.events.values()].filter(
    ({ id, event }) => event === 'restored' && id > earlier.lastId,
  );
  if (lineage !== undefined && restores.length < 2 && !areRelated(later, earlier)) return false;
  const last = earlier.lastEvents.find(({ id }) => later.events.has(id));
  // The later history no longer reaches back to the earlier one's last events, so only the lineages can be
  // compared.
  if (last === undefined) return lineage === undefined || areRelated(later, earlier);
  const same = later.events.get(last.id);
  return same?.revision === last.revision && same.wallMs === last.wallMs;
}

/**
 * Whether `later` was restored or rebuilt from some state of the cluster of `earlier`, perhaps from an older
 * one.
 *
 * @param nowMs When `later` was backed up. A lineage is the time of a restore, so a lineage after `nowMs`
 * comes from a wrong clock.
 */
export function isRestoredFrom(later: Descent, earlier: Descent, nowMs = Infinity): boolean {
  const { lineage } = earlier.origin;
  if (lineage !== undefined && later.origin.recovers === lineage) return true;
  const { lineage: own = 0, restore } = later.origin;
  const wasAhead = restore !== undefined && own !== lineage && (lineage ?? 0) > nowMs;
  return (own > (lineage ?? 0) || wasAhead) && areRelated(later, earlier);
}

function areRelated(a: Descent, b: Descent): boolean {
  return lineagesOf(a).some((lineage) => lineagesOf(b).includes(lineage));
}

/** A cluster's own lineage, and those that it has taken over by a restore or a rebuild from an export. */
function lineagesOf({ origin: { lineage = 0, recovers = 0, restore } }: Descent): number[] {
  return [lineage, recovers, restore?.lineage ?? 0].filter((each) => each > 0);
}
