// A leader is of use only if its followers can connect to it. These rules keep the moves of durable shards away from
// links that are known to fail.
import { isOptional, strandedText, type Assignment, type Move } from '../model/index.ts';
import type { Pass } from './pass.ts';

type Route = Pick<Move, 'role' | 'to' | 'drops' | 'reason'>;

/**
 * Returns why a move must wait for a link between brokers, or `null`. A hand-over for balance waits while any copy in sync
 * cannot reach the new leader. A needed hand-over goes on without those copies, unless `minInSync` needs them. A stopping
 * broker cannot wait, so nothing holds its hand-overs back.
 */
export function whyCutOff(pass: Pass, row: Assignment, move: Route): string | null {
  const { brokers } = pass.cluster;
  const { to, reason } = move;
  const isUnreachable = (id: string): boolean => brokers.get(id)?.unreachable === true;
  if (pass.reports.links === undefined && !isUnreachable(to) && !isUnreachable(row.leader)) return null;
  if (reason === 'shutdown' || !pass.cluster.resourceOf(row.shard).durable) return null;
  if (isUnreachable(row.leader) && !row.inSync.includes(to) && row.inSync.length === 1)
    return strandedText(row.leader, 'this shard');
  // A needed copy is tried all the same, since its failures make the next layout choose another destination.
  if (
    cannotReach(pass, row.leader).has(to) &&
    (isOptional(reason) || (move.role === 'leader' && row.inSync.includes(to)))
  )
    return `it is to move to ${to}, which cannot reach its leader ${row.leader}`;
  if (move.role !== 'leader') return null;
  if (isUnreachable(to)) return `${to} is to lead it, but other brokers cannot reach ${to}`;
  const cut = listCutOff(pass, row, move);
  if (cut.length === 0 || (!isOptional(reason) && canDoWithout(pass, row, move, cut))) return null;
  return `${to} is to lead it, but ${cut.join(' and ')} cannot reach ${to}`;
}

/** Whether a hand-over must wait until another broker has checked the address of its destination. */
export function awaitsCheck(pass: Pass, row: Assignment, { to, reason }: Route): boolean {
  const isUnchecked = pass.reports.links?.unchecked.has(to) === true;
  return isUnchecked && reason !== 'shutdown' && pass.cluster.resourceOf(row.shard).durable;
}

/** Returns the in-sync set for a cut-over. It lacks the copies that the new leader would wait for in vain. */
export function inSyncAfterCutOver(pass: Pass, row: Assignment, move: Route): readonly string[] {
  const cut = pass.cluster.resourceOf(row.shard).durable ? listCutOff(pass, row, move) : [];
  return cut.length > 0 && canDoWithout(pass, row, move, cut)
    ? row.inSync.filter((id) => !cut.includes(id))
    : row.inSync;
}

/** Returns the copies in sync that stay after a hand-over, and cannot reach its destination. */
function listCutOff(pass: Pass, { inSync }: Assignment, { to, drops }: Route): string[] {
  return inSync.filter((id) => id !== drops && cannotReach(pass, to).has(id));
}

function canDoWithout(pass: Pass, row: Assignment, { to, drops }: Route, cut: readonly string[]): boolean {
  const followers = row.inSync.filter((id) => id !== to && id !== drops && !cut.includes(id));
  return followers.length + 1 >= (pass.cluster.resourceOf(row.shard).minInSync ?? 1);
}

const NOBODY: ReadonlySet<string> = new Set();

function cannotReach({ reports }: Pass, broker: string): ReadonlySet<string> {
  return reports.links?.cutOff.get(broker) ?? NOBODY;
}
