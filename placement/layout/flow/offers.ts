import { CostTable, type FlowProblem } from './problem.ts';

/**
 * What it costs to move one position into each group of brokers. Bounds, potentials and paths read a position's
 * arcs through this table. The move to a broker `b` costs the entry of its group, plus `ShardCosts.at(b)`.
 * A forbidden group has an infinite major cost, and its minor costs mean nothing.
 */
export class Offers extends CostTable {
  /** For each group, a lower bound of the whole minor cost of a move to a broker that the shard does not know. */
  readonly least: Float64Array;
  readonly #problem: FlowProblem;
  /** The groups that have a broker. No move leads into any other group. */
  readonly #groups: Int32Array;

  constructor(problem: FlowProblem) {
    super(problem.groups.length);
    this.least = new Float64Array(problem.groups.length);
    this.#problem = problem;
    this.#groups = Int32Array.from(new Set(problem.groupOf));
    this.major.fill(Infinity);
  }

  /**
   * Fills the table for the position that the selected shard has on the broker `from`.
   *
   * @param major - with `minor`, a cost to add to every entry, such as the potential at which the arcs begin
   */
  read(from: number, major: number, minor: number): void {
    const { costs, groupOf, effort } = this.#problem;
    effort.steps++;
    const own = groupOf[from]!;
    const withoutPosition = minor - costs.at(from);
    for (let i = 0; i < this.#groups.length; i++) {
      const group = this.#groups[i]!;
      this.major[group] = major + costs.shift(own, group);
      if (this.major[group] === Infinity) continue;
      const shifted = withoutPosition + costs.shiftMinor(own, group);
      this.minor[group] = shifted;
      this.least[group] = shifted + costs.nonReplica(group);
    }
  }
}
