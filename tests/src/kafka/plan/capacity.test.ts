import { describe, expect, it } from 'vitest';
import { runCli } from '../../../support/worlds/cli.ts';
import { describeText, topic } from '../support/clusters.ts';
import { on, planOf, times } from '../support/plans.ts';

const GIB = 2 ** 30;
const sized = (partitions: ReturnType<typeof topic>) =>
  new Map(partitions.map((row) => [`${row.topic}-${row.partition}`, GIB]));
const each = (gib: number) => new Map([[null, gib * GIB]]);

describe('a plan that removes one of the two brokers of a rack', () => {
  const partitions = topic('t', times(5, '1,2 4,3'));
  const options = { ...on('abba'), remove: [4], sizes: sized(partitions) };

  it('asks for --capacity, and names the disk that doubles', () => {
    expect(() => planOf(partitions, options)).toThrow(/broker 1 from 5 GiB to 10 GiB\. .*--capacity/);
  });

  it('only names that disk if the broker is dead', () => {
    const list = { ...options.list, live: [1, 2, 3] };
    const { notes, end } = planOf(partitions, { ...options, list });
    expect(notes).toMatchObject({ disks_grow: ['1'] });
    expect(end.flat()).not.toContain(4);
  });

  it('is refused with the figures if that disk is too small', () => {
    expect(() => planOf(partitions, { ...options, capacity: each(9) })).toThrow(
      'broker 1 would pass its capacity of 9 GiB by 1 GiB (5 GiB now, 10 GiB in batch 1, 10 GiB at the end)',
    );
  });

  it('is made if it just fits, although brokers that get nothing are above their capacity', () => {
    const capacity = new Map<number | null, number>([...each(1), [1, 10 * GIB]]);
    expect(planOf(partitions, { ...options, capacity }).notes).not.toHaveProperty('disks_grow');
  });

  it('counts directories that the listing does not show', () => {
    const onDisk = new Map([[1, new Map([['hidden-0', GIB]])]]);
    expect(() => planOf(partitions, { ...options, onDisk, capacity: each(10) })).toThrow(
      '(6 GiB now, 11 GiB in',
    );
  });

  it('is refused if a size is unknown', () => {
    expect(() => planOf(partitions, { ...options, sizes: new Map(), capacity: each(99) })).toThrow(
      'cannot be checked',
    );
  });

  it.each([
    ['9=1TB', 'names broker 9'],
    ['500', 'Give 500 a unit'],
    ['1,5TB', 'as in 500GB or 1.5TB'],
    ['1=1TB,1=2TB', 'two capacities'],
    ['80%', 'a size like 500GB'],
  ])('does not take --capacity %s', async (text, cause) => {
    const files = { topics: describeText(partitions), dirs: '{"brokers":[{"broker":1,"logDirs":[]}]}' };
    const { code, note } = await runCli(
      `kafka plan --topics topics --no-racks --log-dirs dirs --capacity ${text}`.split(' '),
      { files },
    );
    expect([code > 0, note]).toEqual([true, expect.stringContaining(cause)]);
  });
});

describe('a plan that adds a replica to a broker of unknown space', () => {
  const partitions = topic('t', '1 2');
  const plan = (mib: number, more: object = {}) =>
    planOf(partitions, {
      ...on('--'),
      remove: [2],
      sizes: new Map([100, mib].map((size, number) => [`t-${number}`, size * 2 ** 20])),
      ...more,
    });

  it("asks for --capacity only beyond 5 % above today's fullest", () => {
    expect(plan(5).end).toEqual([[1], [1]]);
    expect(() => plan(6)).toThrow(/by more than 5 %.*broker 1 from 100 MiB to 106 MiB/);
  });

  it('measures both brokers with the partitions that only their log directories show', () => {
    const hidden = (id: number) => ({ onDisk: new Map([[id, new Map([['hidden-0', GIB]])]]) });
    expect(plan(6, hidden(1)).end).toEqual([[1], [1]]);
    expect(() => plan(99, hidden(1))).toThrow('--capacity 1=SIZE');
    expect(plan(99, hidden(2)).summary.fullest).toEqual({
      before: { broker: 2, bytes: GIB + 99 * 2 ** 20 },
      after: { broker: 2, bytes: GIB },
    });
  });
});

it('a plan whose end fits is refused if a disk would overflow on the way', () => {
  const partitions = [...topic('a', times(4, '1')), ...topic('b', times(4, '2'))];
  const options = { ...on('--'), sizes: sized(partitions) };
  expect(() => planOf(partitions, { ...options, capacity: each(5) })).toThrow(
    /6 GiB in batch 1, 4 GiB at the end.*The end would fit/,
  );
  expect(planOf(partitions, { ...options, capacity: each(6) }).summary.brokers[0]!.peakBytes).toBe(6 * GIB);
});

describe.each([
  ['drain', [1, 2, 3, 4]],
  ['repair', [1, 2, 3]],
])('a %s', (_, live) => {
  const partitions = topic('t', times(3, '4,2 4,3').concat(' 1,2'));
  const options = { ...on('----'), remove: [4], sizes: sized(partitions) };
  const plan = (gib: number) =>
    planOf(partitions, {
      ...options,
      list: { ...options.list, live },
      capacity: new Map<number | null, number>([...each(gib), [1, GIB]]),
    });

  it('leaves a full broker out if the others can take its share', () => {
    const { notes, end } = plan(7);
    expect(notes).toMatchObject({ broker_full: ['1'] });
    expect([1, 2, 3, 4].map((id) => end.flat().filter((each) => each === id).length)).toEqual([1, 7, 6, 0]);
  });

  it('is refused if they cannot', () => {
    expect(() => plan(6)).toThrow('broker 1 would pass its capacity of 1 GiB');
  });
});

it.each([undefined, each(3)])('a refusal names the cordon that makes the others grow', (capacity) => {
  const partitions = topic('t', '1 1 2 2 3 3');
  const options = { ...on('---'), remove: [1], cordoned: [2], sizes: sized(partitions), capacity };
  expect(() => planOf(partitions, options)).toThrow(
    'the cordoned broker 2 nothing, so it may help to uncordon it',
  );
});
