// What only a run over Kafka's protocol does. The other tests of runs take both ways.
import { API_ERROR } from 'kafka-ts';
import { expect, it } from 'vitest';
import { topic } from '../../support/clusters.ts';
import type { Request } from '../../support/fake-brokers.ts';
import { FakeKafka, FOLLOWER_LIST, isMoving, PARTITION_BYTES } from '../../support/fake-kafka.ts';
import { Operator } from '../../support/runs.ts';

const NO_ANSWER = { isOk: false, stdout: '', stderr: 'the request timed out' };

function drain() {
  const kafka = new FakeKafka([1, 2, 3], topic('a', '3,1 1,3'));
  const operator = Object.assign(new Operator(kafka, { remove: [3] }), { way: 'direct' });
  return { kafka, operator };
}

/** Disturbs the cluster after two minutes of copying, and returns the seconds until the run has reacted. */
async function reactionTo(
  disturb: (kafka: FakeKafka) => void,
  hasReacted: (kafka: FakeKafka) => boolean,
): Promise<number> {
  const { kafka, operator } = drain();
  kafka.bytesPerTick = PARTITION_BYTES / 300;
  let [fromMs, untilMs] = [Infinity, Infinity];
  operator.onPause = () => {
    if (operator.nowMs > fromMs && hasReacted(kafka)) untilMs = Math.min(untilMs, operator.nowMs);
    if (operator.nowMs < 120_000 || fromMs < Infinity) return;
    fromMs = operator.nowMs;
    disturb(kafka);
  };
  await operator.finish();
  if (untilMs === Infinity && hasReacted(kafka)) untilMs = operator.nowMs;
  return (untilMs - fromMs) / 1_000;
}

it('notices the end of a batch, or a lost throttle, within five seconds', async () => {
  const isThrottled = (kafka: FakeKafka) => kafka.isThrottled(kafka.partition('a-0'), 2);
  const seconds = [
    await reactionTo(
      (kafka) => kafka.tick(() => PARTITION_BYTES),
      (kafka) => kafka.settings.length === 0,
    ),
    await reactionTo((kafka) => kafka.topics.get('a')!.configs.clear(), isThrottled),
    await reactionTo((kafka) => kafka.brokers.get(2)!.configs.clear(), isThrottled),
  ];
  expect(Math.max(...seconds)).toBeLessThan(5);
});

it('spends at most a fifth of its time on the polls of a slow cluster', async () => {
  const { kafka, operator } = drain();
  kafka.bytesPerTick = PARTITION_BYTES / 200;
  operator.around = (call) => (operator.pass(300), call.run());
  await operator.finish();
  expect((operator.calls.length * 300) / operator.nowMs).toBeLessThan(0.2);
});

it('keeps an entry that somebody adds to a list between its poll and its write', async () => {
  const { kafka, operator } = drain();
  const { configs } = kafka.topics.get('a')!;
  configs.set(FOLLOWER_LIST, '7:7');
  let entries = 0;
  operator.around = (call) => {
    if (
      call.action.endsWith('--alter') &&
      entries < 2 &&
      kafka.partitions.every(({ replicas }) => replicas.includes(3) === (entries === 0))
    )
      configs.set(FOLLOWER_LIST, `${configs.get(FOLLOWER_LIST)},${++entries}:8`);
    return call.run();
  };
  await operator.finish();
  expect(configs.get(FOLLOWER_LIST)).toBe('7:7,1:8,2:8');
});

it.each([
  [5, 'done'],
  [20, 'the request timed out'],
])('after an outage of %i minutes, ends with: %s', async (minutes, ending) => {
  const { operator } = drain();
  const isOut = () =>
    operator.callsOf('--execute').length > 0 && !operator.calls.at(-1)!.action.endsWith('--execute');
  operator.around = (call) => (isOut() && operator.nowMs < minutes * 60_000 ? NO_ANSWER : call.run());
  expect(await operator.finish().then(() => 'done', String)).toContain(ending);
});

it('fails at once if no broker has ever answered', async () => {
  const { kafka, operator } = drain();
  for (const id of kafka.live) kafka.stop(id);
  await expect(operator.finish()).rejects.toThrow(
    /^asking kafka:1 failed: connect ECONNREFUSED\. Check --bootstrap-server/,
  );
  expect(operator.pauses).toEqual([]);
});

it('names a missing ACL without trying again, and removes its throttle', async () => {
  const { kafka, operator } = drain();
  operator.around = (call) => {
    if (!call.action.endsWith('--execute')) return call.run();
    (call as Request).response = { errorCode: API_ERROR.CLUSTER_AUTHORIZATION_FAILED };
    return { ...NO_ANSWER, isOk: true };
  };
  await expect(operator.finish()).rejects.toThrow('needs the ACL for Alter on the cluster');
  expect([operator.callsOf('--execute').length, kafka.settings]).toEqual([1, []]);
});

it('does not believe for some seconds that its move was cancelled', async () => {
  const { kafka, operator } = drain();
  operator.after('--execute', () => kafka.partitions.forEach((each) => kafka.cancel(each)));
  await expect(operator.finish({ pollMs: 100 })).rejects.toThrow('changed or cancelled');
  expect(operator.nowMs).toBeGreaterThan(15_000);
});

it('does not call a copy slow that fetches once a minute', async () => {
  const { kafka, operator } = drain();
  kafka.bytesPerTick = 0;
  let minutes = 0;
  operator.onPause = () =>
    void (operator.nowMs > (minutes + 1) * 60_000 && (minutes++, kafka.tick(() => PARTITION_BYTES / 4)));
  await operator.finish();
  expect(operator.notes).not.toContain('waits');
});

it.each([
  ['tools', 'direct', 'finish'],
  ['tools', 'direct', 'cancel'],
  ['direct', 'tools', 'finish'],
  ['direct', 'tools', 'cancel'],
] as const)('a run that was begun with %s is ended with %s: %s', async (first, second, end) => {
  const { kafka, operator } = drain();
  kafka.bytesPerTick = PARTITION_BYTES / 10;
  operator.after('--execute', () => operator.interrupt());
  await expect(Object.assign(operator, { way: first }).finish()).rejects.toThrow('interrupted');
  await Object.assign(operator, { way: second })[end]();
  expect([kafka.partitions.some(isMoving), kafka.settings, [...kafka.unthrottled], operator.claims]).toEqual([
    false,
    [],
    [],
    null,
  ]);
  expect(kafka.partition('a-0').replicas.includes(3)).toBe(end === 'cancel');
});
