import { expect, it } from 'vitest';
import type { DiskStatus } from '../../../../src/node/index.ts';
import type { Disk, KeyValueStore } from '../../../../src/platform/disk/disk.ts';
import { diskError } from '../../../../src/platform/disk/errors.ts';
import { SILENT_LOGGER } from '../../../../src/platform/logging/logger.ts';
import { SyncTimes } from '../../../../src/platform/disk/sync-times.ts';
import { SimProcess, SimWorld } from '../../../../sim/index.ts';
import { Gate } from '../../../raft/support/outcome.ts';
import { VirtualClock } from '../../../support/fakes/virtual-clock.ts';
import { levelsInto } from '../../../support/fakes/scripted-raft.ts';
import { DiskWatch } from '../../../../src/node/disk/watch.ts';

it('a slow disk is reported though the system does not say how much space is free', async () => {
  const world = new SimWorld(1);
  const { clock } = new SimProcess(world, 'n1', { life: 1, driftPart: 0, wallOffsetMs: 0 });
  const syncs = new SyncTimes(clock);
  const never = new Promise<never>(() => {});
  const spaces = [5_000];
  let asked = 0;
  const freeBytes = (): Promise<number> => {
    asked += 1;
    const space = spaces.shift();
    return space === undefined ? never : Promise.resolve(space);
  };
  const reported: DiskStatus[] = [];
  const watch = new DiskWatch({
    disk: { freeBytes } as unknown as Disk,
    ...{ directory: 'data', reserveBytes: 100, syncs, slowMs: 1_000, clock, logger: SILENT_LOGGER },
    onTrouble: (status) => reported.push(status),
    check: () => Promise.resolve(),
    onDamage: () => {},
  });
  watch.start();
  await world.run({ untilMs: 500, until: () => false });
  expect(watch.status).toMatchObject({ freeBytes: 5_000, slow: false });
  void syncs.measured({ write: () => never } as unknown as KeyValueStore).write([]);
  await world.run({ untilMs: 5_000, until: () => false });
  expect(reported.at(-1)).toMatchObject({ freeBytes: 5_000, nearlyFull: false, slow: true });
  expect(asked, 'one call that hangs is enough').toBe(2);
  watch.stop();
});

const TEN_MINUTES_MS = 600_000;

function watching(failure = new Error('damage')) {
  const clock = new VirtualClock();
  const disk = { freeBytes: 100 as number | null, syncMs: 0, gate: new Gate() };
  const events: string[] = [];
  const watch = new DiskWatch({
    disk: { freeBytes: () => disk.gate.pass().then(() => disk.freeBytes) } as unknown as Disk,
    syncs: { takeLongestMs: () => disk.syncMs } as SyncTimes,
    ...{ directory: 'data', reserveBytes: 100, slowMs: 1_000, clock, logger: levelsInto(events) },
    onTrouble: () => events.push('trouble'),
    check: () => (
      events.push('check'),
      new Promise((_, reject) => clock.setTimeout(() => reject(failure), 10))
    ),
    onDamage: (error) => events.push(String(error)),
  });
  watch.start();
  const after = async (ms: number): Promise<string[]> => (await clock.advance(ms), events.splice(0));
  return { clock, disk, watch, after };
}

it.each([
  [
    'free space',
    { freeBytes: 100 },
    { freeBytes: 99 },
    'less than 100 B are free',
    'the disk has enough free space again',
  ],
  [
    'unknown free space',
    { freeBytes: null },
    { freeBytes: 0 },
    'less than 100 B are free',
    'the disk has enough free space again',
  ],
  ['the time of a sync', { syncMs: 999 }, { syncMs: 1_000 }, 'the disk is slow', 'the disk syncs fast again'],
])(
  '%s past its limit is reported each second, and logged each time that this starts or ends',
  async (_, well, bad, starts, ends) => {
    const { disk, after } = watching();
    Object.assign(disk, well);
    expect(await after(1_000)).toEqual([]);
    for (let time = 0; time < 2; time++) {
      Object.assign(disk, bad);
      expect(await after(2_000)).toEqual([expect.stringContaining(`warn: ${starts}`), 'trouble', 'trouble']);
      Object.assign(disk, well);
      expect(await after(2_000)).toEqual([`info: ${ends}`]);
    }
  },
);

it('the store is checked every ten minutes, and damage is reported unless the watch has stopped', async () => {
  const { watch, after } = watching();
  expect(await after(TEN_MINUTES_MS - 1)).toEqual([]);
  expect(await after(1)).toEqual(['check']);
  expect(await after(TEN_MINUTES_MS - 1)).toEqual(['Error: damage']);
  expect(await after(1)).toEqual(['check']);
  watch.stop();
  expect(await after(10)).toEqual([]);
});

it('a stopped watch sets no timer, and reports nothing of the look that was under way', async () => {
  const { clock, disk, watch, after } = watching();
  await after(0);
  disk.gate.close();
  disk.freeBytes = 0;
  await after(1_000);
  watch.stop();
  await disk.gate.open();
  clock.setTimeout = () => expect.unreachable('a timer was set');
  expect(await after(5_000)).toEqual([]);
});

it('a check that runs out of file descriptors is repeated, and is not damage', async () => {
  const { after } = watching(diskError(Object.assign(new Error('open'), { code: 'EMFILE' }), 'cannot read'));
  expect(await after(2 * TEN_MINUTES_MS)).toEqual([
    'check',
    expect.stringContaining('warn: could not'),
    'check',
  ]);
});
