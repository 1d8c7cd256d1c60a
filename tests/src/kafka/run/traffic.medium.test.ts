import { expect, it } from 'vitest';
import { eventText } from '../../../../src/cli/commands/kafka/run-text.ts';
import { parseBytes } from '../../../../src/platform/text/byte-sizes.ts';
import { SEED } from '../../../placement/support/seed.ts';
import { scaled } from '../../../support/scale.ts';
import { topic } from '../support/clusters.ts';
import { Dice } from '../support/dice.ts';
import {
  FakeKafka,
  FOLLOWER_LIST,
  FOLLOWER_RATE,
  isMoving,
  LEADER_LIST,
  LEADER_RATE,
  LOG_DIR_RATE,
} from '../support/fake-kafka.ts';
import { times } from '../support/plans.ts';
import { Operator } from '../support/runs.ts';
import { describeBothWays } from '../support/ways.ts';

const RATES = [LEADER_RATE, FOLLOWER_RATE];
const throttleBytes = 100_000;
const BYTES = 4_000_000;

/** Twelve equal partitions that broker 1 leads move from broker 2 to 3. The topic `other` stays. */
function drain({ written = 0, inTopic = 1, inBatch = 2, isOld = false } = {}) {
  const topics = Array.from({ length: 12 / inTopic }, (_, t) => topic(`t${t}`, times(inTopic, '1,2')));
  const kafka = new FakeKafka([1, 2, 3], [...topics.flat(), ...topic('other', '1,3')], isOld ? 3 : 4);
  for (const partition of kafka.partitions) Object.assign(partition, { bytes: BYTES, written });
  const operator = new Operator(kafka, { remove: [2], only: 'remove', maxMovesPerBroker: inBatch });
  operator.hasTraffic = true;
  const lines = () => operator.events.map((event) => eventText(event, operator.plan)).join('\n');
  return { kafka, operator, lines };
}

describeBothWays('a run under traffic', (itWithTools) => {
  /** The calls and pauses of one batch, in seconds, if each topic and broker needs calls of its own. */
  const OVERHEAD = 90;

  it.each(Array.from({ length: scaled(200) }, (_, i) => SEED * 100_000 + i))(
    'copies each batch at its rate and never faster, and restores all settings, also after a crash (seed %i)',
    async (seed) => {
      const dice = new Dice(seed);
      const one = <T>(...items: T[]) => dice.drawn(items, 1)[0]!;
      const [inTopic, inBatch] = [one(1, 2, 3, 12), one(1, 2, 3)];
      const { kafka, operator } = drain({ inTopic, inBatch, isOld: dice.oneIn(2) });
      for (const configs of [kafka.defaults, ...[...kafka.brokers.values()].map((each) => each.configs)])
        for (const key of dice.oneIn(2) ? dice.drawn([...RATES, LOG_DIR_RATE], 2) : [])
          configs.set(key, one('60000', '100000', '1000000000', '9223372036854775807'));
      const before = [kafka.settings, [...kafka.defaults]];
      const limitOf = (id: number, key: string) =>
        Math.min(
          throttleBytes,
          Number(kafka.brokers.get(id)!.configs.get(key) ?? kafka.defaults.get(key) ?? Infinity),
        );
      const [sent, received] = [limitOf(1, LEADER_RATE), limitOf(3, FOLLOWER_RATE)];
      const written = one(0, 5_000, 15_000) / inBatch;
      for (const partition of kafka.partitions) partition.written = written;
      // The leader also sends the new records to its old follower.
      const gain = Math.min(sent - inBatch * written, received) - inBatch * written;

      const batches: { bytes: number; fromMs: number; untilMs: number }[] = [];
      const crashAt = dice.oneIn(2) ? 5 + dice.below(80) : Infinity;
      let isDead = false;
      operator.around = (call) => {
        if (isDead) throw new Error('killed');
        const wasMoving = kafka.partitions.some(isMoving);
        if (wasMoving) batches.at(-1)!.untilMs = operator.nowMs;
        const result = call.run();
        const bytes = kafka.partitions.filter(isMoving).reduce((sum, each) => sum + each.bytes, 0);
        if (!wasMoving && bytes > 0) batches.push({ bytes, fromMs: operator.nowMs, untilMs: operator.nowMs });
        isDead = operator.calls.length === crashAt;
        return result;
      };
      // The partitions grow, so a run may take hours.
      const options = { throttleBytes, pollMs: operator.way === 'direct' ? 5_000 : undefined };
      await operator.finish(options).catch((error: unknown) => {
        expect(String(error)).toContain('killed');
        isDead = false;
        return operator.finish(options);
      });

      expect(batches).toHaveLength(12 / inBatch);
      for (const { bytes, fromMs, untilMs } of batches)
        expect((untilMs - fromMs) / 1_000).toBeLessThanOrEqual(bytes / gain + 1);
      expect(operator.nowMs / 1_000).toBeLessThanOrEqual(
        batches.reduce((sum, { bytes }) => sum + bytes / gain + OVERHEAD, OVERHEAD),
      );
      expect(operator.fastest).toBeLessThanOrEqual(Math.min(sent, received));
      expect(operator.notes).not.toMatch(/producers|no effect/);
      expect([kafka.settings, [...kafka.defaults], operator.claims]).toEqual([...before, null]);
    },
  );

  itWithTools('takes finished batches off the lists although --verify does nothing', async () => {
    const { kafka, operator } = drain({ written: 15_000, inBatch: 2 });
    operator.around = (call) =>
      call.action.endsWith('--verify') ? { isOk: true, stdout: '', stderr: '' } : call.run();
    await operator.finish({ throttleBytes });
    expect(kafka.settings).toEqual([]);
  });

  itWithTools('takes them off without kafka-configs too', async () => {
    const { operator } = drain({ written: 15_000 });
    operator.missing.add('kafka-configs');
    expect(await operator.finish({ throttleBytes })).toMatchObject({ moved: 12 });
  });

  it.each([
    ['its batch', 40_000, []],
    ["somebody else's list", 20_000, [LEADER_LIST, FOLLOWER_LIST]],
  ])('names a rate that does, if the producers of %s use it up', async (_, written, lists) => {
    const { kafka, operator } = drain({ written });
    kafka.partition('other-0').written = 500_000;
    for (const key of lists) kafka.topics.get('other')!.configs.set(key, '*');
    const message = await operator.finish({ throttleBytes }).then(() => '', String);
    const [, rate = ''] = /producers alone use up .* --throttle (\w+)/.exec(message) ?? [];
    expect(operator.notes.split(`--throttle ${rate}`)).toHaveLength(2);
    expect(await operator.finish({ throttleBytes: parseBytes(rate)! })).toMatchObject({ emptied: [2] });
  });

  it('frees the rate of busy partitions that arrive long before their batch ends', async () => {
    const { kafka, operator } = drain({ inBatch: 12 });
    for (const partition of kafka.partitions) partition.bytes = partition.topic === 't0' ? 60e6 : 1;
    operator.onPause = () => kafka.partitions.forEach((each) => (each.written = isMoving(each) ? 0 : 10_000));
    await operator.finish({ throttleBytes });
    expect(operator.nowMs).toBeLessThan(900_000);
  });

  /** One large partition, and eleven that arrive at once and take `written` from producers. */
  function uneven(written: number) {
    const scene = drain({ inBatch: 12, inTopic: 12 });
    for (const each of scene.kafka.partitions)
      Object.assign(each, each.name === 't0-0' ? { bytes: 30e6 } : { bytes: 1, written });
    return scene;
  }

  it.each([[[]], [['kafka-log-dirs']]])(
    'takes busy partitions off the lists within three polls of their arrival, without %j',
    async (missing) => {
      const { kafka, operator } = uneven(4_000);
      for (const tool of missing) operator.missing.add(tool);
      const small = kafka.partition('t0-1');
      let polls = 0;
      operator.onPause = () =>
        void (polls += Number(!isMoving(small) && kafka.isListed(LEADER_LIST, small, 1)));
      await operator.finish({ throttleBytes });
      expect(polls).toBeLessThanOrEqual(3);
    },
  );

  it('does not count the new records of partitions that have arrived as progress', async () => {
    const { operator } = uneven(100);
    await operator.finish({ throttleBytes });
    const totals = operator.events.flatMap((event) => (event.type === 'progress' ? event.bytes!.total : []));
    expect(new Set(totals).size).toBe(1);
  });

  it('sees producers beside a large stray directory, and names a rate of others that must rise too', async () => {
    const { kafka, operator } = drain({ written: 40_000 });
    const strays = new Map(kafka.partitions.map(({ name }) => [name, 1e12]));
    kafka.brokers.set(4, { isLive: true, hasFailedDisk: false, strays, configs: new Map() });
    kafka.brokers.get(1)!.configs.set(LEADER_RATE, '150000');
    await expect(operator.finish({ throttleBytes })).rejects.toThrow(
      /rate of broker 1 to 3\d{5}, and run again/,
    );
  });

  itWithTools('shows the time left after each short batch', async () => {
    const { operator } = drain({ inBatch: 1 });
    await operator.finish({ throttleBytes: BYTES });
    const left = operator.events.flatMap((event) =>
      event.type === 'progress' && event.arrived === 1 ? (event.leftMs ?? []) : [],
    );
    expect(left).toHaveLength(11);
    expect(left[5]! / operator.nowMs).toBeCloseTo(0.45, 1);
  });
});

describeBothWays('the rate of a run', () => {
  it('is shown as it is in force, if somebody else has set a lower one', async () => {
    const { kafka, operator, lines } = drain({ inBatch: 12 });
    kafka.brokers.get(3)!.configs.set(FOLLOWER_RATE, '51200');
    await operator.finish({ throttleBytes });
    expect(lines()).toContain('throttle 50 KiB/s on broker 3, and 100 KB/s on the others');
  });

  it('is put back by --cancel, after a resumption with a rate above the lowered one', async () => {
    const { kafka, operator } = drain({ inBatch: 12 });
    kafka.brokers.get(3)!.configs.set(FOLLOWER_RATE, '200000');
    const before = kafka.settings;
    for (const [asked, inForce] of [
      [100_000, 100_000],
      [900_000, 200_000],
      [50_000, 50_000],
    ]) {
      operator.onPause = () => (kafka.partitions.some(isMoving) ? operator.interrupt() : undefined);
      await expect(operator.finish({ throttleBytes: asked })).rejects.toThrow('interrupted');
      expect(kafka.rateOn(3, FOLLOWER_RATE)).toBe(inForce);
    }
    await operator.cancel();
    expect([kafka.settings, operator.claims]).toEqual([before, null]);
  });

  it('stays that of a leftover throttle that fits the batch, also after an interruption', async () => {
    const { kafka, operator } = drain({ inBatch: 1 });
    for (const { configs } of kafka.brokers.values()) for (const key of RATES) configs.set(key, '50000');
    kafka.topics.get('t0')!.configs.set(LEADER_LIST, '0:1,0:2').set(FOLLOWER_LIST, '0:3');
    const before = kafka.settings;
    operator.after('--execute', () => operator.interrupt());
    await expect(operator.finish({ throttleBytes })).rejects.toThrow('interrupted');
    await operator.finish({ throttleBytes });
    expect([operator.fastest, kafka.settings]).toEqual([50_000, before]);
  });

  it('cannot replace one whose value Kafka hides, so nothing starts', async () => {
    const { kafka, operator } = drain();
    kafka.brokers.get(3)!.configs.set(FOLLOWER_RATE, '1000000000');
    operator.around = (call) => Object.assign(call, { hidesRates: true }).run();
    await expect(operator.finish()).rejects.toThrow(/Kafka hides .* broker 3.*--delete-config/);
    expect([operator.fastest, kafka.settings.length]).toEqual([0, 1]);
  });

  it.each([true, false])('limits a repair if asked: %s', async (throttleRepairs) => {
    const { kafka, operator } = drain({ written: 10_000 });
    kafka.stop(2);
    await operator.finish({ throttleBytes, throttleRepairs });
    expect([operator.fastest <= throttleBytes, kafka.settings]).toEqual([throttleRepairs, []]);
  });
});

it('a broker that comes back with stray directories counts as empty, with a note', async () => {
  const { kafka, operator } = drain({ isOld: true });
  kafka.stop(2);
  await operator.finish({ step: '1' });
  kafka.start(2);
  expect(await operator.finish()).toMatchObject({
    emptied: [2],
    notes: [{ code: 'stray_directories', names: ['t0-0', 't1-0'] }],
  });
});
