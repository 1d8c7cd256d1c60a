import { describe, expect, it } from 'vitest';
import { Link } from '../../../../src/client/kit/copy/link.ts';
import type { LeadMessage } from '../../../../src/client/kit/copy/protocol.ts';
import { LedShard } from '../../../../src/client/kit/led-shard.ts';
import { SyncTimes } from '../../../../src/platform/disk/sync-times.ts';
import { RecordStore } from '../../../../src/broker/store/record-store.ts';
import type { WatchedAssignment } from '../../../../src/protocol/index.ts';
import { ManualStore, someRecords } from '../../../support/fakes/manual-disk.ts';
import { staged } from '../../../support/rows.ts';
import { outcomeOf } from '../../../support/fakes/scripted-net.ts';
import { VirtualClock } from '../../../support/fakes/virtual-clock.ts';
import { shownRow } from '../../../support/fakes/scripted-node.ts';
import { logsOf } from '../../../support/fakes/shard-logs.ts';

const ROW = shownRow('s/0', ['b1', 'b2', 'b3'], { inSync: ['b1', 'b2'] });
const FENCE = { state: 'draining', generation: 6, epoch: 6, move: staged({ step: 'fenced' }) } as const;

/** The leader b1 at epoch 5, whose log opens with some records of epoch 4. */
async function leading({ records = 0, copyRate = 1_000, check, own, ...fields }: Options = {}) {
  const [clock, disk] = [new VirtualClock({ thorough: true }), new ManualStore()];
  const log = await logsOf(await RecordStore.open(disk)).openShard(ROW.shard, 1);
  await log.append(someRecords(records, 4));
  const calls = { changes: 0, failures: [] as unknown[] };
  const row = { ...ROW, ...fields };
  const led = new LedShard({
    self: 'b1',
    row,
    log,
    clock,
    reads: new SyncTimes(clock),
    copyRate,
    check,
    ...own,
    onChange: () => void calls.changes++,
    onFailure: (error) => void calls.failures.push(error),
  });
  /** `got` has the messages to the copy: records as `from+count`. */
  const follow = (copy: string, end = 0, lastEpoch = 0, incarnation = 1) => {
    const got: string[] = [];
    const send = (m: LeadMessage): void =>
      void got.push(m.type === 'records' ? `${m.from}+${m.records.length}` : m.type);
    led.follow({ broker: copy, incarnation, end, lastEpoch, send });
    return { got, detach: () => led.detach(copy, send), fill: () => led.giveUpOn(copy, send) };
  };
  const append = async (count = 1) => {
    const outcome = outcomeOf(led.append(someRecords(count, 0).map(({ payload }) => payload)));
    await clock.settle();
    return outcome;
  };
  return { clock, disk, log, row, led, calls, follow, append };
}

type Options = Partial<WatchedAssignment> & {
  records?: number;
  copyRate?: number;
  own?: { acknowledgedBefore?: number; uncomparedForMs?: () => number };
  check?: { isRunning: boolean; hurry(): void };
};
type Rig = Awaited<ReturnType<typeof leading>>;

describe('the records that a leader sends', () => {
  it('go to a copy in sync at once, 8,000 at most, and one message at a time', async () => {
    const { clock, led, follow, append } = await leading({ records: 8_044, copyRate: 1 });
    const { got } = follow('b2');
    await append();
    expect(got).toEqual(['0+8000']);
    for (const end of [8_000, 8_045]) {
      led.acknowledge('b2', 1, end);
      await clock.settle();
    }
    expect(got).toEqual(['0+8000', '8000+45']);
  });

  it.each([
    [100, 25, '0+10', 100],
    [100, 4, '0+4', 40],
    [2, 4, '0+1', 500],
    [160_000, 8_100, '0+8000', 50],
  ])(
    'go to a copy out of sync at %d a second: of %d first %s after %d ms',
    async (copyRate, records, part, ms) => {
      const { clock, follow } = await leading({ records, copyRate });
      const { got } = follow('b3');
      await clock.advance(ms - 1);
      expect(got).toEqual([]);
      await clock.advance(1);
      expect(got).toEqual([part]);
    },
  );

  it('are not limited for a copy that a report under way may have added', async () => {
    const { led, follow, append } = await leading({ copyRate: 1 });
    const { got } = follow('b3');
    led.change();
    await append(5);
    expect(got).toEqual(['0+5']);
  });

  it('start again for a copy that asks again while a message is under way', async () => {
    const { clock, follow } = await leading({ records: 3 });
    follow('b2');
    await clock.settle();
    const { got } = follow('b2', 1, 4);
    await clock.settle();
    expect(got).toEqual(['1+2']);
  });

  it.each([
    ['the epoch ends', ({ led }: Rig) => led.close()],
    ['the shard is fenced', ({ led }: Rig) => led.update({ ...ROW, ...FENCE })],
    [
      'the copy leaves the row',
      ({ led }: Rig) => led.update({ ...ROW, generation: 6, replicas: ['b1', 'b2'] }),
    ],
    ['its broker registers again', ({ led }: Rig) => led.forget('b3', 2)],
    ['the copy asks again', ({ follow }: Rig) => void follow('b3')],
  ])('are dropped if %s while they are read', async (_, happen) => {
    const rig = await leading({ records: 1 });
    rig.disk.reading.block();
    const { got } = rig.follow('b3');
    await rig.clock.advance(1);
    happen(rig);
    rig.disk.reading.release();
    await rig.clock.settle();
    expect(got).toEqual([]);
  });

  it('do not go to a copy whose connection has closed, nor does it count as in sync', async () => {
    const { clock, led, follow, append } = await leading();
    const { got, detach } = follow('b3');
    detach();
    expect(led.change()).toBeNull();
    await append();
    await clock.advance(100);
    expect(got).toEqual([]);
  });

  it.each([
    ['stops the broker while it leads', 1],
    ['is ignored after the epoch', 0],
  ])('may be unreadable, which %s', async (_, failures) => {
    const { clock, disk, led, calls, follow } = await leading({ records: 1 });
    disk.reading.failure = new Error('cannot read');
    follow('b2');
    if (failures === 0) led.close();
    await clock.settle();
    expect(calls.failures).toHaveLength(failures);
  });
});

describe('a leader whose disk is slow', () => {
  it('keeps a copy in sync that needs many slow reads to catch up', async () => {
    const { clock, disk, led, follow } = await leading({ records: 1_000 });
    disk.reading.block();
    follow('b2');
    for (const end of [256, 512, 768, 1_000]) {
      await clock.advance(6_000);
      expect(led.change()).toBeNull();
      disk.reading.release();
      await clock.advance(1_000);
      expect(led.change()).toBeNull();
      disk.reading.block();
      led.acknowledge('b2', 1, end);
    }
    expect(led.acknowledged).toBe(1_000);
  });

  it.each(['gets its records and stays silent', 'disconnects'])(
    'removes a copy 10 s after it %s',
    async (how) => {
      const { clock, disk, led, follow } = await leading({ records: 1 });
      disk.reading.block();
      const { detach } = follow('b2');
      await clock.advance(60_000);
      if (how === 'disconnects') detach();
      else disk.reading.release();
      await clock.settle();
      await clock.advance(10_000);
      expect(led.change()).toBeNull();
      await clock.advance(1);
      expect(led.change()).toMatchObject({ inSync: ['b1'] });
    },
  );

  it('does not count the time between two of its epochs as lag', async () => {
    const { clock, log, row, led } = await leading({ records: 1 });
    await clock.advance(1_000);
    led.close();
    await clock.advance(60_000);
    const next = new LedShard({
      self: 'b1',
      row: { ...row, epoch: 6, generation: 6 },
      log,
      clock,
      reads: new SyncTimes(clock),
      copyRate: 1,
      before: led,
      onChange: () => {},
      onFailure: () => {},
    });
    await clock.advance(9_000);
    expect(next.change()).toBeNull();
    await clock.advance(1);
    expect(next.change()).toMatchObject({ inSync: ['b1'] });
  });
});

describe('a leader', () => {
  it('refuses a broker that has no copy, and every broker after its epoch', async () => {
    const { led, follow } = await leading();
    expect(follow('b4').got).toEqual(['refused']);
    led.close();
    expect(follow('b2').got).toEqual(['refused']);
  });

  it('does not count a copy that it has told to truncate', async () => {
    const { led, follow } = await leading({ records: 2 });
    expect([follow('b2', 2, 3).got, led.acknowledged]).toEqual([['truncate'], 0]);
  });

  it('counts acknowledgements of the incarnation that follows only, and none beyond its log', async () => {
    const { led, follow } = await leading({ records: 2 });
    led.acknowledge('b2', 2, 2);
    follow('b2', 0, 0, 2);
    for (const incarnation of [1, 3]) led.acknowledge('b2', incarnation, 2);
    led.acknowledge('b2', 2, 3);
    expect(led.acknowledged).toBe(0);
  });

  it('forgets the offset of a copy only for a newer incarnation, and says so', async () => {
    const { led, calls, follow } = await leading({ records: 2 });
    follow('b3', 2, 4, 2);
    led.forget('b3', 2);
    expect([led.offsets().followers, calls.changes]).toEqual([{ b3: 2 }, 1]);
    led.forget('b3', 3);
    expect([led.offsets(), calls.changes]).toEqual([
      { shard: 's/0', generation: 5, leaderOffset: 2, followers: {} },
      2,
    ]);
  });

  it('answers each append with its own first offset, as far as the copies have come', async () => {
    const { clock, led, follow, append } = await leading();
    follow('b2');
    const appends = [await append(2), await append(1), await append(3)];
    led.acknowledge('b2', 1, 5);
    await clock.settle();
    expect([appends.map(({ now }) => now), led.readableFrom(0).end]).toEqual([[0, 2, 'waiting'], 5]);
  });

  it('takes 1,000 records in one append, but not 1,001', async () => {
    const { log, append } = await leading({ inSync: ['b1'] });
    expect((await append(1_001)).now).toMatchObject({ code: 'limit_exceeded' });
    expect([(await append(1_000)).now, log.end]).toEqual([0, 1_000]);
  });

  it('is idle only while no append is being written or waits for a copy, also after a failed one', async () => {
    const { clock, disk, led, follow, append } = await leading();
    follow('b2');
    disk.writing.block();
    await append();
    expect(led.isIdle).toBe(false);
    disk.writing.release();
    await clock.settle();
    expect(led.isIdle).toBe(false);
    led.acknowledge('b2', 1, 1);
    expect(led.isIdle).toBe(true);
    disk.writing.failure = new Error('cannot write');
    await append();
    expect(led.isIdle).toBe(true);
  });

  it('that is the only copy in sync returns the records of earlier epochs at once', async () => {
    expect((await leading({ records: 2, inSync: ['b1'] })).led.readableFrom(0).end).toBe(2);
  });

  it.each([
    [{ inSync: ROW.replicas }, false],
    [{ inSync: ROW.replicas, move: staged() }, true],
    [{ inSync: ['b1', 'b2'] }, true],
  ])('with the row %j reports offsets with its heartbeats: %s', async (fields, needs) => {
    expect((await leading(fields)).led.needsOffsetReports).toBe(needs);
  });

  it.each(['is not confirmed', 'has ended'])('reports no change for an epoch that %s', async (how) => {
    const { led, follow } = await leading(how === 'has ended' ? {} : { state: 'assigning' });
    follow('b3');
    if (how === 'has ended') led.close();
    expect(led.change()).toBeNull();
  });

  it('is behind a copy that a report under way may have added, and says so once', async () => {
    const { led, calls, follow } = await leading();
    follow('b3');
    led.change();
    calls.changes = 0;
    for (const copy of ['b3', 'b3']) follow(copy, 1, 4);
    expect([led.isBehind, calls.changes]).toEqual([true, 1]);
  });

  it('is behind a copy by the log that it opened with, whatever it has appended since', async () => {
    const { led, follow, append } = await leading({ records: 1 });
    await append(5);
    follow('b2', 2, 4);
    expect(led.isBehind).toBe(true);
  });
});

describe('a leader with too few copies in sync', () => {
  it('fails the appends that wait, shows none of their records, and takes no more', async () => {
    const { clock, log, row, led, append } = await leading({ minInSync: 2 });
    const waiting = await append();
    led.update({ ...row, generation: 6, inSync: ['b1'] });
    await clock.settle();
    expect([waiting.now, (await append()).now]).toMatchObject([
      { code: 'outcome_unknown' },
      { code: 'too_few_in_sync' },
    ]);
    expect([led.readableFrom(0).end, log.end]).toEqual([0, 1]);
  });

  it('keeps a full copy in the set while only a lost report has proposed another', async () => {
    const { led, follow } = await leading({ minInSync: 2 });
    const { fill } = follow('b2');
    follow('b3');
    led.answered(led.change()!, false);
    fill();
    expect(led.change()?.inSync).toEqual(['b1', 'b2', 'b3']);
  });

  it('knows so from its accepted report, before the row arrives', async () => {
    const { clock, led, append } = await leading({ minInSync: 2, records: 1 });
    clock.jump(10_001);
    led.answered(led.change() ?? led.offsets(), true);
    expect((await append()).now).toMatchObject({ code: 'too_few_in_sync' });
    expect(() => led.readableFrom(0).end).toThrow(/minInSync/);
  });
});

describe('a leader at a fence', () => {
  it.each([
    ['active', { epoch: 5, state: 'active' }, true],
    ['active', { epoch: 6, state: 'draining' }, true],
    ['active', { epoch: 6, state: 'active' }, false],
    ['assigning', { epoch: 6, state: 'draining' }, false],
    ['draining', { epoch: 6, state: 'draining' }, false],
  ] as const)('goes on from %s at epoch 5 to %j: %s', async (state, next, continues) => {
    expect((await leading({ state })).led.continuesWith({ ...ROW, ...next })).toBe(continues);
  });

  it('does not go on if it was closed', async () => {
    const { led } = await leading();
    led.close();
    expect(led.continuesWith({ ...ROW, ...FENCE })).toBe(false);
  });

  it('is drained only after each copy has compared its log again, and says so once', async () => {
    const { led, follow } = await leading();
    follow('b2');
    led.update({ ...ROW, ...FENCE });
    expect(led.change()).toBeNull();
    follow('b2');
    expect(led.change()).toMatchObject({ generation: 6, inSync: ['b1', 'b2'], drained: true });
    expect(led.change()).toBeNull();
  });

  it.each([
    ['the destination is not in sync', { ...FENCE, move: staged({ to: 'b3' }) }],
    ['the move is only staged', { move: staged() }],
  ])('is not drained while %s', async (_, fields) => {
    const { led, follow } = await leading(fields);
    follow('b2');
    expect(led.change()).toBeNull();
  });

  it('does not write an append that was waiting for its turn', async () => {
    const { clock, disk, log, led, append } = await leading();
    disk.writing.block();
    await append();
    const second = await append();
    led.update({ ...ROW, ...FENCE });
    disk.writing.release();
    await clock.settle();
    expect([second.now, log.end]).toMatchObject([{ code: 'unavailable' }, 1]);
  });
});

it.each([
  [
    ['b1', 'b3'],
    [10, 20, 40],
  ],
  [['b1', 'b2', 'b3'], [300]],
])('behind a slow link, a quiet copy of %j is back in sync after %j s', async (inSync, waits) => {
  const { clock, row, led, log, follow, append } = await leading({ inSync });
  const link = new Link({ bufferedBytes: 1 }, clock);
  link.join({ onTurn() {}, onProgress() {}, keepsUp: () => false });
  if (inSync.includes('b2')) follow('b2');
  led.follow({ broker: 'b3', incarnation: 1, end: 0, lastEpoch: 0, send() {}, link });
  const secondsUntilChange = async () => {
    let [seconds, change] = [0, led.change()];
    for (; change === null && seconds < 999; seconds++) {
      await clock.advance(1_000);
      change = led.change();
    }
    led.answered(change!, true);
    led.update({ ...row, generation: change!.generation + 1, inSync: change!.inSync! });
    return seconds;
  };
  for (const seconds of waits) {
    await append();
    if (inSync.includes('b2')) led.acknowledge('b2', 1, log.end);
    await secondsUntilChange();
    led.acknowledge('b3', 1, log.end);
    expect(await secondsUntilChange()).toBe(seconds);
  }
});

const adding = (to: string, drops: string | null) =>
  staged({ role: 'follower', step: 'joining', to, drops, copied: true });

it.each([
  { name: 'has one copy', replicas: ['b1'], waits: false },
  {
    name: 'has one copy, which is being replaced',
    replicas: ['b1', 'b2'],
    move: adding('b2', 'b1'),
    waits: false,
  },
  { name: 'is getting its second copy', replicas: ['b1', 'b2'], move: adding('b2', null), waits: false },
  { name: 'has a second copy out of sync', replicas: ['b1', 'b2'], waits: true },
  {
    name: 'has such a copy, which is being replaced',
    replicas: ['b1', 'b2', 'b3'],
    move: adding('b3', 'b2'),
    waits: true,
  },
])(
  'during the check of its leader, an append to a shard that $name waits: $waits',
  async ({ replicas, move = null, waits }) => {
    const { append } = await leading({
      replicas,
      move,
      inSync: ['b1'],
      check: { isRunning: true, hurry() {} },
    });
    expect((await append()).now === 'waiting').toBe(waits);
  },
);

describe('the last copy of a shard', () => {
  const LAST = { records: 5, inSync: ['b1'], minInSync: 2 };

  it('serves the records that it knows to be acknowledged, with an end that covers the doubtful ones', async () => {
    const { led } = await leading({ ...LAST, own: { acknowledgedBefore: 3 } });
    expect(led.readableFrom(2)).toEqual({ until: 3, end: 5 });
    for (const offset of [3, 5, 9]) expect(() => led.readableFrom(offset)).toThrow(/minInSync/);
  });

  it('answers a read at its end if no record is in doubt', async () => {
    const { led } = await leading({ ...LAST, own: { acknowledgedBefore: 5 } });
    expect(led.readableFrom(5)).toEqual({ until: 5, end: 5 });
  });
});

describe('an uncompared leader whose other copy in sync is down', () => {
  it.each([
    { forMs: 14_000, lapsed: ['b3'], awaits: true },
    { forMs: 15_000, lapsed: ['b3'], awaits: false },
    { forMs: 600_000, lapsed: undefined, awaits: true },
  ])('takes only a lapsed copy as its witness, after 15 s: %j', async ({ forMs, lapsed, awaits }) => {
    const own = { uncomparedForMs: () => forMs };
    const { led, follow } = await leading({ records: 2, state: 'assigning', lapsed, own });
    follow('b3', 1, 4);
    expect(led.awaitsComparison).toBe(awaits);
  });

  it('has the cluster forget a lapsed copy that is ahead of it, before that copy is set aside', async () => {
    const own = { uncomparedForMs: () => 15_000 };
    const { clock, row, led, follow } = await leading({
      records: 2,
      state: 'assigning',
      lapsed: ['b3'],
      own,
    });
    const ask = async () => {
      const { got } = follow('b3', 3, 4);
      await clock.settle();
      return got;
    };
    expect(await ask()).toEqual(['refused']);
    const active = { ...row, state: 'active', inSync: ['b1'] } as const;
    led.update({ ...active, generation: 6, lapsed: ['b2', 'b3'] });
    expect(led.change()).toMatchObject({ inSync: ['b1'], lapsed: ['b2'] });
    led.update({ ...active, generation: 7, lapsed: ['b2'] });
    expect(await ask()).toEqual(['truncate']);
  });
});
