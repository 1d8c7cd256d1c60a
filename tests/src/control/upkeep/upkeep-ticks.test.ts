import { beforeEach, describe, expect, it } from 'vitest';
import { MAX_STOPPING_MS } from '../../../../placement/model/index.ts';
import { FORGET_BROKER_AFTER_MS } from '../../../../src/control/upkeep/forget.ts';
import { BrokerUpkeep } from '../../../../src/control/upkeep/upkeep.ts';
import { EvenkeelError } from '../../../../src/errors.ts';
import { HandState } from '../../../support/fakes/hand-state.ts';
import { HandLeader, sessionOf, throwing } from '../hand-leader.ts';

const S0 = 'stream:s/0';
const TICK_MS = 250;
let l: HandLeader;
let upkeep: BrokerUpkeep;

function lead(state: HandState): void {
  l = new HandLeader(state);
  l.state.timeMs = l.nowMs;
  upkeep = new BrokerUpkeep(l.term, l.options);
}

beforeEach(() => lead(new HandState('b1')));

async function run(ms: number): Promise<void> {
  upkeep.start();
  await l.advance(ms);
}

/** Lets a long time pass as a stall, in which nobody falls silent, and then runs one tick. */
async function tickAfter(ms: number): Promise<void> {
  l.clock.jump(ms);
  await l.advance();
}

function neverServed(fields: Parameters<HandState['shard']>[2] = {}): void {
  l.state.policy({ fenceTimeoutMs: 500 });
  l.state.broker('b1', { lifecycle: 'down', downSinceMs: l.nowMs });
  l.state.shards(1, ['b1'], { state: 'assigning', served: 'never', generation: 6, ...fields });
}

describe.each<[string, () => unknown, number, object, string]>([
  [
    'declares a silent broker down',
    () => {
      l.state.policy({ dampAfterDowns: 1 });
      l.state.broker('b1', { lifecycle: 'draining', incarnation: 4 });
    },
    6_500,
    { type: 'setLifecycle', broker: 'b1', incarnation: 4, lifecycle: 'down' },
    'could not declare the broker gone',
  ],
  [
    'stores the default of dampAfterDowns for a down that an earlier leader counted',
    () => l.clock.setTimeout(() => l.state.broker('b1', { downsAtMs: [l.nowMs] }), 400),
    500,
    { type: 'setPolicy', patch: { dampAfterDowns: 1 } },
    'could not store the default of dampAfterDowns',
  ],
  [
    'forgets a broker',
    () => l.state.broker('b1', { lifecycle: 'left', downSinceMs: l.nowMs + 500 - FORGET_BROKER_AFTER_MS }),
    500,
    { type: 'removeBroker', broker: 'b1', incarnation: 1 },
    'could not forget the broker',
  ],
  [
    'ends a mode',
    () => l.state.broker('b1', { cordon: { untilMs: l.nowMs + 500, reason: '' } }),
    500,
    { type: 'endModes' },
    'could not end the modes of brokers',
  ],
  [
    'ends a pause',
    () => {
      const pause = {
        kind: 'paused',
        scope: 'broker',
        name: 'b1',
        untilMs: l.nowMs + 500,
        reason: '',
      } as const;
      l.state.write((state) => state.setStops([pause]));
    },
    500,
    { type: 'endModes' },
    'could not end the modes of brokers',
  ],
  [
    'places a shard again that nobody served',
    neverServed,
    500,
    { type: 'abandonShard', shard: S0, expectedGeneration: 6 },
    'could not place the shard again',
  ],
])('the entry that %s', (_, prepare, dueMs, command, warning) => {
  beforeEach(async () => {
    prepare();
    l.isSlow = true;
    await run(dueMs - 1);
  });

  it('is proposed when it is due, and once while it is on its way', async () => {
    expect(l.commands()).toEqual([]);
    await l.advance(1);
    expect(l.commands()).toMatchObject([command]);
    await l.advance(4 * TICK_MS);
    expect(l.commands()).toHaveLength(1);
  });

  it('is proposed again at the next tick each time it fails, and logged once', async () => {
    await l.advance(1);
    for (const n of [0, 1]) {
      l.open[n]!.fail(new EvenkeelError('overloaded', 'busy'));
      await l.advance(TICK_MS);
    }
    expect(l.commands()).toMatchObject([command, command, command]);
    expect(l.warnings).toEqual([warning]);
  });

  it('fails without a warning after the end of the term', async () => {
    await l.advance(1);
    l.term.close();
    upkeep.close();
    l.open[0]!.fail(new EvenkeelError('no_leader', 'gone'));
    await l.advance(TICK_MS);
    expect([l.warnings, l.proposed.length, l.clock.timers]).toEqual([[], 1, 0]);
  });
});

it('the default of dampAfterDowns is stored before the first down', async () => {
  l.isSlow = true;
  await run(6_500);
  expect(l.commands()).toMatchObject([
    { type: 'setPolicy', patch: { dampAfterDowns: 1 } },
    { type: 'setLifecycle' },
  ]);
});

it.each(['down', 'left'] as const)(
  'a broker that is %s is not declared down for its silence',
  async (lifecycle) => {
    l.state.broker('b1', { lifecycle });
    await run(7_000);
    expect(l.commands()).toEqual([]);
  },
);

it.each([
  ['gets an entry after 10 s without one while a mode is on', { cordon: { untilMs: 1e9, reason: '' } }, 1],
  [
    'gets an entry after 10 s without one while a broker with a copy is gone',
    { lifecycle: 'down', downSinceMs: 1e9 },
    1,
  ],
  ['gets no entry for the time alone otherwise', {}, 0],
] as const)('the log %s', async (_, fields, entries) => {
  l.state.shard(S0, ['b1']);
  l.state.broker('b1', fields);
  l.state.broker('b2', { lifecycle: 'left', downSinceMs: 1e9 });
  await run(0);
  await tickAfter(10_000 - TICK_MS);
  expect(l.commands()).toEqual([]);
  await l.advance(TICK_MS);
  expect(l.commands('endModes')).toHaveLength(entries);
});

describe('a broker that waits to leave', () => {
  beforeEach(() => void l.term.registrations.leaving.set('b1', 1));

  it('is declared left once, when no assignment names it any more', async () => {
    l.state.shard(S0, ['b1']);
    await run(1_000);
    expect(l.commands()).toEqual([]);
    l.state.shard(S0, ['b2']);
    await l.advance(1_000);
    expect(l.commands()).toMatchObject([{ broker: 'b1', incarnation: 1, lifecycle: 'left' }]);
  });

  it.each([
    ['overloaded', 3],
    ['stale_incarnation', 1],
  ] as const)('whose entry fails with %s gets %i tries in three ticks', async (code, tries) => {
    l.onPropose = throwing(new EvenkeelError(code, 'no'));
    await run(2 * TICK_MS);
    expect(l.commands()).toHaveLength(tries);
  });
});

describe('a broker that announces its shutdown and goes on running', () => {
  const ended = { type: 'setCondition', broker: 'b1', incarnation: 1, stopping: false };

  beforeEach(async () => {
    l.state.broker('b1', { shutdown: 'stopping' });
    l.state.broker('b2', { lifecycle: 'down', shutdown: 'stopped' });
    await run(0);
    await tickAfter(MAX_STOPPING_MS - TICK_MS);
  });

  it('may lead again after five minutes, by one entry', async () => {
    expect(l.commands()).toEqual([]);
    await l.advance(TICK_MS);
    expect(l.commands()).toEqual([ended]);
    await l.advance(2 * TICK_MS);
    expect(l.commands()).toEqual([ended]);
  });

  it('is tried again five minutes later if that entry fails', async () => {
    l.onPropose = throwing(new Error('no quorum'));
    await l.advance(2 * TICK_MS);
    expect(l.warnings).toEqual(['could not end the shutdown']);
    await tickAfter(MAX_STOPPING_MS);
    expect(l.commands()).toEqual([ended, ended]);
  });

  it('has the full time again as a new incarnation', async () => {
    l.state.broker('b1', { shutdown: 'stopping', incarnation: 2 });
    await l.advance(2 * TICK_MS);
    expect(l.commands()).toEqual([]);
  });

  it('has the full time again for its second shutdown', async () => {
    l.state.broker('b1');
    await l.advance(TICK_MS);
    l.state.broker('b1', { shutdown: 'stopping' });
    await l.advance(2 * TICK_MS);
    expect(l.commands()).toEqual([]);
  });
});

describe('a pass runs without any entry', () => {
  it('each time that a broker falls silent or is heard again, and not in between', async () => {
    const { session } = sessionOf('b1');
    await run(0);
    await l.pass();
    for (const event of ['disconnected', 'heard', 'disconnected'] as const) {
      l.term.leases.liveness[event]('b1', 1, session);
      await l.advance(1_000);
    }
    expect(l.plannedAtMs).toEqual([0, 250, 1_250, 2_250]);
  });

  it('when a confirmation is overdue that was open before the election', async () => {
    const state = new HandState('b1');
    state.policy({ fenceTimeoutMs: 500 });
    state.shards(1, ['b1'], { state: 'assigning' });
    lead(state);
    await run(0);
    await l.pass();
    await l.advance(2_000);
    expect(l.plannedAtMs).toEqual([0, 500]);
  });
});

describe('an unconfirmed shard is not placed again', () => {
  it.each(['before', 'leader'] as const)('if it may have records: served %s', async (served) => {
    neverServed({ served });
    await run(1_000);
    expect(l.commands()).toEqual([]);
  });

  it.each(['live', 'draining'] as const)('while one of its copies in sync is %s', async (lifecycle) => {
    l.state.broker('b2', { lifecycle });
    neverServed({ replicas: ['b1', 'b2'], inSync: ['b1', 'b2'] });
    await run(1_000);
    expect(l.commands()).toEqual([]);
  });
});

describe('a leader with a failed disk that misses a confirmation', () => {
  beforeEach(() => {
    l.state.broker('b1', { disk: 'failed', incarnation: 4 });
    l.state.shards(1, ['b1'], { state: 'assigning' });
    l.keepHearing('b1');
  });

  it('is evicted in its incarnation, without force', async () => {
    await run(11_000);
    expect(l.commands()).toEqual([
      { type: 'evictBroker', broker: 'b1', unresponsive: 4, force: false, unheard: [] },
    ]);
    expect(l.warnings).toEqual(['evicted an unresponsive broker']);
  });

  it('is shown as spared, with the reason, if the eviction is refused', async () => {
    l.onPropose = throwing(new EvenkeelError('refused', 'it has the last copy'));
    await run(11_000);
    expect(l.term.outages.unresponsive.spared).toEqual([{ broker: 'b1', why: 'it has the last copy' }]);
    expect(l.warnings).toEqual(['did not evict an unresponsive broker']);
  });
});

describe('a leader that lacks CPU', () => {
  beforeEach(() => void (l.lacksCpu = l.isSlow = true));

  it('waits three times as long for a silent broker', async () => {
    await run(3 * 6_500 - 1);
    expect(l.commands('setLifecycle')).toEqual([]);
    await l.advance(1 + TICK_MS);
    expect(l.commands('setLifecycle')).toMatchObject([{ broker: 'b1', lifecycle: 'down' }]);
  });

  it('allows long leases, by one entry at a time, unless they are switched off', async () => {
    const untilMs = l.nowMs + 27_500;
    await run(5_000);
    expect(l.commands('allowLongLeases')).toEqual([{ type: 'allowLongLeases', untilMs }]);
    new BrokerUpkeep(l.term, { ...l.options, longLeases: false }).start();
    expect(l.commands('allowLongLeases')).toHaveLength(1);
  });

  it('leaves its patience to a leader with enough CPU, until the long leases are over', async () => {
    l.lacksCpu = false;
    l.state.write((state) => state.allowLongLeases(l.nowMs + 10_000));
    await run(9_999);
    expect(l.term.leases.liveness.patience).toBe(3);
    await l.advance(1);
    expect(l.term.leases.liveness.patience).toBe(1);
  });

  it('waits three times as long for a confirmation', async () => {
    l.isSlow = false;
    neverServed();
    await run(3 * 500 - 1);
    expect(l.commands('abandonShard')).toEqual([]);
    await l.advance(1);
    expect(l.commands('abandonShard')).toHaveLength(1);
  });
});

it('many shards that are placed again are one line in the log', async () => {
  neverServed();
  l.state.shards(50, ['b1'], { state: 'assigning', served: 'never' });
  l.isSlow = true;
  await run(500);
  expect(l.commands('abandonShard')).toHaveLength(50);
  expect(l.logged).toMatchObject([{ fields: { shard: S0, others: 49 } }]);
});
