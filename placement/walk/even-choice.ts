// Chooses an heir for each shard so that the leaders of each stream are as even as they can be, and among such choices the
// brokers' totals. "Even" means the least sum of 1/weight + 2/weight + … + leaders/weight over the brokers.
// An early choice may take the only heir of a later shard, and to repair that can take a chain of changes. Example: shard 0
// can go to b2 or b3, and shard 1 to b3 or b4. If b2 leads too many and b4 too few, both shards change, and b3 keeps its count.
// The costs are convex, so a choice that no chain improves is the best one.
import { entryOf, splitShard } from '../model/index.ts';
import type { LeaderCounts } from './leader-counts.ts';

export interface Candidate {
  readonly id: string;
  readonly weight: number;
}

interface Counted {
  readonly weight: number;
  leaders: number;
}

interface Broker extends Counted {
  readonly seats: Seat[];
}

/** One broker's part in one stream. */
interface Seat extends Counted {
  readonly broker: Broker;
  /** The shards that have chosen it. */
  readonly choices: Set<Choice>;
}

interface Choice {
  readonly options: readonly Seat[];
  seat: Seat;
}

/** A seat that a chain has reached, by a change of `choice`, or without one as another seat of the same broker. */
interface Link {
  readonly seat: Seat;
  readonly choice: Choice | null;
  readonly before: Link | null;
  /** What the chain has saved in this seat's stream, by taking a leader from the seat at which it entered that stream. */
  readonly saved: number;
}

const costOfLast = ({ leaders, weight }: Counted): number => leaders / weight;
const costOfNext = ({ leaders, weight }: Counted): number => (leaders + 1) / weight;
const fullestFirst = (a: Counted, b: Counted): number => costOfLast(b) - costOfLast(a);

/** Returns the heir of each shard. Of equally good heirs, an earlier one is preferred. `leaders` is not changed. */
export function chooseEvenly<Heir extends Candidate>(
  shards: readonly { readonly shard: string; readonly heirs: readonly Heir[] }[],
  leaders: LeaderCounts,
): Heir[] {
  const brokers = new Map<string, Broker>();
  const streams = new Map<string, Map<string, Seat>>();
  const choices = shards.map(({ shard, heirs }) => {
    const seats = entryOf(streams, splitShard(shard).resource, () => new Map<string, Seat>());
    const options = heirs.map(({ id, weight }) =>
      entryOf(seats, id, () => {
        const broker = entryOf(brokers, id, () => ({ weight, leaders: leaders.total(id), seats: [] }));
        const seat = { weight, leaders: leaders.beside(shard, id), broker, choices: new Set<Choice>() };
        broker.seats.push(seat);
        return seat;
      }),
    );
    const seat = options.reduce((a, b) =>
      (costOfNext(b) - costOfNext(a) || costOfNext(b.broker) - costOfNext(a.broker)) < 0 ? b : a,
    );
    const choice = { options, seat };
    sit(choice, seat);
    return choice;
  });
  for (const seats of streams.values()) evenStream([...seats.values()]);
  evenTotals([...brokers.values()]);
  return choices.map(({ options, seat }, i) => shards[i]!.heirs[options.indexOf(seat)]!);
}

/** What a fuller seat has searched in vain is of no use to an emptier one, so one sweep visits each seat once. */
function evenStream(seats: Seat[]): void {
  for (let hasChanged = true; hasChanged;) {
    hasChanged = false;
    const seen = new Map<Seat, number>();
    for (const seat of seats.sort(fullestFirst))
      if (shiftChain([seat], seen, (link) => costOfNext(link.seat) < link.saved)) hasChanged = true;
  }
}

/** A chain may pass through many streams, but leaves each as even as it was. */
function evenTotals(brokers: Broker[]): void {
  const keepsStream = ({ seat, saved }: Link): boolean => costOfNext(seat) === saved;
  for (let hasChanged = true; hasChanged;) {
    hasChanged = false;
    const seen = new Map<Seat, number>();
    const entered = new Set<Broker>();
    const enter = (broker: Broker): Seat[] =>
      entered.has(broker) ? [] : (entered.add(broker), broker.seats);
    for (const broker of brokers.sort(fullestFirst)) {
      const isEnd = (link: Link): boolean =>
        keepsStream(link) && costOfNext(link.seat.broker) < costOfLast(broker);
      const onward = (link: Link): Seat[] => (keepsStream(link) ? enter(link.seat.broker) : []);
      if (shiftChain(enter(broker), seen, isEnd, onward)) hasChanged = true;
    }
  }
}

/**
 * Searches breadth first for a chain from one of the seats to an end, and makes its changes. Returns whether it has found one.
 *
 * @param seen - the most that a chain had saved when it reached each seat. Only a chain that has saved more goes there again.
 * @param onward - the seats of other streams in which the chain may go on
 */
function shiftChain(
  starts: readonly Seat[],
  seen: Map<Seat, number>,
  isEnd: (link: Link) => boolean,
  onward: (link: Link) => readonly Seat[] = () => [],
): boolean {
  const queue: Link[] = [];
  const reach = (seat: Seat, saved: number, choice: Choice | null, before: Link | null): void => {
    if (saved <= (seen.get(seat) ?? 0)) return;
    seen.set(seat, saved);
    queue.push({ seat, saved, choice, before });
  };
  for (const seat of starts) reach(seat, costOfLast(seat), null, null);
  for (const link of queue) {
    if (isEnd(link)) {
      for (let at: Link | null = link; at !== null; at = at.before) if (at.choice) move(at.choice, at.seat);
      return true;
    }
    for (const choice of link.seat.choices)
      for (const seat of choice.options) reach(seat, link.saved, choice, link);
    for (const seat of onward(link)) reach(seat, costOfLast(seat), null, link);
  }
  return false;
}

function move(choice: Choice, to: Seat): void {
  const { seat } = choice;
  seat.choices.delete(choice);
  seat.leaders--;
  seat.broker.leaders--;
  sit(choice, to);
}

function sit(choice: Choice, seat: Seat): void {
  choice.seat = seat;
  seat.choices.add(choice);
  seat.leaders++;
  seat.broker.leaders++;
}
