// Levels a small group by trying every choice of leaders that keeps the counts (branch and bound). It finds the best
// loads that exist, and then the fewest hand-overs that come near enough to them.
// Example: the best loads are 900, 52 and 48, and the tolerance is 10 %. The first broker is set aside with a shard of
// 880. Then any choice will do whose loads, in order, are at most 968, 55 and 55.
import { NONE } from '../input/sets.ts';
import { compareObjectives } from '../rules/objective.ts';
import { Group } from './group.ts';
import { MIN_GAIN, type Leaderships, type Quota } from './leaderships.ts';

/** Twelve shards with three copies each. The counts rule out most choices early. */
const MOST_CHOICES = 3 ** 12;

/** A broker that may lead a shard. */
interface Option {
  readonly broker: number;
  readonly moves: number;
  readonly quotas: readonly Quota[];
}

/**
 * Rates a choice, or the beginning of one: lower is better, and `null` rules it out. The rating must not get better when
 * further shards are chosen.
 *
 * @param levels The brokers' loads for each unit of weight, the highest first.
 */
type Rating = (levels: readonly number[], moves: number) => readonly number[] | null;

/**
 * @param limit The highest ratio of a load to its share that is within the tolerance.
 * @returns `false` if the group is too large. Nothing has changed then.
 */
export function levelExhaustively(state: Leaderships, members: readonly number[], limit: number): boolean {
  const shards: number[] = [];
  let count = 1;
  for (const s of members.flatMap((b) => state.totals[b]!.shards)) {
    const { length } = state.optionsOf(s);
    count *= length;
    if (count > MOST_CHOICES) return false;
    if (length > 1) shards.push(s);
  }
  if (new Group(state, members).busiestAbove(limit) === NONE) return true;
  shards.sort((s, t) => state.load[t]! - state.load[s]! || s - t);
  const choices = new Choices(state, shards);
  const apply = (leaders: readonly number[]): void =>
    leaders.forEach((b, i) => state.handOver(shards[i]!, b));
  const present = shards.map((s) => state.leader[s]!);
  const before = choices.levels(state.carried);
  apply(choices.best((levels) => levels));
  const allowed = allowedLevels(state, members, limit);
  const most = choices.brokers.map((b) => allowed.get(b)!).sort((a, b) => b - a);
  const isAllowed = (levels: readonly number[]): boolean => levels.every((level, i) => level <= most[i]!);
  const fewest = (): readonly number[] =>
    choices.best((levels, moves) => (isAllowed(levels) ? [moves, ...levels] : null));
  apply(isAllowed(before) ? present : fewest());
  return true;
}

/** By broker: the most load for each unit of weight that is near enough to the present loads, which are the best. */
function allowedLevels(state: Leaderships, members: readonly number[], limit: number): Map<number, number> {
  const group = new Group(state, members);
  const allowed = new Map<number, number>();
  for (let b = group.busiestAbove(limit); b !== NONE; b = group.busiestAbove(limit)) {
    const load = state.carried[b]!;
    const tolerated = limit * group.leastLoad(b);
    allowed.set(b, (load <= tolerated ? tolerated : load + MIN_GAIN * group.leastLoad(b)) / state.weight[b]!);
    group.setAside(b);
  }
  const [busiest = 0] = allowed.values();
  for (const b of members.filter((each) => !allowed.has(each)))
    allowed.set(
      b,
      Math.max((limit * group.share(b)) / state.weight[b]!, state.lowersOnlyBusiest ? busiest : 0),
    );
  return allowed;
}

/** The choices of leaders for some shards. They do not depend on which of its options leads a shard now. */
class Choices {
  /** The brokers that may lead any of the shards. */
  readonly brokers: readonly number[];
  readonly #state: Leaderships;
  readonly #shards: readonly number[];
  /** By position in `#shards`. */
  readonly #options: readonly (readonly Option[])[];
  /** Copies of the counts and loads, with only the shards that have been chosen or cannot move. */
  readonly #quotas = new Map<Quota, Quota>();
  readonly #carried: Float64Array;

  constructor(state: Leaderships, shards: readonly number[]) {
    this.#state = state;
    this.#shards = shards;
    this.#carried = state.carried.slice();
    this.#options = shards.map((s) =>
      state
        .optionsOf(s)
        .toSorted((a, b) => a - b)
        .map((broker) => ({
          broker,
          moves: state.movesTo(s, broker),
          quotas: state.quotas(s, broker).map((quota) => this.#copyOf(quota)),
        })),
    );
    this.brokers = [...new Set(this.#options.flat().map(({ broker }) => broker))];
    for (const s of shards) {
      for (const quota of state.quotas(s, state.leader[s]!)) this.#copyOf(quota).count--;
      this.#carried[state.leader[s]!]! -= state.load[s]!;
    }
  }

  /** The loads of `brokers` for each unit of weight, the highest first. */
  levels(carried: Float64Array): number[] {
    return this.brokers.map((b) => carried[b]! / this.#state.weight[b]!).sort((a, b) => b - a);
  }

  /** Returns the leaders with the best rating, by position in the shards. Some choice must have a rating. */
  best(rate: Rating): readonly number[] {
    const chosen: number[] = [];
    let leaders: number[] = [];
    let toBeat: readonly number[] | null = null;
    const choose = (i: number, moves: number): void => {
      const rating = rate(this.levels(this.#carried), moves);
      if (rating === null || (toBeat !== null && compareObjectives(rating, toBeat) >= 0)) return;
      if (i === this.#shards.length) {
        if ([...this.#quotas.values()].some(({ count, floor }) => count < floor)) return;
        [leaders, toBeat] = [[...chosen], rating];
        return;
      }
      for (const option of this.#options[i]!) {
        if (option.quotas.some(({ count, ceiling }) => count >= ceiling)) continue;
        chosen[i] = option.broker;
        this.#count(i, option, 1);
        choose(i + 1, moves + option.moves);
        this.#count(i, option, -1);
      }
    };
    choose(0, 0);
    return leaders;
  }

  #count(i: number, { broker, quotas }: Option, sign: 1 | -1): void {
    this.#carried[broker]! += sign * this.#state.load[this.#shards[i]!]!;
    for (const quota of quotas) quota.count += sign;
  }

  /** A count that is outside floor and ceiling already may stay where it is. */
  #copyOf(quota: Quota): Quota {
    const { count, floor, ceiling } = quota;
    if (!this.#quotas.has(quota))
      this.#quotas.set(quota, { count, floor: Math.min(floor, count), ceiling: Math.max(ceiling, count) });
    return this.#quotas.get(quota)!;
  }
}
