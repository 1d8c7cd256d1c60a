import { compareStrings, hashHigh, isServing, type Broker, type Lifecycle } from '../model/index.ts';
import { NO_CAP } from './shares.ts';

/** The group of all brokers that do not share their zone with another live broker. */
export const SOLO = 0;
/** The group of `Brokers.nowhere`. */
export const VACANT = 1;

/** The brokers of a snapshot, sorted by id. Elsewhere a broker is its index here. */
export class Brokers {
  readonly rows: readonly Broker[];
  /** The index after the last broker. It has the seats that no broker takes, and an entry in every array. */
  readonly nowhere: number;
  readonly weight: Int32Array;
  readonly cap: Int32Array;
  readonly hash: Int32Array;
  /** 1 if the broker may lead shards and have copies: it is live and not asked to drain. */
  readonly live: Uint8Array;
  /** 1 if the broker is live or draining. */
  readonly serving: Uint8Array;
  /** The first broker of the same zone. A broker without a zone is a zone of its own. */
  readonly zone: Int32Array;
  readonly liveList: readonly number[];
  /** The live brokers of each zone that has some. */
  readonly zones: readonly (readonly number[])[];
  /** SOLO, VACANT, then each zone with several live brokers. Zone rules treat the brokers of a group alike. */
  readonly groups: readonly (readonly number[])[];
  readonly groupOf: Int32Array;
  readonly #index: ReadonlyMap<string, number>;

  constructor(brokers: readonly Broker[]) {
    const rows = (this.rows = brokers.toSorted((a, b) => compareStrings(a.id, b.id)));
    const column = (of: (row: Broker, b: number) => number, nowhere: number): Int32Array =>
      new Int32Array([...rows.map(of), nowhere]);
    this.nowhere = rows.length;
    this.#index = new Map(rows.map((row, b) => [row.id, b]));
    if (this.#index.size !== rows.length) throw new Error('two brokers have the same id');
    this.weight = column((row) => row.weight, 1);
    this.cap = column((row) => row.maxShards ?? NO_CAP, NO_CAP);
    this.hash = column((row) => hashHigh(row.id), 0);
    this.live = new Uint8Array(column((row) => Number(row.lifecycle === 'live' && !row.drain), 0));
    this.serving = new Uint8Array(column((row) => Number(isServing(row)), 0));
    const names = rows.map((row) => row.zone);
    this.zone = column(({ zone }, b) => (zone === null ? b : names.indexOf(zone)), this.nowhere);
    this.liveList = [...rows.keys()].filter((b) => this.live[b] === 1);
    const members = rows.map((): number[] => []);
    for (const b of this.liveList) members[this.zone[b]!]!.push(b);
    this.zones = members.filter((zone) => zone.length > 0);
    const solo = members.filter((zone) => zone.length === 1).flat();
    this.groups = [solo, [this.nowhere], ...members.filter((zone) => zone.length > 1)];
    this.groupOf = this.counts();
    this.groups.forEach((group, i) => group.forEach((b) => (this.groupOf[b] = i)));
  }

  /** Returns a zero for every broker. */
  counts(): Int32Array {
    return new Int32Array(this.nowhere + 1);
  }

  find(id: string): number | undefined {
    return this.#index.get(id);
  }

  /** @throws {Error} If the snapshot has no such broker; assignments never name one. */
  indexOf(id: string): number {
    const b = this.#index.get(id);
    if (b === undefined) throw new Error(`the snapshot has no broker ${id}`);
    return b;
  }

  id(b: number): string {
    return this.rows[b]!.id;
  }

  zoneName(b: number): string {
    return this.rows[b]!.zone ?? this.id(b);
  }

  isDraining(b: number): boolean {
    return this.serving[b] === 1 && this.live[b] === 0;
  }

  /** The lifecycle to show people: a live broker that is asked to drain is draining. */
  lifecycle(b: number): Lifecycle {
    return this.isDraining(b) ? 'draining' : this.rows[b]!.lifecycle;
  }
}
