import type { Aim, Assignment, MoveRole, Reason } from './assignment.ts';
import { isLive, isServing, zoneOf, zonesOf, type Broker } from '../broker/broker.ts';
import { mayHold, type Ruled } from '../resource/constraints.ts';
import { whyLeadsNothing } from '../broker/eligibility.ts';
import { isComplete } from './lapsed.ts';

/** One of the moves that lie between a row and its aim. */
export interface Leg {
  readonly role: MoveRole;
  /** The broker that gives up the leadership or the copy, or `null` if a copy is only added. */
  readonly from: string | null;
  /** The destination, or `null` if a surplus copy is only removed. */
  readonly to: string | null;
  /** The copy that leaves when the move finishes. */
  readonly drops: string | null;
  readonly reason: Reason;
  /** Whether `to` gets a copy of the shard by this move. */
  readonly adds: boolean;
}

type BrokerTable = ReadonlyMap<string, Broker>;

/** Whether moves with this reason only improve balance. They may wait for approval, and can be discarded. */
export function isOptional(reason: Reason): boolean {
  return reason === 'balance' || reason === 'zone' || reason === 'level' || reason === 'load';
}

/**
 * Returns the row with the given aim. The row gets no aim if `aim` is undefined, or if the shard is already
 * there.
 */
export function withAim<Row extends Assignment>(row: Row, aim: Aim | undefined): Row {
  // A spread that adds a field takes V8 several times as long, and a layout may aim a million rows.
  if (aim !== undefined && (row.move !== null || !isAt(row, aim))) return Object.assign({}, row, { aim });
  if (row.aim === undefined) return row;
  const { aim: _aim, ...arrived } = row;
  return arrived as Row;
}

function isAt({ leader, replicas }: Assignment, aim: Aim): boolean {
  const hasCopies =
    replicas.length === aim.replicas.length && replicas.every((id) => aim.replicas.includes(id));
  return leader === aim.leader && hasCopies;
}

/** The leader and the copies once the move in flight has finished. */
export function afterMove({ leader, replicas, move }: Assignment): Omit<Aim, 'reason'> {
  return {
    leader: move?.role === 'leader' ? move.to : leader,
    replicas: replicas.filter((id) => id !== move?.drops),
  };
}

/**
 * Ranks a copy by how readily its shard gives it up: 0 for a lost copy, 1 for a copy on a broker that it must
 * leave, 2 for a copy that may lack records, and 3 for a healthy copy.
 */
export function rankCopyHealth(row: Assignment, id: string, brokers: BrokerTable, rules: Ruled): number {
  if (whyLeaves(brokers.get(id), rules) !== null) return isServing(brokers.get(id)) ? 1 : 0;
  return isComplete(row, id) ? 3 : 2;
}

/**
 * Plans the moves that take a row to its aim, starting after the move in flight. Each new copy is made only
 * once.
 */
export function planRoute(row: Assignment, brokers: BrokerTable, rules: Ruled): Leg[] {
  const { aim } = row;
  if (aim === undefined) return [];
  const today = row.move === null ? row : afterMove(row);
  const legs = Array.from(exchanges(row, today, aim, brokers, rules), ([from, to]): Leg => {
    const reason =
      to === null ? 'surplus' : copyReason(aim, from === null ? undefined : brokers.get(from), rules);
    return { role: 'follower', from, to, drops: from, reason, adds: to !== null };
  });
  if (today.leader === aim.leader) return legs;
  const reason = handOverReason(aim, brokers.get(today.leader), rules);
  return withHandOver(legs, reason, { row, today, aim }, brokers);
}

/** Adds the hand-over to the moves of a shard's copies. */
function withHandOver(
  legs: readonly Leg[],
  reason: Reason,
  { row, today, aim }: { row: Assignment; today: Omit<Aim, 'reason'>; aim: Aim },
  brokers: BrokerTable,
): Leg[] {
  const { leader } = today;
  const handOver: Leg = { role: 'leader', from: leader, to: aim.leader, drops: null, reason, adds: false };

  // As a rule, one move both copies the shard to its new leader and hands it over. There are two exceptions.
  const copy = legs.find(({ to }) => to === aim.leader);
  if (copy !== undefined && mustCopyFirst(copy, handOver, aim)) return [...legs, handOver];
  // Only the balance of copies may cost a zone. So a copy that loses a zone keeps its own reason, and is not
  // merged into the hand-over.
  if (copy !== undefined && isOptional(reason) && costsZone(copy, today.replicas, brokers)) {
    const others = legs.filter((leg) => leg !== copy);
    return copy.drops === leader ? [{ ...copy, role: 'leader' }, ...others] : [copy, handOver, ...others];
  }
  // If the new leader has its copy already, the hand-over takes a drop along instead: that of the old leader's
  // copy, or one that a failed attempt has left. The shard then loses that copy only at the cut-over.
  const merged = copy ?? legs.find(({ from, to }) => to === null && (from === leader || row.failedMoves > 0));
  const first = { ...handOver, drops: merged?.drops ?? null, adds: copy !== undefined };
  return [first, ...legs.filter((leg) => leg !== merged)];
}

/** Returns why the present leader of a shard hands it over. */
function handOverReason(aim: Aim, leader: Broker | undefined, rules: Ruled): Reason {
  if (!isLive(leader) || whyLeadsNothing(leader) !== null) return 'drain';
  return whyLeaves(leader, rules) ?? (aim.reason === 'load' ? 'load' : 'balance');
}

/** Whether the copy to the new leader must be a move of its own, which comes before the hand-over. */
function mustCopyFirst(copy: Leg, { from, reason }: Leg, aim: Aim): boolean {
  // A copy that is needed anyway must not wait for the approval of the hand-over.
  if (isOptional(reason) && !isOptional(copy.reason)) return true;
  // A hand-over for load never makes a copy itself, unless the old leader gives its copy up too.
  return reason === 'load' && aim.replicas.includes(from!);
}

function costsZone({ to, drops }: Leg, replicas: readonly string[], brokers: BrokerTable): boolean {
  if (to === null || drops === null || zoneOf(to, brokers) === zoneOf(drops, brokers)) return false;
  return zonesOf([to, ...replicas.filter((id) => id !== drops)], brokers) < zonesOf(replicas, brokers);
}

function copyReason(aim: Aim, from: Broker | undefined, rules: Ruled): Reason {
  return (
    (isOptional(aim.reason) ? null : whyLeaves(from, rules)) ?? (aim.reason === 'zone' ? 'zone' : 'level')
  );
}

/** Why a copy cannot stay on a broker, or `null`. */
function whyLeaves(broker: Broker | undefined, rules: Ruled): Reason | null {
  if (broker === undefined || !isServing(broker)) return 'restore';
  if (!isLive(broker)) return 'drain';
  return mayHold(broker, rules) ? null : 'constraint';
}

type Exchange = readonly [from: string | null, to: string | null];

/**
 * Pairs each leaving copy with a new copy. Pairs within one zone are formed first, so that the shard keeps
 * its zones while it moves.
 */
function exchanges(
  row: Assignment,
  { leader, replicas }: Omit<Aim, 'reason'>,
  aim: Aim,
  brokers: BrokerTable,
  rules: Ruled,
): Exchange[] {
  const leaving = replicas.filter((id) => !aim.replicas.includes(id));
  const joining = aim.replicas.filter((id) => !replicas.includes(id));
  if (leaving.length === 1 && joining.length === 1) return [[leaving[0]!, joining[0]!]];
  // The healthiest copies are paired first. The copies that are left over are dropped without a replacement.
  leaving.sort((a, b) => rankCopyHealth(row, b, brokers, rules) - rankCopyHealth(row, a, brokers, rules));
  const pairs: Exchange[] = [];
  const pair = (fits: (from: string, to: string) => boolean): void => {
    for (const from of leaving.splice(0)) {
      const at = joining.findIndex((to) => fits(from, to));
      if (at < 0) leaving.push(from);
      else pairs.push([from, joining.splice(at, 1)[0] ?? null]);
    }
  };
  const shareZone = (from: string, to: string): boolean => zoneOf(from, brokers) === zoneOf(to, brokers);
  const lead = (from: string, to: string): boolean => from === leader && to === aim.leader;
  pair((from, to) => lead(from, to) && shareZone(from, to));
  pair(shareZone);
  pair(lead);
  pair(() => true);
  const surplus = leaving.reverse().map((from): Exchange => [from, null]);
  return [...joining.map((to): Exchange => [null, to]), ...pairs, ...surplus];
}

/** Returns the row without the optional moves of its aim. A move in flight still finishes. */
export function withoutOptional<Row extends Assignment>(row: Row, brokers: BrokerTable, rules: Ruled): Row {
  const route = planRoute(row, brokers, rules);
  let { leader, replicas } = afterMove(row);
  const needed = route.filter(({ reason }) => !isOptional(reason));
  if (needed.length === route.length) return row;
  for (const { role, to, drops, adds } of needed) {
    if (role === 'leader') leader = to ?? leader;
    if (drops !== leader) replicas = replicas.filter((id) => id !== drops);
    if (adds && to !== null) replicas = [...replicas, to];
  }
  return withAim(row, needed[0] && { leader, replicas, reason: needed[0].reason });
}
