// Handles a broker that is away for a while, as in maintenance. Such a broker hands its leaderships to
// existing copies, and gets them back later. No data is copied to balance them.
// Example: b1 and b2 share 8 shards, and b3 leads 4 others. While b1 is away, b2 leads all 8. Leading 6 each
// would take two copies to b3, and those copies would be wasted once b1 is back.
import {
  hasWorkerLabel,
  isTemporarilyAbsent,
  type AimRow,
  type Objective,
  type PlacementSnapshot,
} from '../../model/index.ts';
import type { LayoutInput } from '../input/input.ts';
import { chooseLeaders, NO_PENALTY } from './leaders.ts';
import { compareObjectives, leaderParts, measureObjective } from './objective.ts';
import type { Targets } from './targets.ts';

/**
 * Returns the brokers that have copies and are away for a while. In a leader zone, a broker that is merely
 * awaited counts too, because the other brokers of that zone would otherwise copy every shard that it led.
 */
function absentBrokers(cluster: LayoutInput): number[] {
  const { brokers, snapshot, catchingUp, awaited, copies } = cluster;
  const preferredLeaders = new Set(cluster.preferredLeaders.values());
  const zones = leaderZonesOf(cluster);
  const absent = [...brokers.rows.keys()].filter((b) => {
    const row = brokers.rows[b]!;
    if (row.drain || (brokers.live[b] === 0 && awaited[b] === 0)) return false;
    if (leadsLater(brokers, b) || row.shutdown !== undefined) return true;
    if (catchingUp[b] === 1) return preferredLeaders.has(b) || snapshot.layout?.sparesCopies !== undefined;
    return awaited[b] === 1 && (preferredLeaders.has(b) || zones.has(row.zone));
  });
  if (absent.length === 0) return absent;
  const counts = copies.tally(brokers.counts());
  return absent.filter((b) => counts[b]! > 0);
}

/** Whether the broker gets no leaderships for a while, and then needs its copies to lead again. */
function leadsLater(brokers: LayoutInput['brokers'], b: number): boolean {
  const row = brokers.rows[b]!;
  return isTemporarilyAbsent(row) || (brokers.isLateToConfirm(b) && !hasWorkerLabel(row.labels));
}

/** Returns the input with its absent brokers, and with the decision whether to skip copies for balance. */
export function withAbsence(input: LayoutInput, targets: Targets): LayoutInput {
  const { layout, assignments } = input.snapshot;
  const absent = absentBrokers(input);
  if (input.keepsLeaders) return input.with({ absent, skipBalancingCopies: layout?.sparesCopies });
  if (absent.length > 0) return input.with({ absent, skipBalancingCopies: 'resting' });
  const last = input.preferredLeaders.size > 0 ? 'resting' : layout?.sparesCopies;
  const isReturning =
    last === 'resting' || (last === 'returning' && assignments.some(({ aim }) => aim !== undefined));
  if (!isReturning) return input;
  // The returning leaderships make no copies if the result is just as balanced without copies, even if that
  // takes more hand-overs.
  const balanceOf = (cluster: LayoutInput): number[] => {
    const leader = chooseLeaders(cluster, targets, NO_PENALTY);
    return leaderParts(measureObjective(cluster, targets, { leader, copies: cluster.copies }));
  };
  const returning = input.with({ skipBalancingCopies: 'returning' });
  return compareObjectives(balanceOf(returning), balanceOf(input)) > 0 ? input : returning;
}

/**
 * Returns the snapshot without the modes and disk reports that make brokers absent. If a layout of that
 * snapshot makes copies, as after a join, those copies are due anyway and must not be skipped. Returns `null`
 * if the copies are balanced anyway, or if the absence is short enough to wait for.
 */
export function snapshotWithoutAbsence(cluster: LayoutInput, today: Objective): PlacementSnapshot | null {
  const { brokers, snapshot, awaited, absent } = cluster;
  if (cluster.keepsLeaders || absent.length === 0) return null;
  const zones = leaderZonesOf(cluster);
  // A damped broker in a leader zone counts as a short absence. Otherwise balance would take away the copies
  // that the broker needs to lead again.
  const isShort = (b: number): boolean =>
    !leadsLater(brokers, b) || (brokers.takes[b] === 1 && zones.has(brokers.rows[b]!.zone));
  if (awaited.includes(1) || absent.some(isShort)) return null;
  const { unmet, zoneViolations, copiesPerResource, copyTotals } = today;
  if (zones.size + unmet + zoneViolations + copiesPerResource + copyTotals === 0) return null;
  const present = brokers.rows.map(({ maintenance: _mode, disk: _disk, damping: _damping, ...row }) => row);
  const byCount = { loadTolerance: null, sizeTolerance: null, copyBudget: null, copyBudgetBytes: null };
  return { ...snapshot, brokers: present, policy: { ...snapshot.policy, ...byCount } };
}

/** Whether the aims give an open broker a new copy of a shard that is already placed. */
export function makesCopies(
  { brokers, shards, copies }: LayoutInput,
  aims: readonly (AimRow & { place: unknown })[],
): boolean {
  return aims.some(({ shard, place, replicas }) => {
    const gains = (b: number): boolean =>
      brokers.takes[b] === 1 && !copies.has(shards.findShardIndex(shard), b);
    return place === null && replicas.some((id) => gains(brokers.indexOf(id)));
  });
}

function leaderZonesOf({ pools }: LayoutInput): Set<string | null> {
  return new Set(pools.flatMap(({ leaderZones }) => leaderZones));
}
