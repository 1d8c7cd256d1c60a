// Tracks the bytes on every broker while the disk stage exchanges copies.
// Example: b1 hands b3 a shard of 1 GB. Handing over a shard of 199 GB of the same stream instead keeps every
// count and zone.
import type { LayoutInput } from '../input/input.ts';
import type { Places } from '../input/sets.ts';
import { Exchanges } from '../rules/exchanges.ts';
import type { Targets } from '../rules/targets.ts';
import { bytesOn, byteShares } from './shares.ts';

/** A gain below this fraction of all bytes may be a rounding error. */
const NOISE = 1e-12;

export class Disks extends Exchanges {
  /** The bytes on each broker. A broker whose `share` is 0 takes no part in exchanges. */
  readonly bytes: Float64Array;
  readonly share: Float64Array;
  /** The size of each shard, in bytes. */
  readonly sizes: Float64Array;
  constructor(cluster: LayoutInput, targets: Targets, places: Places) {
    super(cluster, targets, places);
    const { copies } = this;
    this.sizes = cluster.shards.sizes;
    this.bytes = bytesOn(cluster, copies, this.sizes);
    this.share = byteShares(cluster, targets, copies);
  }

  /** A broker's bytes divided by its share. */
  fullness(b: number): number {
    return this.bytes[b]! / this.share[b]!;
  }

  /** Returns the open brokers that have a share of the bytes, the emptiest first. */
  byFullness(): number[] {
    const brokers = this.cluster.brokers.open.filter((b) => this.share[b]! > 0);
    return brokers.sort((a, b) => this.fullness(a) - this.fullness(b) || a - b);
  }

  /** The highest `fullness` of any broker. */
  get fullest(): number {
    return this.share.reduce((most, own, b) => (own > 0 ? Math.max(most, this.fullness(b)) : most), 0);
  }

  /** The smallest gain that cannot be a rounding error. */
  get noise(): number {
    return NOISE * this.share.reduce((sum, own) => sum + own, 0);
  }

  override move(position: number, to: number): void {
    const s = this.shardOf[position]!;
    const from = this.copies.broker[position]!;
    super.move(position, to);
    this.bytes[from]! -= this.sizes[s]!;
    this.bytes[to]! += this.sizes[s]!;
  }

  override mayMove(position: number, to: number): boolean {
    return (
      this.share[this.copies.broker[position]!]! > 0 && this.share[to]! > 0 && super.mayMove(position, to)
    );
  }
}
