import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { AppendBacklog } from '../../../../src/client/kit/append-backlog.ts';
import { CopyBudget } from '../../../../src/client/kit/copy/budget.ts';
import type { LeadMessage } from '../../../../src/client/kit/copy/protocol.ts';
import { LedShard } from '../../../../src/client/kit/led-shard.ts';
import { ShardLog } from '../../../../src/client/kit/storage/shard-log.ts';
import type { StoredRecord } from '../../../../src/client/kit/storage/storage.ts';
import { SyncTimes } from '../../../../src/platform/disk/sync-times.ts';
import { sleep } from '../../../../src/platform/waits.ts';
import { outcomeOf } from '../../../support/fakes/scripted-net.ts';
import { shownRow } from '../../../support/fakes/scripted-node.ts';
import { VirtualClock } from '../../../support/fakes/virtual-clock.ts';

const MIB = 2 ** 20;
const SYNC_MS = 10;
const payloads = (count: number, bytes = 1) => {
  const payload = new Uint8Array(bytes);
  return Array.from({ length: count }, () => payload);
};

/** Broker b1. It is the only copy in sync of its shards, and b2 has a copy of each. */
function broker(bytesPerSecond?: number) {
  const clock = new VirtualClock({ thorough: true });
  const budget = new CopyBudget(clock, bytesPerSecond);
  const counts = { syncs: 0, read: 0, sentBytes: 0 };

  function lead(backlog: readonly Uint8Array[] = [], copyRate = Infinity, inSync = ['b1']) {
    const records: StoredRecord[] = backlog.map((payload) => ({ epoch: 4, payload }));
    const storage = {
      append: (more: readonly StoredRecord[]) => records.push(...more),
      read: (from: number, count: number) => ((counts.read += count), records.slice(from, from + count)),
      sync: () => sleep(clock, SYNC_MS).then(() => counts.syncs++),
      truncate() {},
      drop() {},
    };
    const log = new ShardLog(
      { shard: 's/0', resourceRevision: 1, log: storage, start: 0, end: records.length, epochs: [[4, 0]] },
      { beforeChange: () => null, fail: (error) => error as Error },
    );
    const led = new LedShard({
      ...{ self: 'b1', row: shownRow('s/0', ['b1', 'b2'], { inSync }), log, clock, copyRate, budget },
      ...{
        reads: new SyncTimes(clock),
        onChange() {},
        onFailure: (error) => expect.unreachable(String(error)),
      },
    });
    const seen = { appended: 0, longestMs: 0, copied: 0, isInSync: false };
    /** @param tripMs - how long b2 takes for a message with this many records */
    const follow = (tripMs: (records: number) => number) => {
      const acknowledge = (end: number) => {
        led.acknowledge('b2', 1, (seen.copied = end));
        seen.isInSync ||= led.change()?.inSync?.includes('b2') === true;
      };
      const send = (message: LeadMessage) => {
        if (message.type !== 'records') return;
        const { from, records: sent } = message;
        for (const [, payload] of sent) counts.sentBytes += payload.length;
        clock.setTimeout(() => acknowledge(from + sent.length), tripMs(sent.length));
      };
      led.follow({ broker: 'b2', incarnation: 1, end: 0, lastEpoch: 0, send });
    };
    const produce = async (batch: number) => {
      for (let atMs = clock.now(); !seen.isInSync; atMs = clock.now()) {
        await led.append(payloads(batch));
        seen.appended += batch;
        seen.longestMs = Math.max(seen.longestMs, clock.now() - atMs);
      }
    };
    return { led, seen, follow, produce: (batch: number) => void produce(batch) };
  }
  return { clock, counts, lead };
}

describe('appends', () => {
  it('that arrive during a sync share the next one, and have no answer before it', async () => {
    const { clock, counts, lead } = broker();
    const { led } = lead();
    void led.append(payloads(1));
    await clock.advance(1);
    const later = [2, 3, 1].map((count) => outcomeOf(led.append(payloads(count))));
    await clock.advance(2 * SYNC_MS - 2);
    expect(later.map(({ now }) => now)).toEqual(['waiting', 'waiting', 'waiting']);
    await clock.advance(1);
    expect([later.map(({ now }) => now), counts.syncs]).toEqual([[1, 3, 6], 2]);
  });

  it('that arrive in one turn of the event loop share a write, even if promises resolve in between', async () => {
    const { clock, counts, lead } = broker();
    const { led } = lead();
    for (let n = 0; n < 5; n++) {
      void led.append(payloads(1));
      for (let step = 0; step < 20; step++) await Promise.resolve();
    }
    await clock.advance(10 * SYNC_MS);
    expect({ end: led.log.end, syncs: counts.syncs }).toEqual({ end: 5, syncs: 1 });
  });

  it('of many idle shards are taken up to 96 MiB, and the others wait or are refused', async () => {
    const { clock, lead } = broker();
    const shards = Array.from({ length: 300 }, () => lead().led);
    const countStored = () => shards.filter(({ log }) => log.end > 0).length;
    const waiting = Promise.all(shards.map((led) => led.append(payloads(1, MIB), () => {})));
    await expect(lead().led.append(payloads(1))).rejects.toMatchObject({
      code: 'overloaded',
      message: expect.stringContaining('all shards of this broker'),
    });
    await clock.advance(SYNC_MS);
    expect(countStored()).toBe(96);
    await clock.advance(3 * SYNC_MS);
    expect(await waiting).toEqual(Array(300).fill(0));
  });

  it('that wait for a silent follower leave room for the shards that do not need it', async () => {
    const { clock, lead } = broker();
    const stuck = Array.from({ length: 300 }, () => lead([], Infinity, ['b1', 'b2']).led);
    for (const led of stuck) void led.append(payloads(1, MIB), () => {});
    const others = Array.from({ length: 5 }, () => lead().led.append(payloads(1, MIB), () => {}));
    const answers = outcomeOf(Promise.all(others));
    await clock.advance(5 * SYNC_MS);
    expect(answers.now).toEqual([0, 0, 0, 0, 0]);
    expect(stuck.filter(({ log }) => log.end > 0)).toHaveLength(96);
  });

  it('that wait for room cost no work when other shards get their answers', async () => {
    const { clock, lead } = broker();
    const looks = vi.spyOn(AppendBacklog.prototype, 'hasRoomForIdleShard');
    onTestFinished(() => looks.mockRestore());
    const shards = Array.from({ length: 1_000 }, () => lead().led);
    const answers = Promise.all(shards.map((led) => led.append(payloads(1, MIB), () => {})));
    await clock.advance(20 * SYNC_MS);
    await answers;
    expect(looks.mock.calls.length).toBeLessThan(20 * shards.length);
  });

  it('that wait for the room of other shards are refused when their leadership ends', async () => {
    const { lead } = broker();
    void lead().led.append(payloads(100, MIB));
    const { led } = lead();
    const waiting = led.append(payloads(1), () => {});
    led.close();
    await expect(waiting).rejects.toMatchObject({ code: 'unavailable' });
    expect(led.isIdle).toBe(true);
  });

  it('get `overloaded` beyond 16 MiB of a shard or 48 MiB of a broker, and are not stored', async () => {
    const { clock, lead } = broker();
    const shards = [1, 2, 3, 4].map(() => lead().led);
    const outcomes = Promise.allSettled(
      shards.flatMap((led) => Array.from({ length: 20 }, () => led.append(payloads(1, MIB)))),
    );
    await clock.advance(1_000);
    expect(shards.map(({ log }) => log.end)).toEqual([16, 16, 16, 1]);
    const codes = (await outcomes).flatMap((each) => (each.status === 'rejected' ? each.reason.code : []));
    expect(codes).toEqual(Array(31).fill('overloaded'));
    expect((await outcomes)[16]).toMatchObject({
      reason: { message: expect.stringContaining('than its copies') },
    });
    expect(shards.every(({ isIdle }) => isIdle)).toBe(true);
  });
});

describe('a copy of a busy shard', () => {
  it.each([
    ['answers more slowly than the leader writes', Infinity, () => 25],
    ['has a limit below the rate of the producers', 2_000, () => 5],
    ['is a little slower than the producers', Infinity, (records: number) => records / 9],
  ])('gets in sync although it %s', async (_, copyRate, tripMs) => {
    const { clock, lead } = broker();
    const { seen, follow, produce } = lead(payloads(5_000), copyRate);
    produce(100);
    follow(tripMs);
    await clock.advance(20_000);
    expect(seen.isInSync).toBe(true);
    expect(seen.longestMs).toBeLessThan(500);
  });

  it('gets in sync although producers leave it a third of their rate', async () => {
    const { clock, lead } = broker();
    const { seen, follow, produce } = lead(payloads(5_000));
    let last = { atMs: 0, appended: 0 };
    produce(100);
    // They share 13 records a ms.
    follow((records) => {
      const taken = (seen.appended - last.appended) / (clock.now() - last.atMs || 1);
      last = { atMs: clock.now(), appended: seen.appended };
      return records / (13 - Math.min(10, taken || 10));
    });
    await clock.advance(60_000);
    expect(seen.isInSync).toBe(true);
  });

  it('costs the producers little if it is too slow to catch up', async () => {
    const { clock, lead } = broker();
    const { seen, follow, produce } = lead(payloads(5_000));
    produce(100);
    follow((records) => records / 3);
    await clock.advance(45_000);
    expect(seen.appended).toBeGreaterThan(0.85 * 450_000);
  });

  it.each([
    ['never answers', () => 1e9],
    ['wakes from a stall far behind', (records: number) => (records === 1 ? 3_000 : 1e9)],
  ])('costs the producers nothing if it %s', async (_, tripMs) => {
    const { clock, lead } = broker();
    const { seen, follow, produce } = lead(payloads(1));
    follow(tripMs);
    produce(100);
    await clock.advance(7_000);
    expect(seen).toMatchObject({ appended: 70_000, longestMs: SYNC_MS });
  });
});

describe('the backlogs of a broker', () => {
  it.each([1, 20])('share one rate, in %i shards', async (shards) => {
    const { clock, counts, lead } = broker(MIB);
    for (let n = 0; n < shards; n++) lead(payloads(20_000, 1_000)).follow(() => 1);
    await clock.advance(10_000);
    expect(counts.sentBytes / (10 * MIB)).toBeCloseTo(1, 1);
  });

  it('send a broker only a few large records before it answers', async () => {
    const { clock, counts, lead } = broker();
    for (let n = 0; n < 50; n++) lead(payloads(1, MIB)).follow(() => 1e9);
    await clock.advance(1_000);
    expect(counts.sentBytes).toBeLessThanOrEqual(4 * MIB);
  });

  it('go on if one log of the destination hangs', async () => {
    const { clock, lead } = broker();
    lead(payloads(5, MIB)).follow(() => 1e9);
    await clock.advance(100);
    const { seen, follow } = lead(payloads(5));
    follow(() => 1);
    await clock.advance(11_000);
    expect(seen.isInSync).toBe(true);
  });

  it('read each large record once', async () => {
    const { clock, counts, lead } = broker();
    const { seen, follow } = lead(payloads(50, MIB));
    follow(() => 1);
    await clock.advance(5_000);
    expect([seen.copied, counts.read]).toEqual([50, 50]);
  });
});
