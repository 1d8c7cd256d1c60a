import {
  compareStrings,
  hashText,
  hasWorkerLabel,
  isLive,
  isServing,
  LabelIndex,
  type Broker,
} from '../../model/index.ts';
import { NO_CAP } from './shares.ts';

/**
 * The facts about brokers that no rule of a resource changes. All pools of a `BrokerTable` share them, and
 * that class describes them.
 */
export class BrokerColumns {
  readonly rows: readonly Broker[];
  readonly index: ReadonlyMap<string, number>;
  readonly labels: LabelIndex;
  readonly inWhole: Int32Array;
  /** The reverse of `inWhole`, or `null` if these are all brokers. */
  readonly fromWhole: ReadonlyMap<number, number> | null;
  readonly weight: Int32Array;
  readonly cap: Int32Array;
  readonly hash: Int32Array;
  readonly serving: Uint8Array;
  readonly zone: Int32Array;
  readonly groups: readonly (readonly number[])[];
  readonly groupOf: Int32Array;
  /** All live brokers, zone by zone. */
  readonly liveByZone: readonly number[];
  readonly hasWorkers: boolean;
  readonly hasUnreachable: boolean;

  /** @param whole - the columns of all brokers, if these are only some of them */
  constructor(brokers: readonly Broker[], whole?: BrokerColumns) {
    const rows = (this.rows = brokers.toSorted((a, b) => compareStrings(a.id, b.id)));
    const nowhere = rows.length;
    this.index = new Map(rows.map((row, b) => [row.id, b]));
    if (this.index.size !== rows.length) throw new Error('two brokers have the same id');
    this.labels = new LabelIndex(rows);
    this.inWhole = this.column(({ id }, b) => whole?.index.get(id) ?? b, whole?.rows.length ?? nowhere);
    this.fromWhole = whole === undefined ? null : new Map(Array.from(this.inWhole, (b, own) => [b, own]));
    this.weight = this.column((row) => row.weight, 1);
    this.cap = this.column((row) => row.maxShards ?? NO_CAP, NO_CAP);
    this.hash = this.column((row) => hashText(row.id), 0);
    this.serving = new Uint8Array(this.column((row) => Number(isServing(row)), 0));
    const names = rows.map((row) => row.zone);
    this.zone = this.column(({ zone }, b) => (zone === null ? b : names.indexOf(zone)), nowhere);
    const zones = this.byZone([...rows.keys()].filter((b) => isLive(rows[b])));
    this.liveByZone = zones.flat();
    const solo = zones.filter((zone) => zone.length === 1).flat();
    this.groups = [solo, [nowhere], ...zones.filter((zone) => zone.length > 1)];
    this.groupOf = new Int32Array(nowhere + 1);
    this.groups.forEach((group, i) => group.forEach((b) => (this.groupOf[b] = i)));
    this.hasWorkers = rows.some(({ labels }) => hasWorkerLabel(labels));
    this.hasUnreachable = rows.some(({ unreachable }) => unreachable);
  }

  /** Returns a value for each broker, followed by the value for `nowhere`. */
  column(of: (row: Broker, b: number) => number, nowhere: number): Int32Array {
    const values = new Int32Array(this.rows.length + 1).fill(nowhere);
    this.rows.forEach((row, b) => (values[b] = of(row, b)));
    return values;
  }

  /** Groups the given brokers by zone, in the order of the zones' indexes. */
  byZone(among: readonly number[]): number[][] {
    const zones = new Map<number, number[]>();
    for (const b of among) {
      const members = zones.get(this.zone[b]!);
      if (members === undefined) zones.set(this.zone[b]!, [b]);
      else members.push(b);
    }
    return [...zones].sort(([a], [b]) => a - b).map(([, members]) => members);
  }
}
