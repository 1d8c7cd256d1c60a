import { describe, expect, it } from 'vitest';
import {
  planReassignment,
  putsRequestOff,
  readBrokers,
  readTopics,
  summarisePlan,
  type PlanOptions,
} from '../../../../src/kafka/index.ts';
import { SEED } from '../../../placement/support/seed.ts';
import { scaled } from '../../../support/scale.ts';
import { brokersText, describeText, onRacks, topic, type TestPartition } from '../support/clusters.ts';
import { Dice } from '../support/dice.ts';
import { on, planOf } from '../support/plans.ts';

/** Returns the partitions and the list of brokers while those with a capital letter are dead. */
function during(letters: string, partitions: readonly TestPartition[]) {
  const live = new Map([...onRacks(letters)].filter(([, rack]) => rack === rack?.toLowerCase()));
  const rows = partitions.map((row) => {
    const isr = row.replicas.filter((id) => live.has(id));
    return { ...row, isr, leader: isr[0] ?? null };
  });
  return { rows, live, list: readBrokers(brokersText(live), 'brokers.txt') };
}

function plan(letters: string, partitions: readonly TestPartition[], options: PlanOptions) {
  const { rows, list } = during(letters, partitions);
  return planOf(rows, { list, ...options });
}

describe('the repair of a dead broker', () => {
  it('shares a rack if the other broker of its own is broken, and a later plan wins the rack back', () => {
    const { end, notes } = plan('abcAbc', topic('t', '4,2,3 1,5,6'), {
      remove: [4],
      only: 'remove',
      failedDisks: new Set([1]),
    });
    expect([end[0]!.filter((id) => id === 1 || id === 4), notes['racks_given_up']]).toEqual([[], ['t-0']]);
    expect(plan('abcAbc', topic('t', end.join(' ')), {}).end[0]).toContain(1);
  });

  it('does not blame a broker that only an excluded, offline topic names', () => {
    const partitions = [...topic('t', '1,4,2 4,1,5'), ...topic('unused', '9')];
    const { end, notes } = plan('aaaBbb', partitions, { remove: [4], exclude: ['unused'] });
    expect([end.flat().includes(4), notes['racks_given_up']]).toEqual([false, undefined]);
  });

  it('goes on beside another dead broker, whose replicas it replaces only where it must', () => {
    const { end, notes, summary } = plan('abcAB', topic('t', '4,2,3 4,5,3 1,5,3'), { remove: [4] });
    expect(end.map((ids) => ids.toSorted((a, b) => a - b).join())).toEqual(['1,2,3', '1,2,3', '1,3,5']);
    expect([notes['repairs_only'], summary.notes[0]!.detail]).toEqual([
      [],
      expect.stringContaining('--remove 5'),
    ]);
  });

  it('goes on beside a topic that is on every broker, and is refused if there is no other', () => {
    const wide = topic('wide', '1,2,3,4');
    const { notes } = plan('abcA', [...topic('t', '4,2'), ...wide], { remove: [4] });
    expect(notes).toMatchObject({ not_repaired: ['wide-0'], not_emptied: ['4'] });
    expect(() => plan('abcA', wide, { remove: [4] })).toThrow('needs 4 brokers');
  });

  it('puts the drain of a live broker off if it needs that broker', () => {
    const { end, notes } = plan('abcA', topic('t', '1,2,4'), { remove: [3, 4] });
    expect([end, notes['repairs_only']]).toEqual([[[1, 2, 3]], []]);
  });

  it('counts as a refused drain only if a live broker was to be emptied', () => {
    const { rows, list } = during('abcA', [...topic('t', '4,2'), ...topic('wide', '1,2,3,4')]);
    const isPutOff = (remove: number[]) =>
      putsRequestOff(planReassignment(readTopics(describeText(rows), 'f'), { list, remove }), { remove });
    expect([[4], [3, 4]].map(isPutOff)).toEqual([false, true]);
  });

  it('counts as a refused request if the replication factor was to change', () => {
    const { rows, list } = during('abcA', topic('t', '4,2'));
    const isPutOff = (replicationFactor: number) => {
      const options = { list, remove: [4], replicationFactor };
      return putsRequestOff(planReassignment(readTopics(describeText(rows), 'f'), options), options);
    };
    expect([3, 4].map(isPutOff)).toEqual([false, true]);
  });

  it('takes no replica that is in sync from a broker that an old list lacks', () => {
    const { rows } = during('abcAb', topic('t', '4,2,3 4,5,3'));
    const { end, notes } = planOf(rows, { list: during('abc', []).list, remove: [4] });
    expect([end[0]!.includes(4), end[1], notes['not_repaired']]).toEqual([false, [4, 5, 3], ['t-1']]);
  });

  it('goes on beside a row that cannot be true, which refuses a plan that may change it', () => {
    const { rows, list } = during('abA', topic('t', '3,2'));
    const text = describeText(topic('junk', '1,2')).replace('Leader: 1', 'Leader: 7') + describeText(rows);
    const listing = readTopics(text, 'f', { mayHaveFlaws: true });
    expect(planReassignment(listing, { list, remove: [3] }).changes).toHaveLength(1);
    expect(() => planReassignment(listing, { list, exclude: ['t'] })).toThrow(
      'line 2: junk-0 has the leader 7',
    );
  });

  it('needs no size of a topic that is being deleted, but must fit on its disk', () => {
    const { rows, list } = during('abA', topic('t', '3,2 1,2'));
    const text = describeText(rows) + describeText(topic('old', '1,3'), '\tMarkedForDeletion: true');
    const options = { list, remove: [3], sizes: new Map(['t-0', 't-1'].map((name) => [name, 100])) };
    expect(planOf(text, { ...options, capacity: new Map([[null, 200]]) }).summary.changes.copies).toBe(1);
    expect(() => planOf(text, { ...options, capacity: new Map([[null, 199]]) })).toThrow('would pass');
  });
});

it('a reassignment in flight refuses only a plan that may change its partition', () => {
  const moving = describeText(topic('moving', '3,2,1')).replace(
    'Isr: 3,2,1',
    'Isr: 1,2\tAdding Replicas: 3\tRemoving Replicas: 1',
  );
  const listing = readTopics(moving + describeText(topic('t', '4,2')), 'topics.txt', { mayBeMoving: true });
  const copies = (options: PlanOptions) =>
    summarisePlan(planReassignment(listing, { ...on('aaaa'), remove: [4], ...options })).changes.copies;
  expect(() => copies({})).toThrow('moving-0 is in flight');
  expect(() => copies({ remove: [1], only: 'remove' })).toThrow('moving-0 is in flight');
  expect([{ only: 'remove' as const }, { exclude: ['moving'] }, on('aaa')].map(copies)).toEqual([1, 1, 1]);
});

it.each(Array.from({ length: scaled(500) }, (_, i) => SEED * 100_000 + i))(
  'a dead replica is replaced whenever a live broker can take it (seed %i)',
  (seed) => {
    const { below, oneIn, drawn } = new Dice(seed);
    const one = <T>(...items: T[]) => drawn(items, 1)[0]!;
    const ids = Array.from({ length: 5 + below(5) }, (_, i) => i + 1);
    const letters = ids.map((id) => (id === 1 || (id > 3 && oneIn(5)) ? 'ABC' : 'abc')[below(3)]).join('');
    const topics = ['t', 'u', 'v'].flatMap((name) => {
      const factor = 1 + below(5);
      return topic(name, Array.from({ length: 1 + below(8) }, () => drawn(ids, factor).join()).join(' '));
    });
    const { rows, live, list } = during(letters, [...topic('sure', '1,2'), ...topics]);
    const failedDisks = new Set(ids.filter((id) => id > 3 && oneIn(5)));
    const { end } = planOf(rows, {
      ...{ list, failedDisks, remove: [1], zonePolicy: one('zone' as const, 'broker' as const) },
      ...one<PlanOptions>({}, { only: 'remove' }, { copyBudget: 0 }, { replicationFactor: 5 }),
    });
    const sound = [...live.keys()].filter((id) => !failedDisks.has(id));
    rows.forEach(({ replicas, isr }, i) => {
      const able = new Set([...isr, ...sound]);
      const isDue = replicas.includes(1) && isr.length > 0 && able.size >= replicas.length;
      if (isDue || end[i]!.join() !== replicas.join())
        expect(end[i]!.filter((id) => !able.has(id))).toEqual([]);
      expect(new Set(end[i]).size).toBeGreaterThanOrEqual(replicas.length);
    });
  },
);
