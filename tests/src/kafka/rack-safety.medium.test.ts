import { expect, it } from 'vitest';
import { summaryText } from '../../../src/cli/commands/kafka/summary-text.ts';
import { EvenkeelError } from '../../../src/errors.ts';
import { assignTopic, readBrokers } from '../../../src/kafka/index.ts';
import { brokersText, describeText, onRacks, topic } from './support/clusters.ts';
import { Dice } from './support/dice.ts';
import { on, planOf, times } from './support/plans.ts';

type List = readonly number[];
const range = (count: number) => Array.from({ length: count }, (_, n) => n);

/** Two to five racks of unlike sizes, and one to six replicas. */
function drawCluster(dice: Dice, largestRack: number) {
  const rackNames = ['a', 'b', 'c', 'd', 'e'].slice(0, 2 + dice.below(4));
  const letters = rackNames.map((rack) => rack.repeat(1 + dice.below(largestRack))).join('');
  const factor = 1 + dice.below(Math.min(6, letters.length));
  const inRack = (list: List, rack: string) => list.filter((id) => letters[id - 1] === rack).length;
  const minInSync = 1 + dice.below(factor);
  return {
    ...{ rackNames, letters, factor, minInSync },
    ids: range(letters.length).map((n) => n + 1),
    fullest: (list: List) => Math.max(...rackNames.map((rack) => inRack(list, rack))),
    stopped: (lists: readonly List[], rack: string) =>
      lists.filter((list) => inRack(list, rack) > 0 && list.length - inRack(list, rack) < minInSync).length,
  };
}

function subsetsOf(ids: List, size: number): number[][] {
  if (size === 0) return [[]];
  return ids.flatMap((id, at) => subsetsOf(ids.slice(at + 1), size - 1).map((rest) => [id, ...rest]));
}

it("no default plan lets a rack's loss stop more partitions, unless a note has both numbers", () => {
  const seen = { planned: 0, refused: 0, warned: 0, withDownBroker: 0 };
  for (let seed = 1; seed <= 400; seed++) {
    const dice = new Dice(seed);
    const { rackNames, letters, ids, factor, minInSync, fullest, stopped } = drawCluster(dice, 4);
    const down = dice.oneIn(3) ? dice.drawn(ids, 1) : [];
    const partitions = range(2 + dice.below(20)).map((n) => {
      const replicas = dice.drawn(ids, factor);
      const isr = replicas.filter((id) => !down.includes(id));
      return { topic: `t${n % 2}`, partition: n >> 1, replicas, isr, leader: isr[0] ?? null };
    });
    const sized = partitions.filter(() => seed % 4 !== 0 || !dice.oneIn(5));
    const options = {
      list: readBrokers(
        brokersText(new Map([...onRacks(letters)].filter(([id]) => !down.includes(id)))),
        'brokers',
      ),
      sizes: new Map(sized.map((row) => [`${row.topic}-${row.partition}`, 1 + dice.below(100)])),
      ...(sized.length === partitions.length && { capacity: new Map([[null, 1e9]]) }),
      remove: dice.oneIn(4)
        ? []
        : down.filter((id) => partitions.some(({ replicas }) => replicas.includes(id))),
    };
    let plan;
    try {
      plan = planOf(describeText(partitions, `min.insync.replicas=${minInSync}`), options);
    } catch (error) {
      // Only a broker that is down may cause a refusal, or a disk that no capacity can cover for lack of sizes.
      const isExcused = down.length > 0 || String(error).includes('their free space is unknown');
      if (!(error instanceof EvenkeelError) || !isExcused) throw error;
      seen.refused++;
      continue;
    }
    const isUp = (id: number) => !down.includes(id);
    const [before, after] = [partitions.map(({ isr }) => isr), plan.end.map((list) => list.filter(isUp))];
    const risen = rackNames.filter((rack) => stopped(after, rack) > stopped(before, rack));
    const note = plan.summary.notes.find(({ code }) => code === 'rack_loss');
    expect(note?.names.toSorted() ?? [], `seed ${seed}`).toEqual(risen);
    const [worst] = note?.names ?? [];
    if (worst !== undefined)
      expect(note?.detail).toMatch(
        new RegExp(`of ${stopped(after, worst)} partitions?, instead of ${stopped(before, worst)}\\b`),
      );
    expect(plan.notes['sizes_missing']?.length ?? 0).toBe(partitions.length - sized.length);
    if (down.length === 0) {
      const least = Math.min(...subsetsOf(ids, factor).map(fullest));
      expect(Math.max(...plan.end.map(fullest)), `seed ${seed}`).toBe(least);
    }
    seen.planned++;
    seen.warned += Number(note !== undefined);
    seen.withDownBroker += down.length;
  }
  expect(Math.min(...Object.values(seen))).toBeGreaterThan(10);
});

it("under broker, no balanced layout of a small topic loses fewer zones or lets a rack's loss stop fewer partitions", () => {
  let compared = 0;
  for (let seed = 1; compared < 60; seed++) {
    const dice = new Dice(seed);
    const { rackNames, letters, ids, factor, minInSync, stopped } = drawCluster(dice, 3);
    const count = 2 + dice.below(3);
    const all = subsetsOf(ids, factor);
    if (factor < 4 || all.length ** count > 200_000) continue;
    const options = {
      ...on(letters),
      topic: 't',
      partitions: count,
      replicationFactor: factor,
      zonePolicy: 'broker' as const,
    };
    const { replicas } = assignTopic({ topics: [], liveBrokers: null, notes: [] }, options);
    const copiesIn = (lists: readonly List[]) =>
      ids.map((id) => lists.filter((list) => list.includes(id)).length).join();
    const figures = (lists: readonly List[]) => ({
      spans: lists.reduce((sum, list) => sum + new Set(list.map((id) => letters[id - 1])).size, 0),
      crowding: lists.reduce(
        (sum, list) =>
          sum +
          rackNames.reduce((n, rack) => n + list.filter((id) => letters[id - 1] === rack).length ** 2, 0),
        0,
      ),
      // A rack's mean decides how many partitions it must stop at least, if the limit is at least that mean.
      stopped: rackNames.map((rack) => stopped(lists, rack)),
    });
    const [own, counts] = [figures(replicas), copiesIn(replicas)];
    const search = (lists: List[], from: number): void => {
      if (lists.length < count)
        return all.slice(from).forEach((list, at) => search([...lists, list], from + at));
      if (copiesIn(lists) !== counts) return;
      const other = figures(lists);
      expect([other.spans <= own.spans, other.crowding >= own.crowding], `seed ${seed}`).toEqual([
        true,
        true,
      ]);
      rackNames.forEach((rack, at) => {
        const mean = replicas.flat().filter((id) => letters[id - 1] === rack).length / count;
        if (mean <= factor - minInSync)
          expect(own.stopped[at], `seed ${seed}`).toBeLessThanOrEqual(other.stopped[at]!);
      });
    };
    search([], 0);
    compared++;
  }
});

it('the summary never offers a policy that exposes more partitions without both numbers', () => {
  const listing = describeText(topic('t', times(6, '1,3,5')), 'min.insync.replicas=2');
  const withoutGain = planOf(listing, on('aabbcccc')).summary;
  expect([withoutGain.rackTrade, withoutGain.prices[0]!.withoutWrites]).toEqual([undefined, 0]);
  expect(summaryText(withoutGain, { wide: true })).not.toMatch(/zone.policy/);
  expect(summaryText(withoutGain, { wide: false })).not.toMatch(/zone.policy/);

  const { summary } = planOf(listing, on('aabbc'));
  const planned = planOf(listing, { ...on('aabbc'), zonePolicy: 'broker' }).summary.prices[0]!;
  expect(summaryText(summary, { wide: true })).toMatch(
    /--zone-policy broker would leave.*\n.*would then stop the writes of about 2 partitions, instead of 0/,
  );
  // The estimate rounds up, so it does not understate the risk here.
  expect(planned.withoutWrites).toBe(1);
});
