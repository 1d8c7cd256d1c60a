// Decides which shards without a leader or a successor take part in a layout, and lists the others with a reason.
// Example: three brokers have room for two more copies each. Of three new shards with three copies, two are admitted,
// and the third is listed as `no_room`.
import {
  computeArrivals,
  hasFailed,
  holdersOf,
  type Arrivals,
  type Resource,
  type PlacementSnapshot,
  type WaitingRow,
} from '../../model/index.ts';
import type { BrokerTable } from '../input/brokers.ts';
import { EMPTY, IDLE, LEADERLESS, type LayoutInput } from '../input/input.ts';
import type { Shards } from '../input/shards.ts';
import { memoized } from './targets.ts';

const NO_WORKER = 'no worker of its resource is running';
const SOON = 'heard again or declared down within seconds';

/** The shards that a layout leaves waiting, each with its reason. */
export class WaitList {
  readonly waiting: WaitingRow[] = [];
  readonly unplaceable: WaitingRow[] = [];
  readonly #shards: Shards;

  constructor(shards: Shards) {
    this.#shards = shards;
  }

  add(as: 'waiting' | 'unplaceable', s: number, reason: string, detail: string): void {
    this[as].push({ shard: this.#shards.key(s), reason, detail });
  }
}

export interface AdmissionResult {
  readonly admitted: LayoutInput;
  readonly waits: WaitList;
}

/**
 * Decides which shards take part in the layout, and lists the others as waiting.
 *
 * @param reserves - whether to also admit new shards that fit only after other copies have moved
 */
export function admit(input: LayoutInput, { reserves = false } = {}): AdmissionResult {
  const admission = new Admission(input);
  const { cluster, waits } = admission;
  const { shards, state } = cluster;
  const idle: number[] = [];
  for (let s = state.indexOf(IDLE); s >= 0; s = state.indexOf(IDLE, s + 1)) idle.push(s);

  // Shards that have lost their leader come first, so they get the room that is left before new shards do.
  for (const s of idle) {
    const row = shards.rows[s];
    if (row !== undefined && row.parked === undefined) admission.admitLeaderless(s);
  }
  const withoutRoom = admission.admitNew(idle.filter((s) => shards.rows[s] === undefined));

  const reserved = reserves ? fittingLater(cluster, withoutRoom) : [];
  for (const s of reserved) state[s] = EMPTY;
  const { expiresAtMs } = admission;
  return { admitted: cluster.with({ reserved: new Set(reserved), expiresAtMs }), waits };
}

/** One run of `admit`. A shard is admitted by changing its state from IDLE, and otherwise gets a row in `waits`. */
class Admission {
  readonly cluster: LayoutInput;
  readonly waits: WaitList;
  /** When the layout must be computed again, because a shard has then waited long enough for brokers. */
  expiresAtMs: number;
  /** Whether the cap of some broker could be reached. If not, every shard fits. */
  readonly #isTight: boolean;
  readonly #settlingByResource = new Map<number, Settling | null>();
  /** Returns the brokers of a pool that take copies, and that were heard within their lease. */
  readonly #heardIn = memoized((pool: BrokerTable) => pool.open.filter((b) => this.cluster.heard[b] === 1));
  /** Returns whether some broker of a pool could lead a new shard now. */
  readonly #hasLeaderFor = memoized((pool: BrokerTable) =>
    this.#heardIn(pool).some((b) => this.cluster.free[b]! > 0),
  );

  constructor(input: LayoutInput) {
    this.cluster = input.draft();
    this.waits = new WaitList(input.shards);
    this.expiresAtMs = input.expiresAtMs;
    const { brokers, free, shards } = this.cluster;
    this.#isTight = brokers.liveList.some((b) => free[b]! < shards.count);
  }

  /** Decides about a placed shard that has neither a leader nor a successor. */
  admitLeaderless(s: number): void {
    const { cluster, waits } = this;
    if (cluster.shards.resource(s).durable) return listUnavailable(cluster, s, waits);
    const settling = this.#findSettling(s);
    if (settling !== null && this.#wasScaledToZero(s, settling)) return this.#waitFor(settling, s);
    const heard = this.#heardIn(cluster.pool(s));
    if (heard.length > 0 && !this.#isTight) cluster.state[s] = EMPTY;
    else admitEphemeral(cluster, s, heard, waits);
  }

  /** Admits the new shards that fit. Returns the shards that lack nothing but room. */
  admitNew(shards: readonly number[]): number[] {
    const { cluster } = this;
    const { state } = cluster;
    const doubtful: number[] = [];
    for (const s of shards) {
      const settling = this.#findSettling(s);
      if (settling !== null) this.#waitFor(settling, s);
      else if (!this.#isTight && this.#hasLeaderFor(cluster.pool(s))) state[s] = EMPTY;
      else doubtful.push(s);
    }
    const leadable = doubtful.filter((s) => this.#hasLeaderFor(cluster.pool(s)));
    for (const s of fitting(cluster, cluster.free, leadable)) state[s] = EMPTY;
    return this.#refuse(doubtful.filter((s) => state[s] !== EMPTY));
  }

  /** Lists new shards with the reason why they are not placed. Returns those that lack nothing but room. */
  #refuse(shards: readonly number[]): number[] {
    const { cluster } = this;
    const explain = memoized((pool: BrokerTable) => explainRefusal(cluster, pool, this.#hasLeaderFor(pool)));
    const withoutRoom: number[] = [];
    for (const s of shards) {
      const { as, reason, detail } = explain(cluster.pool(s));
      this.waits.add(as, s, reason, detail);
      if (reason === 'no_room' && this.#heardIn(cluster.pool(s)).length > 0) withoutRoom.push(s);
    }
    return withoutRoom;
  }

  /**
   * Whether the shard's last owner was gone before the current workers began to arrive. The shard then waits
   * for the new fleet, as in a cold start.
   */
  #wasScaledToZero(s: number, { beganAtMs }: Settling): boolean {
    const { brokers, shards } = this.cluster;
    const goneAtMs = brokers.rows[brokers.indexOf(shards.rows[s]!.leader)]?.downSinceMs ?? Infinity;
    return goneAtMs < (beganAtMs ?? -Infinity);
  }

  /** Returns why the shard's resource still waits for brokers to arrive, or `null` if it does not. */
  #findSettling(s: number): Settling | null {
    const { snapshot, pools, shards } = this.cluster;
    const r = shards.resourceOf[s]!;
    if (!this.#settlingByResource.has(r))
      this.#settlingByResource.set(r, findSettling(snapshot, pools[r]!, shards.resources[r]!));
    return this.#settlingByResource.get(r)!;
  }

  #waitFor({ placesAtMs, detail }: Settling, s: number): void {
    this.expiresAtMs = Math.min(this.expiresAtMs, placesAtMs);
    this.waits.add('waiting', s, 'settling', detail);
  }
}

/** Returns the refused shards that would fit if all copies could be rearranged freely. */
function fittingLater(cluster: LayoutInput, refused: readonly number[]): number[] {
  if (refused.length === 0) return [];
  const { brokers, state, copies } = cluster;
  const idle = brokers.counts();
  state.forEach((own, s) => own === IDLE && copies.tally(idle, s, s + 1));
  const active = [...state.keys()].filter((s) => state[s] !== IDLE);
  const capacity = brokers.cap.map((most, b) => most - idle[b]!);
  const fit = fitting(cluster, capacity, [...active, ...refused]);
  return active.every((s) => fit.has(s)) ? refused.filter((s) => fit.has(s)) : [];
}

/**
 * Returns the shards that fit into the given capacity of each broker. The pool with the fewest brokers is
 * served first.
 */
function fitting(cluster: LayoutInput, capacity: Int32Array, shards: readonly number[]): Set<number> {
  const free = capacity.slice();
  const fit = new Set<number>();
  const byPool = new Map(cluster.pools.map((pool) => [pool, [] as number[]]));
  for (const s of shards) byPool.get(cluster.pool(s))!.push(s);
  const turns = [...byPool]
    .filter(([, own]) => own.length > 0)
    .sort(([a], [b]) => a.open.length - b.open.length);
  turns.forEach(([pool, own], turn) => {
    const open = [...pool.open];
    const room = new Capacity(open.map((b) => free[b]!));
    for (const s of own) {
      const copies = Math.min(
        cluster.shards.resource(s).replicationFactor - cluster.closedCopies(s).length,
        open.length,
      );
      if (copies > 0 && !room.admit(copies)) continue;
      fit.add(s);
      if (copies <= 0 || turn === turns.length - 1) continue;
      // If the shards fit at all, they fit on the emptiest brokers (Ryser, 1957). Charge those brokers, and
      // leave the rest to the later pools.
      for (const b of open.sort((x, y) => free[y]! - free[x]!).slice(0, copies)) free[b]!--;
    }
  });
  return fit;
}

/**
 * Admits an ephemeral shard without a leader while some brokers are near their caps. The shard goes to a
 * broker that has a copy or ample room. Failing that, it reserves a free place on the broker with the most
 * room.
 */
function admitEphemeral(cluster: LayoutInput, s: number, heard: readonly number[], waits: WaitList): void {
  const { copies, free, shards } = cluster;
  const brokers = cluster.pool(s);
  const able = brokers.best([
    ...heard.filter((b) => copies.has(s, b) || free[b]! >= shards.count),
    ...[...brokers.closed, ...brokers.excluded].filter((b) => copies.has(s, b) && cluster.heard[b] === 1),
  ]);
  if (able.length === 0) {
    const [roomiest] = heard.filter((b) => free[b]! > 0).sort((a, b) => free[b]! - free[a]!);
    if (roomiest === undefined) {
      const detail = `${shards.rows[s]?.leader} led it and does not serve; no live broker has free capacity`;
      if (brokers.lacksWorkers) return waits.add('waiting', s, 'no_worker', NO_WORKER);
      return waits.add('unplaceable', s, brokers.open.length > 0 ? 'no_room' : 'no_live_broker', detail);
    }
    free[roomiest]!--;
    able.push(roomiest);
    copies.broker[copies.positionOf(s, brokers.indexOf(shards.rows[s]!.leader))] = roomiest;
  }
  cluster.state[s] = LEADERLESS;
  cluster.successors.set(s, able);
}

function listUnavailable(cluster: LayoutInput, s: number, waits: WaitList): void {
  const { brokers } = cluster;
  const row = cluster.shards.rows[s]!;
  const { leader, replicas } = row;
  const complete = holdersOf(row);
  const named = (ids: readonly string[]): string =>
    ids.map((id) => `${id} (${brokers.lifecycle(brokers.indexOf(id))})`).join(', ');
  const unheard = complete.filter((id) => brokers.serving[brokers.indexOf(id)] === 1);
  if (unheard.length > 0) {
    const detail = `${named([leader])} led it; ${unheard.join(', ')} could lead but was not heard within its lease: it is ${SOON}`;
    return waits.add('waiting', s, 'copies_unheard', detail);
  }
  const failed = replicas.filter((id) => hasFailed(row, id));
  const behind = replicas.filter((id) => !complete.includes(id) && !failed.includes(id));
  const parts = [
    ...failed.map((id) => `the copy on ${id} has failed`),
    `${named(complete) || 'no copy'} ${complete.length > 1 ? 'have' : 'has'} all records`,
    ...(behind.length > 0 ? [`${named(behind)} may be behind`] : []),
    'it waits for a complete copy, or for an operator to adopt another (`evenkeel shard adopt`) or abandon the shard',
    // A restore leaves no copy in sync until the brokers have shown their disks.
    ...(row.inSync.length === 0
      ? ['after a restore, first wait for the brokers that `evenkeel cluster health` names']
      : []),
  ];
  waits.add('unplaceable', s, 'only_copy_unavailable', parts.join('; '));
}

/** Returns the reason to report for the new shards of a pool that are not placed. */
function explainRefusal(
  { brokers: all, free }: LayoutInput,
  brokers: BrokerTable,
  mayLead: boolean,
): { as: 'waiting' | 'unplaceable'; reason: string; detail: string } {
  const { open, rows, cap } = brokers;
  if (brokers.lacksWorkers) return { as: 'waiting', reason: 'no_worker', detail: NO_WORKER };
  if (open.length === 0) {
    const each = rows.map(({ id }, b) => `${id} ${brokers.stateText(b)}`).join(', ');
    const detail =
      each === ''
        ? 'no broker has registered'
        : `no broker ${all.liveList.length === 0 ? 'is live' : 'may take it'}: ${each}`;
    return { as: 'unplaceable', reason: 'no_live_broker', detail };
  }
  if (!mayLead && open.some((b) => free[b]! > 0)) {
    const detail = `no broker with free capacity was heard within its lease; each is ${SOON}`;
    return { as: 'waiting', reason: 'brokers_unheard', detail };
  }
  const capped = open.filter((b) => rows[b]!.maxShards !== null);
  const used = capped.map((b) => `${brokers.id(b)} has ${cap[b]! - free[b]!} of maxShards ${cap[b]}`);
  const detail = `each of its copies needs a broker with free capacity after the shards before it: ${used.join(', ')}`;
  return { as: 'unplaceable', reason: 'no_room', detail };
}

/** Why the shards of a resource wait for brokers, and until when. */
interface Settling extends Arrivals {
  readonly detail: string;
}

function findSettling(
  snapshot: PlacementSnapshot,
  brokers: BrokerTable,
  resource: Resource,
): Settling | null {
  const live = brokers.liveList.map((b) => brokers.rows[b]!);
  const arrivals = computeArrivals(resource, live, snapshot);
  if (snapshot.nowMs >= arrivals.placesAtMs) return null;
  const { replicationFactor: factor } = resource;
  const why =
    live.length < factor
      ? `only ${live.length} of ${factor} brokers are live`
      : 'brokers are still registering';
  return { ...arrivals, detail: `${why}; it waits for them until ${arrivals.placesAtMs} ms of cluster time` };
}

/**
 * Decides which new shards fit, given that the copies of a shard need distinct brokers. The test is the
 * Gale-Ryser condition: for every k, the k shards with the most copies need no more copies than the brokers
 * can take of k shards.
 */
export class Capacity {
  /** The brokers' free capacities in descending order, without the capacities that `#given` has used up. */
  readonly #free: number[];
  /** `#given[k]` is the most copies that the brokers can take of k shards. */
  readonly #given = [0];
  /** `#admitted[n]` is the number of admitted shards with n copies. */
  readonly #admitted: number[] = [];

  constructor(free: readonly number[]) {
    this.#free = free.toSorted((a, b) => b - a);
  }

  /**
   * Admits a shard with this many copies if it fits beside all shards admitted before. Returns whether it
   * did.
   */
  admit(copies: number): boolean {
    while ((this.#free.at(-1) ?? Infinity) < this.#given.length) this.#free.pop();
    this.#given.push(this.#given.at(-1)! + this.#free.length);
    // `#given` is concave, so the condition needs testing only at each k where the number of copies per shard
    // changes.
    for (let each = Math.max(copies, this.#admitted.length), k = 0, needed = 0; each > 0; each--) {
      const count = (this.#admitted[each] ?? 0) + Number(each === copies);
      k += count;
      needed += each * count;
      if (needed > this.#given[k]!) return false;
    }
    this.#admitted[copies] = (this.#admitted[copies] ?? 0) + 1;
    return true;
  }
}
