import { expect, it } from 'vitest';
import type { PlanOptions } from '../../../../src/kafka/index.ts';
import { rateText } from '../../../../src/kafka/run/throttle/rate-text.ts';
import { parseBytes } from '../../../../src/platform/text/byte-sizes.ts';
import { topic } from '../support/clusters.ts';
import {
  FakeKafka,
  FOLLOWER_LIST,
  FOLLOWER_RATE,
  isMoving,
  LEADER_LIST,
  LEADER_RATE,
  LOG_DIR_RATE,
  PARTITION_BYTES,
} from '../support/fake-kafka.ts';
import { ToolCall } from '../support/fake-tools.ts';
import { times } from '../support/plans.ts';
import { Operator } from '../support/runs.ts';
import { describeBothWays } from '../support/ways.ts';

const START = [...topic('a', '3,1 1,3'), ...topic('b', '3,2 2,3')];

/** Broker 3 leaves, and each partition has only one place to go. */
function drain(options: PlanOptions = {}, major: 3 | 4 = 4) {
  const kafka = new FakeKafka([1, 2, 3], START, major);
  return { kafka, operator: new Operator(kafka, { remove: [3], ...options }) };
}

const replicasOf = ({ partitions }: FakeKafka) => partitions.map(({ replicas }) => replicas.join());
const AT_START = START.map(({ replicas }) => replicas.join());

function expectAtPlan({ kafka, moves }: Operator): void {
  for (const { topic: name, partition, to } of moves.filter((move) => kafka.topics.has(move.topic)))
    expect(kafka.partition(`${name}-${partition}`)).toMatchObject({ replicas: to, leader: to[0] });
}

/** Collects the rates that broker 1 has at the pauses of a run, while it copies. */
function ratesInFlight(operator: Operator): Set<number> {
  const { kafka } = operator;
  const rates = new Set<number>();
  operator.onPause = () =>
    void (kafka.partitions.some(isMoving) && rates.add(kafka.rateOn(1, FOLLOWER_RATE)));
  return rates;
}

async function interruptInFlight(operator: Operator, throttleBytes?: number): Promise<void> {
  operator.after('--execute', () => operator.interrupt());
  await expect(operator.finish({ throttleBytes })).rejects.toThrow('interrupted');
}

describeBothWays('a run', (itWithTools) => {
  it.each([3, 4] as const)(
    'copies under a throttle, elects, and leaves nothing behind on Kafka %i',
    async (major) => {
      const { kafka, operator } = drain({}, major);
      expect(await operator.finish()).toEqual({
        moved: 4,
        alreadyDone: 0,
        skipped: 0,
        emptied: [3],
        demoted: [],
        notes: [],
      });
      expectAtPlan(operator);
      expect([kafka.settings, operator.claims, [...kafka.unthrottled]]).toEqual([[], null, []]);
      expect(operator.callsOf(operator.way === 'tools' ? '--alter' : '--verify')).toEqual([]);
    },
  );

  it('only reads the second time', async () => {
    const { operator } = drain({ maxMovesPerBroker: 1 });
    await operator.finish();
    operator.calls.length = 0;
    expect(await operator.finish()).toMatchObject({ moved: 0, alreadyDone: 4 });
    // The direct way asks each broker by itself.
    expect(operator.calls.map(({ action }) => action.split(' ')[1])).toEqual([
      '--list',
      ...Array(operator.way === 'tools' ? 3 : 6).fill('--describe'),
    ]);
  });

  itWithTools('shows the bytes that have arrived, and the time left', async () => {
    const { kafka, operator } = drain();
    // Every sixth look reads the sizes.
    kafka.bytesPerTick = PARTITION_BYTES / 20;
    await operator.finish();
    const progress = operator.events.filter((event) => event.type === 'progress').slice(1);
    expect(progress.map(({ bytes }) => bytes)).toEqual(
      [6, 12, 18, 20].map((looks) => ({
        copied: (looks * 4 * PARTITION_BYTES) / 20,
        total: 4 * PARTITION_BYTES,
      })),
    );
    expect(progress.map(({ leftMs }) => leftMs !== null)).toEqual([true, true, true, false]);
  });

  it('counts the bytes of the partitions that it calls arrived', async () => {
    const { kafka, operator } = drain();
    kafka.bytesPerTick = PARTITION_BYTES / 20;
    operator.after('--execute', () => kafka.tick(({ name }) => (name === 'a-0' ? 0 : PARTITION_BYTES)));
    await operator.finish();
    const first = operator.events.find((event) => event.type === 'progress' && event.arrived === 3);
    expect(first).toMatchObject({
      bytes: { copied: expect.toSatisfy((bytes) => bytes >= 3 * PARTITION_BYTES) },
    });
  });

  it('says what is left after a stage of a drain', async () => {
    const { operator } = drain({ include: ['a'] });
    await expect(operator.finish()).rejects.toMatchObject({
      code: 'conflict',
      message: expect.stringContaining('this stage is done. Left for the next: 2 replicas of b on broker 3'),
    });
  });

  it('runs a single step, and refuses one that the plan lacks', async () => {
    const { kafka, operator } = drain({ maxMovesPerBroker: 1 });
    expect(await operator.finish({ step: '002' })).toMatchObject({ moved: 1, emptied: [] });
    expect(replicasOf(kafka).filter((list, i) => list !== AT_START[i])).toHaveLength(1);
    await expect(operator.finish({ step: '9' })).rejects.toThrow(
      'there is no step 9. The steps are: 1, 2, 3, 4',
    );
  });

  itWithTools(
    'describes only the topics of a batch in a large cluster, and all of them before it calls one gone',
    async () => {
      const kafka = new FakeKafka(
        [1, 2, 3],
        [...topic('a.x', '3 3'), ...topic('b', '3'), ...topic('big', times(2_001, '1'))],
      );
      kafka.bytesPerTick = PARTITION_BYTES;
      const operator = new Operator(kafka, { remove: [3], only: 'remove', maxMovesPerBroker: 2 });
      kafka.topics.delete('b');
      expect(await operator.finish()).toMatchObject({ moved: 2, skipped: 1 });
      const patterns = operator.callsOf('topics --describe').map((call) => call.value('--topic'));
      expect(patterns.slice(0, 2)).toEqual([undefined, 'a[.]x']);
      expect(patterns[patterns.indexOf('b') + 1]).toBeUndefined();
    },
  );

  itWithTools('works without kafka-configs and kafka-log-dirs, and says what it cannot do then', async () => {
    const { kafka, operator } = drain();
    operator.missing.add('kafka-configs').add('kafka-log-dirs');
    await operator.finish();
    expectAtPlan(operator);
    expect([kafka.settings, operator.claims]).toEqual([[], null]);
    expect(operator.notes).toMatch(/kafka-configs is not among the tools.*\nkafka-log-dirs is missing/);
  });
});

describeBothWays('a run on a cluster that has changed', (itWithTools) => {
  it('stops at a partition that has got another replica, and keeps that replica', async () => {
    const { kafka, operator } = drain();
    Object.assign(kafka.partition('a-0'), { replicas: [3, 1, 2], isr: [3, 1, 2] });
    await expect(operator.finish()).rejects.toMatchObject({
      code: 'stale',
      message: expect.stringContaining('a-0 is on 3,1,2, but the plan moves it from 3,1 to'),
    });
    expect(operator.callsOf('--execute')).toEqual([]);
    await expect(operator.finish({ keepGoing: true })).rejects.toThrow(
      'do not retire broker 3: it still has 1 replica (a-0)',
    );
    expect(replicasOf(kafka).filter((list) => list.includes('3'))).toEqual(['3,1,2']);
  });

  itWithTools('does not believe a broker that shows the old replicas a moment too long', async () => {
    const kafka = new FakeKafka([1, 2], topic('t', '1,2 1,2'));
    const operator = new Operator(kafka, {});
    const old = new ToolCall(kafka, 'kafka-topics', ['--describe'], String).run();
    operator.around = (call) =>
      call.action.startsWith('kafka-topics') && operator.callsOf('topics --describe').length <= 3
        ? old
        : call.run();
    expect(await operator.finish()).toMatchObject({ moved: 1, notes: [] });
  });

  it('stops if somebody cancels its batch, and removes its throttle', async () => {
    const { kafka, operator } = drain();
    operator.after('--execute', () => kafka.partitions.forEach((partition) => kafka.cancel(partition)));
    await expect(operator.finish()).rejects.toThrow('changed or cancelled');
    expect(kafka.settings).toEqual([]);
    await operator.finish();
    expectAtPlan(operator);
  });

  it.each(['before the run', 'in flight'])(
    'skips and names a topic that is deleted %s, also on the way back',
    async (when) => {
      const { kafka, operator } = drain();
      if (when === 'in flight') operator.after('--execute', () => kafka.topics.delete('b'));
      else kafka.topics.delete('b');
      const result = { moved: 2, skipped: 2, notes: [{ code: 'topic_gone', names: ['b'] }] };
      expect(await operator.finish()).toMatchObject(result);
      expect(await operator.finish({ rollback: true })).toMatchObject(result);
      expect([replicasOf(kafka), kafka.settings]).toEqual([AT_START.slice(0, 2), []]);
    },
  );

  it('leaves a topic alone that was created again, and then finds the removed broker not empty', async () => {
    const { kafka, operator } = drain();
    kafka.topics.get('b')!.id = 'another';
    await expect(operator.finish()).rejects.toThrow(
      'do not retire broker 3: it still has 2 replicas (b-0, b-1)',
    );
  });

  it('refuses another cluster with the same topics', async () => {
    const { kafka, operator } = drain();
    for (const each of kafka.topics.values()) each.id = 'another';
    await expect(operator.finish()).rejects.toMatchObject({ code: 'wrong_cluster' });
  });

  it('does not lower a factor below a min.insync.replicas that was raised since', async () => {
    const { kafka, operator } = drain({ replicationFactor: 1 });
    kafka.topics.get('a')!.configs.set('min.insync.replicas', '2');
    await expect(operator.finish()).rejects.toThrow('topic a has min.insync.replicas=2');
  });

  it('refuses to begin beside another reassignment, unless it is told to, and then leaves that one unthrottled', async () => {
    const kafka = new FakeKafka([1, 2, 3, 4], [...START, ...topic('other', '1')]);
    const operator = new Operator(kafka, { remove: [3], exclude: ['other'] });
    kafka.reassign(kafka.partition('other-0'), [4]);
    await expect(operator.finish()).rejects.toThrow('another reassignment is in flight (other-0)');
    await operator.finish({ additional: true });
    expect([[...kafka.unthrottled], kafka.settings]).toEqual([['other-0'], []]);
  });

  it('ends a demotion only if the broker leads nothing, and its rollback gives the leaderships back', async () => {
    const kafka = new FakeKafka([1, 2, 3], START);
    const operator = new Operator(kafka, { demote: [3] });
    expect(await operator.finish()).toMatchObject({ demoted: [3] });
    Object.assign(kafka.partition('a-1'), { leader: 3, isr: [3] });
    await expect(operator.finish()).rejects.toThrow('broker 3 still leads 1 partition (a-1)');
    await operator.finish({ rollback: true });
    expect(kafka.partitions.map(({ leader }) => leader)).toEqual([3, 3, 3, 2]);
  });
});

describeBothWays('a run that is interrupted', () => {
  it('rejoins its batch with a new throttle', async () => {
    const { kafka, operator } = drain();
    await interruptInFlight(operator, 20_000);
    expect(operator.notes).toContain('Kafka goes on with the batch in flight');
    const rates = ratesInFlight(operator);
    expect(await operator.finish({ throttleBytes: 5_000_000 })).toMatchObject({ moved: 4 });
    const starts = operator.callsOf('--execute').length;
    expect([[...rates], starts, kafka.settings]).toEqual([[5_000_000], operator.way === 'tools' ? 2 : 1, []]);
  });

  it('takes over a batch that was started by hand, with its throttle', async () => {
    const { kafka, operator } = drain();
    await interruptInFlight(operator, 20_000);
    Object.assign(operator, { claims: null, rate: null });
    const rates = ratesInFlight(operator);
    await operator.finish();
    expect([[...rates], kafka.settings]).toEqual([[50_000_000], []]);
  });

  it('is rolled back by cancelling its batch, without a copy', async () => {
    const { kafka, operator } = drain();
    await interruptInFlight(operator);
    kafka.bytesPerTick = 0;
    await operator.finish({ rollback: true });
    expect([replicasOf(kafka), kafka.settings]).toEqual([AT_START, []]);
  });

  it('is cancelled although a target broker is down, and names the rate that stays there', async () => {
    const { kafka, operator } = drain();
    await interruptInFlight(operator);
    kafka.stop(2);
    expect(await operator.cancel()).toMatchObject({
      notes: [
        { code: 'not_reordered', names: ['b-0'] },
        { code: 'throttle_left', names: ['broker 2'] },
      ],
    });
    expect(kafka.partitions.some(isMoving)).toBe(false);
    expect(kafka.settings.filter((each) => !each.startsWith('brokers 2'))).toEqual([]);
    kafka.start(2);
    expect([await operator.cancel(), kafka.settings]).toEqual([{ cancelled: [], notes: [] }, []]);
    expect(replicasOf(kafka)).toEqual(AT_START);
  });

  it('is not cancelled where only a new replica has all records', async () => {
    const { kafka, operator } = drain({}, 3);
    await interruptInFlight(operator);
    Object.assign(kafka.partition('a-0'), { isr: [2], leader: 2 });
    await expect(operator.cancel()).rejects.toThrow('cancelling could lose records (a-0)');
    expect(kafka.truncated).toEqual([]);
  });
});

describeBothWays('a run that stalls', (itWithTools, way) => {
  it.each<[string, (kafka: FakeKafka) => void]>([
    // A direct run has seen the partitions of `b` arrive, and no longer names them.
    [`broker 2 is down (${way === 'tools' ? 'a-0, b-0, a-1, b-1' : 'a-0, a-1'})`, (kafka) => kafka.stop(2)],
    [
      'a log directory of broker 2 has failed (a-0, a-1)',
      (kafka) => (kafka.brokers.get(2)!.hasFailedDisk = true),
    ],
    ['is not catching up with a-0', (kafka) => (kafka.bytesPerTick = 0)],
  ])('says that %s, and stops in the end', async (cause, fault) => {
    const { kafka, operator } = drain();
    kafka.bytesPerTick = PARTITION_BYTES / 8;
    operator.after('--execute', () => fault(kafka));
    await expect(operator.finish()).rejects.toMatchObject({
      code: 'deadline_exceeded',
      message: expect.stringContaining(cause),
    });
    expect(operator.notes).toContain(cause);
  });

  it('does not begin while a target broker is down', async () => {
    const { kafka, operator } = drain();
    kafka.stop(2);
    await expect(operator.finish()).rejects.toThrow('step 1 cannot start: broker 2 is down');
  });

  itWithTools(
    'fails at once if the cluster does not answer its first call, and tries again later on',
    async () => {
      const { operator } = drain();
      const stdout =
        'Error: org.apache.kafka.common.errors.TimeoutException: Timed out\n\tat Main.main(Main.java:1)\n';
      operator.around = (call) =>
        [1, 7, 8].includes(operator.calls.length) ? { isOk: false, stdout, stderr: '' } : call.run();
      await expect(operator.finish()).rejects.toThrow(
        /^kafka-reassign-partitions --list failed: Error: TimeoutException: Timed out\. Check --bootstrap-server/,
      );
      expect(await operator.finish()).toMatchObject({ moved: 4 });
    },
  );
});

describeBothWays('the settings of others', () => {
  it('stay as they are during a run and after it', async () => {
    const { kafka, operator } = drain();
    kafka.brokers.get(1)!.configs.set(LEADER_RATE, '111').set(LOG_DIR_RATE, '222');
    kafka.topics.get('a')!.configs.set(LEADER_LIST, '*').set(FOLLOWER_LIST, '7:7,0:2');
    const before = kafka.settings;
    operator.after('--execute', () => {
      expect(kafka.topics.get('a')!.configs.get(FOLLOWER_LIST)).toBe('7:7,0:2,1:2');
      expect(kafka.settings).toEqual(
        expect.arrayContaining(before.filter((each) => !each.includes(FOLLOWER_LIST))),
      );
    });
    await operator.finish();
    expect([kafka.settings, [...kafka.unthrottled]]).toEqual([before, []]);
    expect(operator.notes).toContain('somebody else has set a replication throttle on broker 1');
  });

  it('include a rate that an operator changes during the run', async () => {
    const { kafka, operator } = drain();
    operator.after('--execute', () => kafka.brokers.get(2)!.configs.set(FOLLOWER_RATE, '999'));
    await operator.finish();
    expect(kafka.settings).toEqual([`brokers 2 ${FOLLOWER_RATE}=999`]);
  });

  it('may be passwords, beside which kafka-configs of 3.x changes nothing', async () => {
    const { kafka, operator } = drain({}, 3);
    kafka.brokers.get(1)!.configs.set('ssl.key.password', 'x');
    await operator.finish();
    expect(kafka.settings).toEqual(['brokers 1 ssl.key.password=x']);
  });
});

it.each([
  ['200MB', '200 MB/s'],
  ['125MiB', '125 MiB/s'],
  ['1.5GB', '1.5 GB/s'],
  ['1.5GiB', '1.5 GiB/s'],
  ['100KB', '100 KB/s'],
  ['777', '777 B/s'],
])('--throttle %s is printed as %s', (given, text) => {
  expect(rateText(parseBytes(given)!)).toBe(text);
});
