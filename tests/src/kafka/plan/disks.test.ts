import { describe, expect, it } from 'vitest';
import { readLogDirs, withCordons } from '../../../../src/kafka/index.ts';
import { runCli } from '../../../support/worlds/cli.ts';
import { brokersText, describeText, onRacks, topic } from '../support/clusters.ts';
import { on, planOf, times } from '../support/plans.ts';

const GIB = 2 ** 30;
const space = (total: number, free: number) => ({ totalBytes: total * GIB, usableBytes: free * GIB });
const diskOf = (...directories: object[]) => {
  const logDirs = directories.map((each) => ({ partitions: [], ...each }));
  return readLogDirs(JSON.stringify({ brokers: [{ broker: 1, logDirs }] }), 'dirs').disks.get(1);
};

it.each([
  ['two volumes', [space(100, 50), space(100, 20)], space(200, 70)],
  ['one volume that is written to', [space(100, 50.01), space(100, 50)], space(100, 50)],
  ['two file systems of one pool', [space(100, 50), space(80, 50)], space(100, 50)],
  ['a failed directory', [space(100, 50), { error: 'failed', totalBytes: -1 }], space(100, 50)],
  ['a cordoned directory', [space(100, 20), { isCordoned: true, ...space(100, 99) }], space(100, 20)],
  ['a cordoned directory of unknown size', [space(100, 20), { isCordoned: true }], space(100, 20)],
  ['tiered storage', [space(100, 50), { logDir: 'remote://b', ...space(900, 900) }], space(100, 50)],
  ['a directory of unknown size', [space(100, 50), { totalBytes: -1, usableBytes: -1 }], undefined],
  ['a listing without space', [{}], undefined],
  ['no directory', [], undefined],
])("a broker's disk is worked out from %s", (_, directories, disk) => {
  expect(diskOf(...directories)).toEqual(disk);
});

it.each([
  ['/srv/old', space(100, 20)],
  ['/other, /srv//old/', space(100, 20)],
  ['./old', space(100, 20)],
  ['/old', space(200, 119)],
  [null, space(200, 119)],
  ['/srv/old,/srv/data', undefined],
  ['*', undefined],
])('the cordon %s replaces the marks of a listing', (cordon, disk) => {
  const logDirs = [
    { logDir: '/srv/data', partitions: [], ...space(100, 20), isCordoned: true },
    { logDir: '/srv/old', partitions: [], ...space(100, 99) },
  ];
  const { disks, cordoned } = withCordons(
    readLogDirs(JSON.stringify({ brokers: [{ broker: 1, logDirs }] }), 'dirs'),
    { brokers: new Map([[1, new Map([['cordoned.log.dirs', cordon]])]]), defaults: new Map() },
  );
  expect({ disk: disks.get(1), cordoned }).toEqual({ disk, cordoned: disk ? [] : [1] });
});

it('a replica that leaves a cordoned directory makes no room for a new one', () => {
  const partitions = [...topic('a', times(8, '1')), ...topic('b', times(8, '2'))];
  const sizes = new Map(partitions.map((row) => [`${row.topic}-${row.partition}`, GIB]));
  const own = new Map([...sizes].slice(0, 8));
  const exchange = (disk: object) =>
    planOf(partitions, {
      ...on('--'),
      sizes,
      maxMovesPerBroker: 1,
      capacity: new Map([[2, 99 * GIB]]),
      onDisk: new Map([[1, own]]),
      disks: new Map([[1, { ...space(10, 4), ...disk }]]),
    });
  expect(exchange({}).summary.changes.copies).toBe(8);
  expect(() => exchange({ inCordon: new Set(own.keys()) })).toThrow('broker 1 would grow by 4 GiB');
});

describe('a drain that copies 5 GiB to broker 1', () => {
  const partitions = topic('t', times(5, '1,2 4,3'));
  const plan = (disk: object, flags = '') => {
    const brokers = [1, 2, 3, 4].map((broker) => {
      const own = partitions
        .filter(({ replicas }) => replicas.includes(broker))
        .map(({ partition }) => ({ partition: `t-${partition}`, size: GIB }));
      return { broker, logDirs: [{ partitions: own, ...(broker === 1 ? disk : space(100, 0)) }] };
    });
    const files = {
      t: describeText(partitions),
      b: brokersText(onRacks('abba')),
      d: JSON.stringify({ brokers }),
    };
    return runCli(`kafka plan --topics t --brokers b --log-dirs d --remove 4${flags}`.split(' '), { files });
  };

  it('is refused if other files leave too little beside the reserve', async () => {
    expect(await plan(space(100, 14))).toMatchObject({
      code: 4,
      note: expect.stringMatching(/broker 1 would grow by 5 GiB.*14 GiB of 100 GiB.*--capacity 1=SIZE/s),
    });
  });

  it('is made if it just fits, although brokers that get nothing are full', async () => {
    expect((await plan(space(100, 15))).code).toBe(0);
  });

  it('follows --capacity in both directions, but only for the brokers that it names', async () => {
    expect({
      higher: (await plan(space(100, 14), ' --capacity 10GiB')).code,
      lower: (await plan(space(100, 90), ' --capacity 1=9GiB')).code,
      other: (await plan(space(100, 14), ' --capacity 2=1TB')).code,
    }).toEqual({ higher: 0, lower: 4, other: 4 });
  });

  const sizes = new Map(partitions.map(({ partition }) => [`t-${partition}`, GIB]));
  const onDisk = new Map([[1, new Map([0, 2, 4, 6, 8].map((number) => [`t-${number}`, GIB]))]]);
  const options = { ...on('abba'), remove: [4], sizes, onDisk };

  it('may take half of the free space if broker 4 is dead', () => {
    const list = { ...options.list, live: [1, 2, 3] };
    const repair = (free: number) =>
      planOf(partitions, { ...options, list, disks: new Map([[1, space(100, free)]]) });
    expect(repair(10).end.flat()).not.toContain(4);
    expect(() => repair(9)).toThrow('broker 1 would grow by 5 GiB');
  });

  it('is refused if the size of a copy is unknown', () => {
    const disks = new Map([[1, space(100, 90)]]);
    expect(() => planOf(partitions, { ...options, sizes: new Map(), disks })).toThrow('cannot be checked');
  });
});

it('a plan relieves a broker that is within its reserve, although it first receives small replicas', () => {
  const partitions = topic('t', '1 1 2 2');
  const sizes = new Map([20, 20, 1, 1].map((size, number) => [`t-${number}`, size * GIB]));
  const onDisk = new Map([[1, new Map([...sizes].slice(0, 2))]]);
  const relieve = (free: number) =>
    planOf(partitions, {
      ...on('--'),
      sizes,
      onDisk,
      sizeTolerance: 10,
      disks: new Map([[1, space(44, free)]]),
    });
  expect(relieve(3).summary.brokers[0]).toMatchObject({ after: { bytes: 21 * GIB }, peakBytes: 41 * GIB });
  expect(() => relieve(1)).toThrow('The end would fit');
});
