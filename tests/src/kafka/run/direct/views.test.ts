// What the direct way does if brokers disagree, stay silent or lack something.
import { API, API_ERROR } from 'kafka-ts';
import { expect, it } from 'vitest';
import { readLogDirs, readTopics } from '../../../../../src/kafka/index.ts';
import { clientOver } from '../../../../../src/kafka/run/direct/client.ts';
import { NoResponse } from '../../../../../src/kafka/run/direct/outcomes.ts';
import { topic } from '../../support/clusters.ts';
import { fakeTransport } from '../../support/fake-brokers.ts';
import { FakeKafka, FOLLOWER_LIST, isMoving, PARTITION_BYTES } from '../../support/fake-kafka.ts';
import { Operator } from '../../support/runs.ts';

const is = (api, other) => api.apiKey === other.apiKey;
const FORWARDED = [API.LIST_PARTITION_REASSIGNMENTS, API.ALTER_PARTITION_REASSIGNMENTS];
const timeout = () => Promise.reject(new NoResponse('request', 'the request timed out'));

/** Returns a client of `kafka:1`. `answer` may return a response in place of the usual one, which it can ask for. */
function connect(kafka, answer) {
  const real = fakeTransport(kafka);
  const send = async (to, api, body) => {
    const usual = async () => (is(api, API.API_VERSIONS) ? {} : real.send(to, api, body));
    const given = await answer({ broker: to.port, api, body, usual });
    if (given !== undefined) return given;
    if (is(api, API.DESCRIBE_CLUSTER)) throw new NoResponse('api', 'Broker does not support API');
    return usual();
  };
  let nowMs = 0;
  const clock = {
    now: () => nowMs,
    clearTimeout() {},
    setTimeout: (callback, ms) => ((nowMs += ms), queueMicrotask(callback), {}),
  };
  const notes = [];
  const options = { bootstrapServer: 'kafka:1', env: {}, clock, note: (text) => notes.push(text) };
  const client = clientOver({ send, close: async () => {} }, options);
  return { client, notes, admin: client.forRun([])({ checkLock() {} }, new AbortController().signal) };
}

const cluster = (replicas = '2,3 3,4') =>
  new FakeKafka([1, 2, 3, 4], [...topic('a', replicas), ...topic('b', '3,4')]);
const replicasIn = (topics) => topics.get('a').partitions[0].replicas;

it.each([
  ['one broker that the others no longer list', [1], true],
  ['one broker that is not fenced yet', [1], false],
  ['two brokers that vouch for each other', [1, 2], true],
])('reads nothing from %s, after a cut from the controller', async (_, cutOff, isFenced) => {
  const [stale, now] = [fakeTransport(cluster()), cluster('4,3 3,4')];
  if (isFenced) for (const id of cutOff) now.stop(id);
  const { admin } = connect(now, ({ broker, api, body }) => {
    if (!cutOff.includes(broker)) return undefined;
    return FORWARDED.some((each) => is(api, each)) ? timeout() : stale.send({ port: broker }, api, body);
  });
  expect(replicasIn(await admin.topics())).toEqual([4, 3]);
});

it('leaves a broker at once that knows that it is fenced', async () => {
  const kafka = cluster();
  kafka.stop(1);
  const others = fakeTransport(kafka);
  const asked = [];
  const { admin } = connect(kafka, ({ broker, api, body }) => {
    if (is(api, FORWARDED[0])) asked.push(broker);
    return broker === 1 ? others.send({ port: 2 }, api, body) : undefined;
  });
  await admin.reassignments();
  expect(asked).toEqual([2]);
});

it('names the controller if no broker can pass a call on', async () => {
  const { client } = connect(cluster(), ({ api }) => (is(api, FORWARDED[0]) ? timeout() : undefined));
  await expect(client.list(['topics'], {})).rejects.toThrow(/either the cluster has no controller/);
});

it('follows a controller that does not take calls through other brokers', async () => {
  const asked = [];
  const { client } = connect(cluster(), ({ broker, api }) => {
    if (!is(api, FORWARDED[0])) return undefined;
    return asked.push(broker) < 3 ? { errorCode: API_ERROR.NOT_CONTROLLER } : undefined;
  });
  expect((await client.list(['topics'], {})).topics.topics).toHaveLength(2);
  expect(asked).toEqual([1, 4, 4]);
});

it('keeps what the others say if two listed brokers do not answer, and names both where they are needed', async () => {
  const refused = () => Promise.reject(new NoResponse('connection', 'connect ECONNREFUSED'));
  const { client, admin, notes } = connect(cluster(), ({ broker }) => (broker > 2 ? refused() : undefined));
  const { brokers, logDirs, texts } = await client.list(['topics', 'brokers', 'logDirs', 'configs'], {});
  expect([brokers.failed, [...logDirs.replicas.keys()], notes]).toEqual([[3, 4], [1, 2], []]);
  expect(texts.get('brokers')).toMatch(/id: 3 .* -> ERROR/);
  expect((await admin.brokers(new Set([1, 2]))).brokers.size).toBe(2);
  await expect(admin.brokers(new Set([2, 3, 4]))).rejects.toThrow(/settings of brokers 3.* 4 failed/);
});

it('leaves a topic alone whose settings are refused, and names it', async () => {
  const { client, admin, notes } = connect(cluster(), async ({ api, usual }) => {
    if (!is(api, API.DESCRIBE_CONFIGS)) return undefined;
    const refusal = { errorCode: API_ERROR.TOPIC_AUTHORIZATION_FAILED };
    const { results } = await usual();
    return { results: results.map((row) => (row.resourceName === 'b' ? { ...row, ...refusal } : row)) };
  });
  const { topics, texts } = await client.list(['topics'], {});
  for (const listing of [topics, readTopics(texts.get('topics'), 'saved')])
    expect(listing.topics.map(({ leftAlone }) => leftAlone)).toEqual([
      null,
      'has settings that cannot be read',
    ]);
  expect([...(await admin.topics()).keys()]).toEqual(['a']);
  expect(notes).toEqual([
    expect.stringMatching(/^describing topic b failed: .* DescribeConfigs on the topics/),
  ]);
  await expect(admin.topics(['a', 'b'])).rejects.toThrow(/^describing topic b failed/);
});

it('tells a user who sees no topic about the ACL', async () => {
  const kafka = cluster();
  kafka.hidden.add('a').add('b');
  await expect(connect(kafka, () => {}).client.list(['topics'], {})).rejects.toThrow(
    /ACL for Describe on the topics/,
  );
});

it('reads every page of the eligible leaders', async () => {
  const kafka = cluster('2 2');
  kafka.stop(2);
  const { client } = connect(kafka, ({ api, body }) => {
    if (!is(api, API.DESCRIBE_TOPIC_PARTITIONS)) return undefined;
    const partitionIndex = body.cursor?.partitionIndex ?? 0;
    const partitions = [{ partitionIndex, leaderId: -1, eligibleLeaderReplicas: [2], lastKnownElr: [] }];
    const nextCursor = partitionIndex === 0 ? { topicName: 'a', partitionIndex: 1 } : null;
    return { topics: [{ name: 'a', partitions }], nextCursor };
  });
  expect([...(await client.list(['topics'], {})).topics.eligibleLeaders.keys()]).toEqual(['a-0', 'a-1']);
});

it('lists the topics of a cluster that lacks reassignments, and does not repeat a call that it lacks', async () => {
  let calls = 0;
  const { client, admin, notes } = connect(cluster(), ({ api }) => {
    if (is(api, FORWARDED[0])) throw (calls++, new NoResponse('api', 'Broker does not support API'));
  });
  expect((await client.list(['topics'], {})).topics.topics).toHaveLength(2);
  await expect(admin.reassignments()).rejects.toThrow(/does not support API\. This needs Apache Kafka 2\.4/);
  expect([calls, notes]).toEqual([2, [expect.stringContaining('cannot list its reassignments')]]);
});

it('never lets a list pass the limit of Kafka', async () => {
  const kafka = cluster();
  const { configs } = kafka.topics.get('a');
  const list = (from, count) => Array.from({ length: count }, (_, n) => `${from + n}:1`).join();
  let longest = 0;
  const { admin } = connect(
    kafka,
    () => void (longest = Math.max(longest, configs.get(FOLLOWER_LIST).length)),
  );
  const change = (value) =>
    admin.alter(
      { type: 'topics', name: 'a' },
      new Map([[FOLLOWER_LIST, { value, seen: configs.get(FOLLOWER_LIST) }]]),
    );
  configs.set(FOLLOWER_LIST, list(10_000, 3_000));
  await change(list(20_000, 3_000));
  expect(configs.get(FOLLOWER_LIST)).toBe(list(20_000, 3_000));
  expect(longest).toBeLessThan(32_767);
  await expect(change(list(10_000, 5_000))).rejects.toThrow(/limit of 32767 characters/);
});

it('stops at a refused throttle, and then runs without one if it is told to', async () => {
  const kafka = new FakeKafka([1, 2, 3], topic('a', '3,1 1,3'));
  const operator = Object.assign(new Operator(kafka, { remove: [3] }), { way: 'direct' });
  operator.around = (call) => {
    if (!call.action.endsWith('--alter')) return call.run();
    call.response = { responses: [{ errorCode: API_ERROR.INVALID_CONFIG }] };
    return { isOk: true, stdout: '', stderr: '' };
  };
  await expect(operator.finish()).rejects.toThrow(/INVALID_CONFIG\. .* add --no-throttle/);
  expect(await operator.finish({ isUnthrottled: true })).toMatchObject({ emptied: [3] });
  expect([operator.callsOf('--alter').length, operator.claims]).toEqual([1, null]);
});

it('counts no cordoned directory as free space, in a plan, its saved listing or a run', async () => {
  const kafka = cluster();
  kafka.freeOn = () => 20;
  kafka.brokers.get(4)!.configs.set('cordoned.log.dirs', '/old');
  const { client, admin } = connect(kafka, async ({ api, usual }) => {
    if (!is(api, API.DESCRIBE_LOG_DIRS)) return undefined;
    const { results, ...rest } = await usual();
    return {
      ...rest,
      results: [...results, { ...results[0], logDir: '/old', usableBytes: 10n ** 11n, topics: [] }],
    };
  });
  const freeIn = ({ disks }) => [3, 4].map((id) => disks.get(id).usableBytes);
  const { logDirs, texts } = await client.list(['brokers', 'logDirs', 'configs'], {});
  await admin.brokers(new Set());
  const free = [1e11 + 20, 20];
  expect({
    plan: freeIn(logDirs!),
    saved: freeIn(readLogDirs(texts.get('logDirs')!, 'saved')),
    run: freeIn(await admin.logDirs({})),
  }).toEqual({ plan: free, saved: free, run: free });
});

it('gives no replica to a broker that does not tell its disks', async () => {
  const { client, notes } = connect(cluster(), ({ broker, api }) =>
    broker === 4 && is(api, API.DESCRIBE_LOG_DIRS) ? timeout() : undefined,
  );
  expect([...(await client.list(['brokers', 'logDirs'], {})).logDirs.failed]).toEqual([4]);
  expect(notes).toEqual([expect.stringContaining('the disks of broker 4 are unknown')]);
});

/** Returns a run that was interrupted with its throttled copies in flight. */
async function interrupted() {
  const kafka = new FakeKafka([1, 2, 3], topic('a', '3,1 1,3'));
  kafka.bytesPerTick = PARTITION_BYTES / 20;
  const operator = Object.assign(new Operator(kafka, { remove: [3] }), { way: 'direct' });
  operator.after('--execute', () => operator.interrupt());
  await expect(operator.finish()).rejects.toThrow('interrupted');
  return { kafka, operator };
}

it('lifts its throttle if it is resumed without one', async () => {
  const { kafka, operator } = await interrupted();
  let isFreed = false;
  operator.onPause = () => (isFreed ||= kafka.partitions.some(isMoving) && kafka.settings.length === 0);
  await operator.finish({ isUnthrottled: true });
  expect(isFreed).toBe(true);
});

it('cancels beside a listed broker that does not answer, and remembers its rate', async () => {
  const { kafka, operator } = await interrupted();
  operator.around = (call) =>
    call.broker === 3 ? { isOk: false, stdout: '', stderr: 'the request timed out' } : call.run();
  const { cancelled, notes } = await operator.cancel();
  expect([cancelled.length, kafka.partitions.some(isMoving)]).toEqual([2, false]);
  expect(notes.find(({ code }) => code === 'throttle_left').names).toEqual(['broker 3']);
});
