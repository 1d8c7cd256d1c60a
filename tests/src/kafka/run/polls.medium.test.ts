import { describe, expect, it } from 'vitest';
import type { PlanOptions } from '../../../../src/kafka/index.ts';
import { topic } from '../support/clusters.ts';
import {
  FakeKafka,
  FOLLOWER_LIST,
  FOLLOWER_RATE,
  isMoving,
  LEADER_RATE,
  PARTITION_BYTES,
} from '../support/fake-kafka.ts';
import { Operator } from '../support/runs.ts';
import { describeBothWays } from '../support/ways.ts';

const START = [...topic('a', '3,1 1,3'), ...topic('b', '3,2 2,3')];
const SILENCE = { isOk: true, stdout: '', stderr: '' };

/** Broker 3 leaves. A copy takes `looks` looks. */
function drain(looks: number, options: PlanOptions = {}, more = topic('z', '1')) {
  const kafka = new FakeKafka([1, 2, 3], [...START, ...more]);
  kafka.bytesPerTick = PARTITION_BYTES / looks;
  return { kafka, operator: new Operator(kafka, { remove: [3], exclude: ['z'], ...options }) };
}

/** Acts at one pause of the run, counted from 1. */
function atPause(operator: Operator, pause: number, act: () => void): void {
  const { onPause } = operator;
  operator.onPause = () => (onPause(), operator.pauses.length === pause ? act() : undefined);
}

/** The first calls with this action exit with 0, and do nothing. */
function failSilently(operator: Operator, action: string, times: number, stdout = ''): void {
  operator.around = (call) =>
    call.action.endsWith(action) && operator.callsOf(action).length <= times
      ? { ...SILENCE, stdout }
      : call.run();
}

const areThrottled = (kafka: FakeKafka) =>
  kafka.partitions.filter(isMoving).map((each) => kafka.isThrottled(each, each.adding[0]!));

describe('the starts of tools', () => {
  it('are five for a batch with its election, and nine more for the whole run', async () => {
    const kafka = new FakeKafka([1, 2, 3], topic('a', '3,1 3,2 3,1 3,2 3,1 3,2'));
    kafka.bytesPerTick = PARTITION_BYTES;
    const operator = new Operator(kafka, { remove: [3], maxMovesPerBroker: 1 });
    // Each batch ends with the wrong leader.
    operator.onPause = () => {
      const moving = kafka.partitions.filter(isMoving);
      kafka.tick();
      for (const each of moving) each.leader = each.replicas.at(-1)!;
    };
    await operator.finish();
    expect(operator.notes).not.toContain('no effect');
    const starts = operator.calls.flatMap(({ action }, at) => (action.endsWith('--execute') ? [at] : []));
    expect([starts, operator.callsOf('--election-type').length]).toEqual([[4, 9, 14, 19, 24, 29], 6]);
    expect(operator.calls).toHaveLength(6 * 5 + 9);
  });

  it('are one more for a batch after one of another topic', async () => {
    const kafka = new FakeKafka(
      [1, 2, 3],
      ['a', 'b', 'c'].flatMap((name) => topic(name, '1,3')),
    );
    kafka.bytesPerTick = PARTITION_BYTES;
    const operator = new Operator(kafka, { remove: [3], only: 'remove', maxMovesPerBroker: 1 });
    await operator.finish();
    const changes = operator.calls.flatMap(({ action }, at) =>
      /list|describe/.test(action) ? [] : `${at} ${action.split('--')[1]}`,
    );
    expect(changes).toEqual(['4 execute', '8 verify', '9 execute', '13 verify', '14 execute', '18 verify']);
  });

  it('are one for a look while nothing changes, and every fact is read again within six looks', async () => {
    const { operator } = drain(20);
    await operator.finish();
    const looks = operator.pauses
      .slice(1)
      .map((end, at) => operator.calls.slice(operator.pauses[at], end).map(({ action }) => action));
    expect(looks.map(({ length }) => length)).toEqual(Array(looks.length).fill(1));
    for (let at = 0; at + 6 <= looks.length; at++)
      expect(new Set(looks.slice(at, at + 6).flat()).size).toBe(4);
    expect(looks.length).toBeGreaterThan(17);
  });
});

describeBothWays('a throttle', (itWithTools) => {
  it.each<[string, (kafka: FakeKafka) => void, (kafka: FakeKafka) => void]>([
    ['its own rate', () => {}, (kafka) => kafka.brokers.get(2)!.configs.clear()],
    ['its own list', () => {}, (kafka) => kafka.topics.get('a')!.configs.clear()],
    [
      'a borrowed rate',
      (kafka) => kafka.brokers.get(2)!.configs.set(FOLLOWER_RATE, '7'),
      (kafka) => kafka.brokers.get(2)!.configs.delete(FOLLOWER_RATE),
    ],
    [
      'a borrowed list',
      (kafka) => kafka.topics.get('a')!.configs.set(FOLLOWER_LIST, '*'),
      (kafka) => kafka.topics.get('a')!.configs.delete(FOLLOWER_LIST),
    ],
  ])('is set again when %s has gone', async (_, before, remove) => {
    const { kafka, operator } = drain(30);
    before(kafka);
    const seen: boolean[][] = [];
    atPause(operator, 5, () => (remove(kafka), seen.push(areThrottled(kafka))));
    atPause(operator, 12, () => seen.push(areThrottled(kafka)));
    await operator.finish();
    expect([seen.map((each) => each.includes(false)), kafka.settings]).toEqual([[true, false], []]);
    expect(operator.notes).toContain('the throttle is missing or has changed on');
  });

  it('outlasts a default that goes, and rises to the rate of the run', async () => {
    const { kafka, operator } = drain(30);
    kafka.defaults.set(FOLLOWER_RATE, '7');
    const rates: number[] = [];
    atPause(operator, 5, () => kafka.defaults.clear());
    for (const pause of [5, 12]) atPause(operator, pause, () => rates.push(kafka.rateOn(2, FOLLOWER_RATE)));
    await operator.finish();
    expect([rates, [...kafka.unthrottled], kafka.settings]).toEqual([[7, 50_000_000], [], []]);
  });

  itWithTools('has the rate of a default for all brokers, and the run says so', async () => {
    const { kafka, operator } = drain(4);
    kafka.defaults.set(LEADER_RATE, '10000').set(FOLLOWER_RATE, '10000');
    await operator.finish();
    expect([operator.callsOf('--execute').map((call) => call.value('--throttle')), kafka.settings]).toEqual([
      ['10000'],
      [],
    ]);
    expect(operator.notes).toContain('default replication throttle');
  });

  it('ends for the copies of a broker that dies, and begins again when it is back', async () => {
    const { kafka, operator } = drain(40);
    const seen: boolean[][] = [];
    atPause(operator, 2, () => kafka.stop(3));
    atPause(operator, 10, () => (seen.push(areThrottled(kafka)), kafka.start(3)));
    atPause(operator, 20, () => seen.push(areThrottled(kafka)));
    await operator.finish();
    expect([seen.map((each) => [...new Set(each)]), kafka.settings]).toEqual([[[false], [true]], []]);
    expect(operator.notes).toMatch(/broker 3 is down\n.*lack a replica now[^]*broker 3 is up again/);
  });

  it('is not set for batches after the death of the drained broker, whose rate needs no action', async () => {
    const { kafka, operator } = drain(1, { maxMovesPerBroker: 1 });
    operator.after('--execute', () => kafka.stop(3));
    const { emptied, notes } = await operator.finish();
    expect([kafka.unthrottled.size, emptied]).toEqual([3, []]);
    expect(notes.map(({ detail }) => detail)).toEqual([
      expect.stringContaining('it is down, so its log directories were not checked'),
      expect.stringContaining('only if it comes back'),
    ]);
  });
});

describeBothWays('a call that reports no error and does nothing', (itWithTools) => {
  itWithTools.each(['--execute', '--verify', 'topics --describe', 'log-dirs --describe'])(
    'is noticed: %s',
    async (action) => {
      const { kafka, operator } = drain(2);
      failSilently(operator, action, 2);
      expect(await operator.finish()).toMatchObject({ moved: 4, emptied: [3], notes: [] });
      expect([kafka.settings, [...kafka.unthrottled]]).toEqual([[], []]);
    },
  );

  it('starts no copy if it should have set the throttle', async () => {
    const { kafka, operator } = drain(2);
    kafka.brokers.get(1)!.configs.set(LEADER_RATE, '7');
    failSilently(operator, '--alter', Infinity);
    await expect(operator.finish()).rejects.toThrow(
      /(?:kafka-configs --alter|changing the settings) reports no error, but has had no effect on/,
    );
    expect(operator.callsOf('--execute')).toEqual([]);
  });

  itWithTools.each([2, Infinity])(
    'elects again, and is not called done while it fails: %d times',
    async (times) => {
      const kafka = new FakeKafka([1, 2], topic('t', '1,2 1,2'));
      const operator = new Operator(kafka, {});
      failSilently(operator, '--election-type', times, 'The election timed out');
      const outcome = await operator.finish().then(() => 'done', String);
      expect(outcome).toMatch(times === 2 ? 'done' : /has had no effect on t-\d: The election timed out/);
      expect(kafka.partitions.every(({ leader, replicas }) => leader === replicas[0])).toBe(times === 2);
    },
  );
});

describeBothWays('a topic that the user may not see', () => {
  it('keeps a removed broker from being called empty', async () => {
    const kafka = new FakeKafka([1, 2, 3], [...START, ...topic('secret', '3')]);
    kafka.hidden.add('secret');
    await expect(new Operator(kafka, { remove: [3] }).finish()).rejects.toThrow(
      'it still has 1 replica (secret-0)',
    );
    await expect(new Operator(kafka, { demote: [3], only: 'leaders' }).finish()).resolves.toMatchObject({
      demoted: [],
      notes: [{ code: 'not_confirmed', detail: expect.stringContaining('the cluster also has secret') }],
    });
  });

  it('is not taken for a deleted one, and keeps its record of the throttle', async () => {
    const { kafka, operator } = drain(4);
    operator.after('--execute', () => kafka.hidden.add('b'));
    await expect(operator.finish()).rejects.toThrow('the brokers have topic b, but it is not listed');
    kafka.hidden.clear();
    await operator.finish();
    expect([kafka.settings, operator.claims]).toEqual([[], null]);
  });
});

describeBothWays('a cancellation', () => {
  async function inFlight() {
    const scene = drain(4);
    scene.operator.after('--execute', () => scene.operator.interrupt());
    await expect(scene.operator.finish()).rejects.toThrow('interrupted');
    scene.kafka.bytesPerTick = 0;
    return scene;
  }

  it('puts the order of replicas and the leaders back, also in a second call', async () => {
    const { kafka, operator } = await inFlight();
    kafka.partition('a-0').leader = 1;
    operator.after('--cancel', () => operator.interrupt());
    await expect(operator.cancel()).rejects.toThrow('interrupted');
    await operator.cancel();
    expect(kafka.partitions.slice(0, 4)).toMatchObject(
      START.map(({ replicas }) => ({ replicas, leader: replicas[0] })),
    );
  });

  it('fails if the leaders are not back', async () => {
    const { kafka, operator } = await inFlight();
    kafka.partition('a-0').leader = 1;
    failSilently(operator, '--election-type', Infinity);
    await expect(operator.cancel()).rejects.toThrow('has had no effect on a-0');
  });

  it('leaves a finished partition that somebody has reordered', async () => {
    const { kafka, operator } = drain(1);
    await operator.finish();
    const order = [...kafka.partition('a-0').replicas.reverse()];
    await operator.cancel();
    expect(kafka.partition('a-0').replicas).toEqual(order);
  });

  it.each(['cancel', 'rollback'])(
    'by %s takes no partition below min.insync.replicas unless it is told to',
    async (way) => {
      const kafka = new FakeKafka([1, 2, 3, 4], topic('t', '1,2'), 3);
      kafka.topics.get('t')!.configs.set('min.insync.replicas', '2');
      const moves = [{ topic: 't', partition: 0, from: [1, 2], to: [1, 3, 4] }];
      const operator = new Operator(kafka, {
        steps: [{ name: '1', kind: 'copy', moves }],
        throttleBytes: 5_000,
        removed: [],
        demoted: [],
        topics: new Map([['t', null]]),
      });
      kafka.reassign(kafka.partition('t-0'), [1, 3, 4]);
      Object.assign(kafka.partition('t-0'), { isr: [1, 3] }).behind.set(2, 1);
      kafka.bytesPerTick = 0;
      const refused = way === 'cancel' ? operator.cancel() : operator.finish({ rollback: true });
      await expect(refused).rejects.toThrow('below min.insync.replicas, which needs --below-min-isr (t-0)');
      expect(operator.callsOf('--cancel')).toEqual([]);
      expect(await operator.cancel({ belowMinIsr: true })).toMatchObject({ cancelled: ['t-0'] });
      expect(operator.notes).toContain('refuse writes with acks=all: t-0');
    },
  );
});

it('a copy that falls far behind and then catches up is not a stall', async () => {
  const { kafka, operator } = drain(200);
  atPause(operator, 190, () =>
    kafka.partitions.forEach(({ behind }) => behind.forEach((_, id) => behind.set(id, PARTITION_BYTES))),
  );
  expect(await operator.finish()).toMatchObject({ moved: 4 });
});

describe('a listing that is empty by mistake', () => {
  it.each([1, 2, 3])(
    'skips nothing at call %i, with --keep-going and without kafka-log-dirs',
    async (nth) => {
      const { kafka, operator } = drain(2);
      operator.missing.add('kafka-log-dirs');
      operator.around = (call) =>
        call === operator.callsOf('topics --describe')[nth - 1] ? SILENCE : call.run();
      expect(await operator.finish({ keepGoing: true })).toMatchObject({ moved: 4, skipped: 0 });
      expect(kafka.settings).toEqual([]);
    },
  );

  it('confirms no end', async () => {
    const { kafka, operator } = drain(2);
    operator.after('--verify', () => kafka.hidden.add('a'));
    await expect(operator.finish()).rejects.toThrow('the run cannot check a');
  });

  it('is not the right cluster if it stays empty', async () => {
    const { kafka, operator } = drain(2);
    kafka.topics.clear();
    await expect(operator.finish()).rejects.toMatchObject({ code: 'wrong_cluster' });
  });
});

it('without kafka-configs, only the replicas of a broker that is in sync nowhere are replaced without a throttle', async () => {
  const { kafka, operator } = drain(3);
  operator.missing.add('kafka-configs');
  Object.assign(kafka.partition('a-1'), { isr: [1] }).behind.set(3, 10 * PARTITION_BYTES);
  await operator.finish();
  expect([...kafka.unthrottled]).toEqual([]);
  const dead = drain(3);
  dead.operator.missing.add('kafka-configs');
  dead.kafka.stop(3);
  await dead.operator.finish();
  expect(dead.kafka.unthrottled.size).toBe(4);
});

it('a default rate that means "no limit" does not apply', async () => {
  const { kafka, operator } = drain(2);
  for (const key of [LEADER_RATE, FOLLOWER_RATE]) kafka.defaults.set(key, '9223372036854775807');
  await operator.finish();
  expect([operator.callsOf('--execute')[0]!.value('--throttle'), kafka.settings]).toEqual(['50000000', []]);
});

it('a leader that is lost at the very end is elected', async () => {
  const { kafka, operator } = drain(2);
  const partition = kafka.partition('a-1');
  operator.after('--verify', () => (partition.leader = partition.replicas[1]!));
  await operator.finish();
  expect(partition.leader).toBe(partition.replicas[0]);
});
