import { assignmentRow, type Assignment } from './shard/assignment.ts';
import { brokerRow, type Broker } from './broker/broker.ts';
import { isOutdated } from './layout/event.ts';
import { layoutRow, type LayoutHeader } from './layout/layout.ts';
import { resourceKey } from './fields/names.ts';
import { compareShards, compareStrings } from './fields/order.ts';
import { policyRow, type Policy } from './policy.ts';
import { resourceRow, type Resource } from './resource/resource.ts';
import { withAim } from './shard/route.ts';
import type { PlacementSnapshot } from './snapshot.ts';
import { stopRow, type Stop } from './layout/stop.ts';

/**
 * A whole cluster as one JSON document, with every field present and in a fixed order (docs/reference/cluster-file.md).
 */
export interface ClusterFile {
  /** The format of the file: 2 if the policy has `balanceTotals`, and 1 otherwise. */
  readonly version: 1 | 2;
  /** Cluster time of the export, ms. The times in its rows refer to it. Default: 0. */
  readonly timeMs?: number;
  readonly brokers: readonly Broker[];
  readonly resources: readonly Resource[];
  readonly assignments: readonly Assignment[];
  /**
   * The layout that the aims in the rows belong to. Planning a file without a layout computes a new layout.
   */
  readonly layout?: LayoutHeader;
  /** Pauses of brokers and resources, and cancellations. */
  readonly stops?: readonly Stop[];
  readonly policy: Policy;
}

/**
 * Builds a cluster file from rows in any order, and leaves out their other properties. Without a layout, the
 * rows lose their aims.
 */
export function clusterFile(rows: {
  readonly brokers: Iterable<Broker>;
  readonly resources: Iterable<Resource>;
  readonly assignments: Iterable<Assignment>;
  readonly policy: Policy;
  readonly timeMs?: number | undefined;
  readonly layout?: LayoutHeader | undefined;
  readonly stops?: readonly Stop[] | undefined;
}): ClusterFile {
  const { timeMs, layout, stops = [] } = rows;
  return {
    version: rows.policy.balanceTotals === undefined ? 1 : 2,
    ...(timeMs === undefined ? {} : { timeMs }),
    brokers: [...rows.brokers].sort((a, b) => compareStrings(a.id, b.id)).map(brokerRow),
    resources: [...rows.resources]
      .sort((a, b) => compareStrings(resourceKey(a), resourceKey(b)))
      .map(resourceRow),
    assignments: [...rows.assignments]
      .sort((a, b) => compareShards(a.shard, b.shard))
      .map((row) => assignmentRow(withAim(row, layout && row.aim))),
    ...(layout === undefined ? {} : { layout: layoutRow(layout) }),
    ...(stops.length > 0 && { stops: stops.map(stopRow) }),
    policy: policyRow(rows.policy),
  };
}

/**
 * Returns the layout to write into a cluster file. Returns nothing if the layout is finished, or if an event
 * is about to replace it.
 */
export function layoutToExport(
  { layout, events }: Pick<PlacementSnapshot, 'layout' | 'events'>,
  isUnderWay: boolean,
): LayoutHeader | undefined {
  if (layout === null || isOutdated(events)) return undefined;
  // A finished layout is still exported if it reflects an operator's decision, because a new layout might
  // undo that decision.
  const isByHand = layout.discarded || layout.because.some(({ event }) => event === 'move_requested');
  return isUnderWay || isByHand ? layout : undefined;
}
