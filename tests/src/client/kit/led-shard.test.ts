import { beforeEach, describe, expect, it } from 'vitest';
import type { Clock } from '../../../../raft/index.ts';
import type { WatchedAssignment } from '../../../../src/protocol/messages.ts';
import type { LeadMessage } from '../../../../src/client/kit/copy/protocol.ts';
import { LedShard } from '../../../../src/client/kit/led-shard.ts';
import { SyncTimes } from '../../../../src/platform/disk/sync-times.ts';
import { RecordStore } from '../../../../src/broker/store/record-store.ts';
import type { ShardLog } from '../../../../src/client/kit/storage/shard-log.ts';
import { BrokerWorld } from '../../../support/worlds/broker-world.ts';
import { assignment } from '../../../support/rows.ts';
import { logsOf } from '../../../support/fakes/shard-logs.ts';

const ROW: WatchedAssignment = {
  ...assignment('stream:orders/0', ['b1', 'b2', 'b3'], { inSync: ['b1', 'b2'], generation: 5, epoch: 5 }),
  resourceRevision: 1,
};

const HAND_OVER = {
  role: 'leader',
  from: 'b1',
  to: 'b3',
  step: 'fenced',
  reason: 'balance',
  copied: true,
  drops: null,
  startedAtMs: 0,
  progressAtMs: 0,
} as const;

describe('the leader of a shard', () => {
  let w: BrokerWorld;
  let clock: Clock;
  let log: ShardLog;
  let sent: LeadMessage[];
  let changes: number;
  const send = (message: LeadMessage): void => void sent.push(message);
  const payload = (text: string) => Buffer.from(text);

  beforeEach(async () => {
    w = new BrokerWorld({});
    sent = [];
    changes = 0;
    const process = w.process('b1');
    clock = process.clock;
    const disk = w.disk('b1').diskOf(process);
    const store = await w.outcome(disk.openStore('records', { createIfMissing: true }));
    log = await w.outcome(logsOf(await w.outcome(RecordStore.open(store))).openShard(ROW.shard, 1));
  });

  function lead(row: WatchedAssignment = ROW, before?: LedShard): LedShard {
    return new LedShard({
      self: 'b1',
      row,
      log,
      before,
      clock,
      reads: new SyncTimes(clock),
      copyRate: 1_000,
      onChange: () => void changes++,
      onFailure: (error) => w.world.fail(error as Error),
    });
  }

  /** Whether the promise has resolved or rejected by now. */
  async function isDone(promise: Promise<unknown>): Promise<boolean> {
    let done = false;
    promise.then(
      () => (done = true),
      () => (done = true),
    );
    await w.advance(50);
    return done;
  }

  it('does not carry into its next epoch the lag of a copy that was ahead of it', async () => {
    await w.outcome(log.append([{ epoch: 4, payload: payload('a') }]));
    const behind = lead();
    behind.follow({ broker: 'b2', incarnation: 1, end: 2, lastEpoch: 4, send });
    expect(behind.isBehind).toBe(true);
    await w.advance(11_000);
    const led = lead({ ...ROW, generation: 6, epoch: 6 }, behind);
    await w.advance(5_000);
    expect(led.change()).toBeNull();
  });

  it.each(['a fence', 'the epoch after it'])(
    'gives its copies 2 s to come back if it learns late of %s, during which they refused its records',
    async (seen) => {
      let led = lead();
      led.follow({ broker: 'b2', incarnation: 1, end: 0, lastEpoch: 0, send });
      led.append([payload('a')]).catch(() => null);
      await w.advance(11_000);
      const fence = { ...ROW, generation: 6, epoch: 6, state: 'draining', move: HAND_OVER } as const;
      if (seen === 'a fence') led.update(fence);
      else led = lead({ ...ROW, generation: 7, epoch: 7 }, led);
      await w.advance(1_900);
      expect(led.change()).toBeNull();
      await w.advance(200);
      expect(led.change()).toMatchObject({ inSync: ['b1'] });
    },
  );

  it('gives a copy those 2 s only once, however fast the epochs change', async () => {
    await w.outcome(log.append([{ epoch: 4, payload: payload('a') }]));
    let led = lead();
    for (let epoch = 6; epoch < 18; epoch++) {
      await w.advance(1_000);
      led = lead({ ...ROW, generation: epoch, epoch }, led);
    }
    expect(led.change()).toMatchObject({ inSync: ['b1'] });
  });

  it('reports a copy that does not reach it during a fence, even if it opened the empty shard fenced', async () => {
    const led = lead({ ...ROW, state: 'draining', move: HAND_OVER });
    await w.advance(10_100);
    expect(led.change()).toMatchObject({ inSync: ['b1'] });
  });

  it('acknowledges a record once every in-sync copy has it, even if other copies lack it', async () => {
    const led = lead();
    led.follow({ broker: 'b2', incarnation: 1, end: 0, lastEpoch: 0, send });
    const append = led.append([payload('a')]);
    expect(await isDone(append)).toBe(false);
    led.follow({ broker: 'b3', incarnation: 1, end: 1, lastEpoch: 5, send });
    expect(await isDone(append)).toBe(false);
    led.acknowledge('b2', 1, 1);
    expect(await w.outcome(append)).toBe(0);
    expect(led.acknowledged).toBe(1);
  });

  it('says at once when a copy has caught up, since the control plane may wait for that', async () => {
    await w.outcome(log.append([{ epoch: 3, payload: payload('old') }]));
    const led = lead();
    led.follow({ broker: 'b3', incarnation: 1, end: 0, lastEpoch: 0, send });
    const before = changes;
    led.acknowledge('b3', 1, 1);
    expect(changes).toBe(before + 1);
    expect(led.change()).toMatchObject({ inSync: ['b1', 'b2', 'b3'] });
  });

  it('ignores a copy that acknowledges records before they exist', async () => {
    const led = lead();
    led.follow({ broker: 'b2', incarnation: 1, end: 0, lastEpoch: 0, send });
    led.acknowledge('b2', 1, 5);
    const append = led.append([payload('a')]);
    expect(await isDone(append)).toBe(false);
    led.acknowledge('b2', 1, 1);
    expect(await w.outcome(append)).toBe(0);
  });

  it('keeps sending to a copy that dialed again before its old connection ended', async () => {
    const led = lead();
    const onNew: LeadMessage[] = [];
    led.follow({ broker: 'b2', incarnation: 1, end: 0, lastEpoch: 0, send });
    led.follow({
      broker: 'b2',
      incarnation: 1,
      end: 0,
      lastEpoch: 0,
      send: (message) => void onNew.push(message),
    });
    led.detach('b2', send);
    led.append([payload('a')]).catch(() => {});
    await w.advance(50);
    expect(onNew).toMatchObject([{ type: 'records', from: 0 }]);
  });

  it('waits for a copy from the moment it reports it as in sync until a newer row shows the result', async () => {
    const led = lead();
    led.follow({ broker: 'b2', incarnation: 1, end: 0, lastEpoch: 0, send });
    led.follow({ broker: 'b3', incarnation: 1, end: 0, lastEpoch: 0, send });
    expect(led.change()).toMatchObject({ generation: 5, inSync: ['b1', 'b2', 'b3'] });
    const append = led.append([payload('a')]);
    await w.advance(50);
    led.acknowledge('b2', 1, 1);
    expect(await isDone(append)).toBe(false);
    led.update({ ...ROW, generation: 6 });
    expect(await isDone(append)).toBe(true);
  });

  it('waits for a copy that it reports as out of sync until the row shows that', async () => {
    const led = lead({ ...ROW, inSync: ['b1', 'b2', 'b3'] });
    led.follow({ broker: 'b2', incarnation: 1, end: 0, lastEpoch: 0, send });
    led.follow({ broker: 'b3', incarnation: 1, end: 0, lastEpoch: 0, send });
    const append = led.append([payload('a')]);
    await w.advance(50);
    led.acknowledge('b2', 1, 1);
    expect(led.change()).toBeNull();
    await w.advance(10_100);
    expect(led.change()).toMatchObject({ inSync: ['b1', 'b2'] });
    expect(await isDone(append)).toBe(false);
    led.update({ ...ROW, generation: 6 });
    expect(await isDone(append)).toBe(true);
  });

  it('takes no records once fenced, and is drained once every in-sync copy and the destination have all of them', async () => {
    const led = lead();
    led.follow({ broker: 'b2', incarnation: 1, end: 0, lastEpoch: 0, send });
    const append = led.append([payload('a')]);
    await w.advance(50);
    led.update({ ...ROW, state: 'draining', generation: 6, move: HAND_OVER });
    await expect(w.outcome(led.append([payload('b')]))).rejects.toMatchObject({ code: 'unavailable' });
    led.follow({ broker: 'b3', incarnation: 1, end: 1, lastEpoch: 5, send });
    const report = led.change();
    expect(report).toMatchObject({ inSync: ['b1', 'b2', 'b3'] });
    expect(report).not.toHaveProperty('drained');
    led.acknowledge('b2', 1, 1);
    expect(led.change()).toBeNull();
    if (report !== null) led.answered(report, false);
    expect(led.change()).toMatchObject({ generation: 6, inSync: ['b1', 'b2', 'b3'], drained: true });
    expect(await w.outcome(append)).toBe(0);
  });

  it('is not drained while an append from before the fence is still being written', async () => {
    const led = lead({ ...ROW, inSync: ['b1', 'b2', 'b3'] });
    for (const id of ['b2', 'b3']) led.follow({ broker: id, incarnation: 1, end: 0, lastEpoch: 0, send });
    const append = led.append([payload('a')]);
    await w.advance(0);
    led.update({ ...ROW, inSync: ['b1', 'b2', 'b3'], state: 'draining', generation: 6, move: HAND_OVER });
    // The copies have all records in the log, but not the one still being written.
    expect(led.change()).toBeNull();
    await w.advance(50);
    for (const id of ['b2', 'b3']) led.acknowledge(id, 1, 1);
    expect(led.change()).toMatchObject({ drained: true, leaderOffset: 1 });
    expect(await w.outcome(append)).toBe(0);
  });

  it('reports a copy out of sync that never reached it in this epoch', async () => {
    await w.outcome(log.append([{ epoch: 3, payload: payload('of an epoch before') }]));
    const led = lead();
    await w.advance(9_900);
    expect(led.change()).toBeNull();
    await w.advance(200);
    expect(led.change()).toMatchObject({ generation: 5, inSync: ['b1'] });
  });

  it('keeps an idle copy in sync at the first append after a long pause', async () => {
    const led = lead();
    led.follow({ broker: 'b2', incarnation: 1, end: 0, lastEpoch: 0, send });
    await w.advance(60_000);
    const append = led.append([payload('a')]);
    await w.advance(50);
    expect(led.change()).toBeNull();
    led.acknowledge('b2', 1, 1);
    expect(led.change()).toBeNull();
    expect(await w.outcome(append)).toBe(0);
  });

  it('acknowledges without a removed copy once that report is accepted, and can report it again from there', async () => {
    const led = lead({ ...ROW, inSync: ['b1', 'b2', 'b3'] });
    for (const id of ['b2', 'b3']) led.follow({ broker: id, incarnation: 1, end: 0, lastEpoch: 0, send });
    const append = led.append([payload('a')]);
    await w.advance(50);
    led.acknowledge('b2', 1, 1);
    await w.advance(10_100);
    const report = led.change();
    expect(report).toMatchObject({ inSync: ['b1', 'b2'] });
    if (report !== null) led.answered(report, true);
    expect(await isDone(append)).toBe(true);
    led.acknowledge('b3', 1, 1);
    expect(led.change()).toMatchObject({ generation: 6, inSync: ['b1', 'b2', 'b3'] });
  });

  it('truncates a copy to where the two logs differ, judged by the epochs of their records', async () => {
    await w.outcome(log.append([1, 1, 3, 5].map((epoch) => ({ epoch, payload: payload('x') }))));
    const led = lead();
    const parting = (end: number, lastEpoch: number): number | 'same' => {
      sent = [];
      led.follow({ broker: 'b2', incarnation: 1, end, lastEpoch, send });
      const [first] = sent;
      return first?.type === 'truncate' ? first.to : 'same';
    };
    expect(parting(0, 0)).toBe('same');
    expect(parting(4, 5)).toBe('same');
    expect(parting(2, 1)).toBe('same');
    // Longer than this log: truncated to its end. An epoch that this log lacks: truncated to where a later one begins.
    expect(parting(6, 5)).toBe(4);
    expect(parting(4, 4)).toBe(3);
    expect(parting(3, 2)).toBe(2);
    expect(parting(9, 2)).toBe(2);
    // The same epoch at the wrong offset: one record at a time.
    expect(parting(3, 1)).toBe(2);
    expect(parting(2, 2)).toBe(1);
  });

  it('returns no records after a change of leader until the in-sync copies have what its log held at the start', async () => {
    await w.outcome(log.append([{ epoch: 3, payload: payload('acknowledged by another') }]));
    const led = lead();
    expect(() => led.readableFrom(0).end).toThrow(/has a new leader that is not ready yet/);
    led.follow({ broker: 'b2', incarnation: 1, end: 0, lastEpoch: 0, send });
    expect(() => led.readableFrom(0).end).toThrow(/has a new leader that is not ready yet/);
    led.acknowledge('b2', 1, 1);
    expect(led.readableFrom(0).end).toBe(1);
  });

  it("ignores the records of a copy's older registration", async () => {
    const led = lead();
    led.follow({ broker: 'b3', incarnation: 2, end: 0, lastEpoch: 0, send });
    led.forget('b3', 3);
    expect(led.change()).toBeNull();
    led.follow({ broker: 'b3', incarnation: 3, end: 0, lastEpoch: 0, send });
    led.follow({ broker: 'b3', incarnation: 2, end: 0, lastEpoch: 0, send });
    expect(sent.at(-1)).toMatchObject({ type: 'refused' });
    expect(led.change()).toMatchObject({ inSync: ['b1', 'b2', 'b3'] });
  });

  it('rejects an append with outcome_unknown if the epoch ends before the records are on its own disk', async () => {
    const led = lead();
    const first = led.append([payload('a')]);
    await w.advance(0);
    const appends = Promise.allSettled([first, led.append([payload('b')])]);
    led.close();
    // The second has not begun, and is never written.
    expect(await w.outcome(appends)).toMatchObject([
      { reason: { code: 'outcome_unknown' } },
      { reason: { code: 'unavailable' } },
    ]);
    expect(led.log.end).toBe(1);
  });

  it('rejects an append with outcome_unknown if the epoch ends first', async () => {
    const led = lead();
    const append = led.append([payload('a')]);
    append.catch(() => {});
    await w.advance(50);
    led.close();
    await expect(w.outcome(append)).rejects.toMatchObject({ code: 'outcome_unknown' });
  });

  describe('with a log behind that of a copy', () => {
    const records = (epoch: number, ...texts: string[]) =>
      texts.map((text) => ({ epoch, payload: payload(text) }));

    it.each([
      [1, true],
      [2, false],
    ])(
      'vouches for its own copy only if that cannot become eligible: minInSync %i',
      async (minInSync, vouches) => {
        const led = lead({ ...ROW, state: 'assigning', minInSync });
        led.follow({ broker: 'b2', incarnation: 1, end: 3, lastEpoch: 4, send });
        expect(led.change()?.lapsed?.includes('b1')).toBe(vouches);
      },
    );

    it('serves nothing, truncates no in-sync copy and reports itself out of sync', async () => {
      await w.outcome(log.append(records(4, 'a')));
      const led = lead({ ...ROW, state: 'assigning' });
      const append = led.append([payload('mine')]);
      append.catch(() => {});
      await w.advance(10);
      led.follow({ broker: 'b2', incarnation: 1, end: 3, lastEpoch: 4, send });
      expect(sent).toEqual([{ type: 'refused', shard: ROW.shard, epoch: 5 }]);
      expect(led.isBehind).toBe(true);
      await expect(append).rejects.toMatchObject({ code: 'outcome_unknown' });
      await expect(led.append([payload('x')])).rejects.toMatchObject({ code: 'unavailable' });
      expect(() => led.readableFrom(0).end).toThrow(/another copy has records that its leader lacks/);
      expect(led.change()).toMatchObject({ generation: 5, inSync: ['b2'] });
    });

    it('truncates a copy that is out of sync, and an in-sync one whose longer log is of an older epoch', async () => {
      await w.outcome(log.append(records(4, 'a')));
      const led = lead();
      led.follow({ broker: 'b3', incarnation: 1, end: 3, lastEpoch: 4, send });
      led.follow({ broker: 'b2', incarnation: 1, end: 3, lastEpoch: 3, send });
      expect(sent.map(({ type }) => type)).toEqual(['truncate', 'truncate']);
      expect(led.isBehind).toBe(false);
    });

    it('keeps leading if an in-sync copy has more records of its own epoch', async () => {
      const led = lead();
      led.follow({ broker: 'b2', incarnation: 1, end: 0, lastEpoch: 0, send });
      const append = led.append([payload('a'), payload('b')]);
      await w.advance(10);
      led.follow({ broker: 'b2', incarnation: 1, end: 2, lastEpoch: 5, send });
      expect(await w.outcome(append)).toBe(0);
      expect(led.isBehind).toBe(false);
    });
  });
});
