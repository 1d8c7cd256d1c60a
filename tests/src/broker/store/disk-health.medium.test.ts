import { expect, it } from 'vitest';
import { DiskJudge } from '../../../../src/broker/store/disk-health.ts';
import { LoadedWorld } from '../../../support/worlds/loaded-world.ts';

const calm = (looks: number): number[] => Array.from({ length: looks }, () => 999);

it.each([
  ['two slow syncs', 'ok', [1_000, 60_000]],
  ['three slow syncs in eleven looks', 'ok', [1_000, 1_000, ...calm(8), 1_000]],
  ['three slow syncs in ten looks', 'slow', [1_000, 1_000, ...calm(7), 9_999]],
  ['a sync that hangs', 'failed', [8_000, 9_000, 10_000]],
  ['a hang and one calm second', 'slow', [8_000, 9_000, 10_000, 999]],
  ['a hang and a slow sync', 'slow', [8_000, 9_000, 10_000, 1_000]],
  ['a hiccup during its recovery', 'slow', [1_000, 1_000, 1_000, ...calm(20), 1_000, ...calm(29)]],
  ['a hiccup after its recovery', 'ok', [1_000, 1_000, 1_000, ...calm(30), 1_000]],
  ['29 calm seconds', 'slow', [8_000, 9_000, 10_000, ...calm(29)]],
  ['30 calm seconds', 'ok', [8_000, 9_000, 10_000, ...calm(30)]],
])('after %s a disk is %s', (_, health, syncs) => {
  const judge = new DiskJudge();
  syncs.forEach((longestMs, second) => judge.judge({ longestMs, longestReadMs: 0, nowMs: second * 1_000 }));
  expect(judge.health).toBe(health);
});

it.each([
  [4_999, 'ok'],
  [5_000, 'slow'],
  [10_000, 'failed'],
])('after three reads of %d ms a disk is %s', (longestReadMs, health) => {
  const judge = new DiskJudge();
  for (const nowMs of [0, 1_000, 2_000]) judge.judge({ longestMs: 0, longestReadMs, nowMs });
  expect(judge.health).toBe(health);
});

it('a broker with a slow disk hands its leaderships over, and gets them back once the disk has recovered', async () => {
  const w = await LoadedWorld.start(3, { shards: 6, replicationFactor: 2 });
  w.startLoad(2_000);
  Object.assign(w.disk('b1').faults, { syncMinMs: 1_200, syncMaxMs: 1_200 });
  await w.until('it leads nothing', () => w.row('b1').disk === 'slow' && w.ledBy('b1').length === 0, 20_000);
  Object.assign(w.disk('b1').faults, { syncMinMs: 1, syncMaxMs: 1 });
  await w.until('it leads again', () => w.row('b1').disk === undefined && w.ledBy('b1').length === 2);
  await w.verify();
  expect(w.copiesMade).toBe(0);
});

it('a broker whose disk hangs reports it, and is evicted at its first miss', async () => {
  const w = await LoadedWorld.start(3, { shards: 6, replicationFactor: 2 });
  w.startLoad(500);
  await w.advance(1_000);
  Object.assign(w.disk('b1').faults, { syncMinMs: 1e9, syncMaxMs: 1e9 });
  await w.until('it reports', () => w.row('b1').disk === 'failed', 12_000);
  await w.until('it is evicted', () => w.row('b1').evicted === 'unresponsive', 5_000);
  await w.verify();
  expect(w.longestGapMs).toBeLessThan(23_000);
});
