// Holds the direct client, and the stand-in for Kafka's brokers, to the bytes of a real Kafka.
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { API } from 'kafka-ts';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { NewTopic } from '../../../../../src/kafka/index.ts';
import { directClient } from '../../../../../src/kafka/run/direct/client.ts';
import type { Workspace } from '../../../../../src/kafka/run/directory/workspace.ts';
import { createSystemClock } from '../../../../../src/platform/clock.ts';
import { runCli } from '../../../../support/worlds/cli.ts';
import { topic } from '../../support/clusters.ts';
import { Request } from '../../support/fake-brokers.ts';
import { FakeKafka } from '../../support/fake-kafka.ts';
import {
  isSameApi,
  listen,
  readRecorded,
  recorded,
  recordingsIn,
  withoutId,
  withPorts,
  type Recording,
} from './recorded-broker.ts';

const REASSIGN = 'AlterPartitionReassignments';
const ALTER = 'IncrementalAlterConfigs';
const WORKSPACE = { checkLock() {} } as Workspace;
const ALL = new Set([1, 2, 3, 4, 5, 6]);
const IN_FLIGHT = recorded('ListPartitionReassignments', 'a move in flight');
const MOVE = { topic: 'orders', partition: 0, from: [1, 2, 3], to: [6, 2, 1] };

/** Returns a client of a cluster that gives these answers, and the requests that it gets. */
async function playing(...calls: Recording[]) {
  const all = [...calls, recorded('ApiVersions', 'versions'), recorded('Metadata', 'only the brokers')];
  const requests: string[] = [];
  const port: number = await listen((request) => {
    requests.push(withoutId(request));
    const call =
      all.find((each) => withoutId(each.request) === withoutId(request)) ??
      all.find((each) => isSameApi(each.request, request));
    return call && withPorts(call.response, () => port);
  });
  const client = await directClient({
    bootstrapServer: `127.0.0.1:${port}`,
    env: {},
    clock: createSystemClock(),
    note() {},
  });
  onTestFinished(() => client.close());
  const controller = new AbortController();
  return { client, admin: client.forRun([])(WORKSPACE, controller.signal), requests, controller };
}

it("kafka plan writes the plan that Kafka's tools gave, and can read its listings again", async () => {
  const calls = recordingsIn('plan-calls.jsonl');
  const ports = new Map<number, number>();
  for (const broker of new Set(calls.map((call) => call.broker))) {
    // Every broker gives the same metadata, and passes calls on to the controller.
    const isOwn = (call: Recording) => call.broker === broker || /Metadata|Reassignments/.test(call.api);
    const answer = (request: string) =>
      calls.find((each) => isOwn(each) && withoutId(each.request) === withoutId(request))!.response;
    ports.set(broker, await listen((request) => withPorts(answer(request), (id) => ports.get(id)!)));
  }
  const home = mkdtempSync(join(tmpdir(), 'evenkeel-kafka-'));
  onTestFinished(() => rmSync(home, { recursive: true }));
  const read = (...names: string[]) => readFileSync(join(home, ...names), 'utf8');
  const plan = ['kafka', 'plan', '--remove', '4', '--out'];
  const first = await runCli([...plan, join(home, 'a'), '--bootstrap-server', `127.0.0.1:${ports.get(1)}`]);
  expect([first.code, first.note, read('a', 'plan.json')]).toEqual([
    0,
    '',
    readRecorded('plan-expected.json'),
  ]);

  const names = ['topics', 'brokers', 'log-dirs'];
  const files = Object.fromEntries(names.map((name) => [name, read('a', `kafka-${name}.txt`)]));
  await runCli([...plan, join(home, 'b'), ...names.flatMap((name) => [`--${name}`, name])], { files });
  expect(read('b', 'plan.json')).toBe(read('a', 'plan.json'));
});

type Playing = Awaited<ReturnType<typeof playing>>;
const execute = ({ admin }: Playing) => admin.execute([MOVE], true);
const cancel = ({ admin }: Playing) => admin.cancel([MOVE]);
const elect = ({ admin }: Playing) => admin.elect([{ ...MOVE, partition: 1 }]);

/** Makes the change of a recorded request. */
function alterAs({ requestFields }: Recording) {
  const [{ resourceType, resourceName: name, configs }] = requestFields.resources;
  const edits = new Map(configs.map(({ name: key, value }) => [key, { value, seen: undefined }]));
  return ({ admin }: Playing) =>
    admin.alter({ type: resourceType === 2 ? 'topics' : 'brokers', name }, edits);
}

function writeTopicAs({ requestFields }: Recording) {
  const [{ name, count = 0, assignments, configs = [] }] = requestFields.topics;
  const existing = Math.max(0, count - assignments.length);
  const replicas = [
    ...Array.from({ length: existing }, () => []),
    ...assignments.map(({ brokerIds }) => brokerIds),
  ];
  const settings = configs.map((each) => `${each.name}=${each.value}`);
  return ({ client }: Playing) =>
    client.writeTopic(name, { existing, replicas } as unknown as NewTopic, settings);
}

describe('a change', () => {
  it.each<[string, string, (call: Recording) => (cluster: Playing) => Promise<unknown>]>([
    [REASSIGN, 'start a move', () => execute],
    [REASSIGN, 'cancel', () => cancel],
    [REASSIGN, 'error: no reassignment in progress', () => cancel],
    ['ElectLeaders', 'elect', () => elect],
    ['ElectLeaders', 'error: election not needed', () => elect],
    [ALTER, 'set rates', alterAs],
    [ALTER, 'set lists', alterAs],
    [ALTER, 'delete rates', alterAs],
    [ALTER, 'delete lists', alterAs],
    ['CreateTopics', 'create', writeTopicAs],
    ['CreatePartitions', 'grow', writeTopicAs],
  ])('sends the bytes that Kafka took, and succeeds: %s, %s', async (api, name, act) => {
    const call = recorded(api, name);
    const cluster = await playing(call);
    await act(call)(cluster);
    expect(cluster.requests.at(-1)).toBe(withoutId(call.request));
  });

  it.each<[string, string, (call: Recording) => (cluster: Playing) => Promise<unknown>, RegExp]>([
    [
      REASSIGN,
      'error: an unknown broker',
      () => execute,
      /^reassigning orders-\d failed: INVALID_REPLICA_ASSIGNMENT: .*broker/,
    ],
    [REASSIGN, 'without ACLs: move', () => execute, /FAILED\. The user .* ACL for Alter on the cluster$/],
    ['ElectLeaders', 'error: preferred leader not available', () => elect, /PREFERRED_LEADER_NOT_AVAILABLE/],
    ['ElectLeaders', 'without ACLs: elect', () => elect, /Alter on the cluster$/],
    [ALTER, 'without ACLs: a topic', alterAs, /AlterConfigs on the topics$/],
    [ALTER, 'without ACLs: a broker', alterAs, /AlterConfigs on the cluster$/],
    ['CreateTopics', 'error: the topic exists', writeTopicAs, /^creating made failed: TOPIC_ALREADY_EXISTS/],
    ['CreateTopics', 'without ACLs: create', writeTopicAs, /Create on the topic$/],
    ['CreatePartitions', 'without ACLs: grow', writeTopicAs, /Alter on the topic$/],
  ])('names the cause of a refusal: %s, %s', async (api, name, act, message) => {
    const call = recorded(api, name);
    await expect(act(call)(await playing(call))).rejects.toThrow(message);
  });

  it('tells the refusals of a cordon from other errors', async () => {
    const call = recorded(
      REASSIGN,
      'error: a cordon refuses a new replica (0) and a kept one (2), and partition 1 is taken',
    );
    const { isTaken, cordoned } = await execute(await playing(call));
    expect([isTaken, Object.fromEntries(cordoned)]).toEqual([false, { 'orders-0': 5, 'orders-2': 5 }]);
  });
});

describe('a read', () => {
  it('shows a move in flight', async () => {
    const { admin } = await playing(IN_FLIGHT);
    expect([...(await admin.reassignments())]).toEqual([
      ['orders-0', { origin: [2, 1, 3], target: [6, 2, 1] }],
    ]);
  });

  it('shows rates and cordons', async () => {
    const withRates = await (
      await playing(recorded('DescribeConfigs', 'a broker with rates'), IN_FLIGHT)
    ).admin.brokers(ALL);
    expect([withRates.brokers!.get(1)!.size, withRates.cordoned]).toEqual([2, []]);
    const underDefault = await (
      await playing(recorded('DescribeConfigs', 'a broker under a default rate'), IN_FLIGHT)
    ).admin.brokers(ALL);
    expect(underDefault.brokers!.get(1)!.size).toBe(0);
    expect(
      (await (await playing(recorded('DescribeConfigs', 'a cordoned broker'), IN_FLIGHT)).admin.brokers(ALL))
        .cordoned,
    ).toContain(5);
  });

  it('shows a broker that is down, with its rack', async () => {
    const { client } = await playing(recorded('DescribeCluster', 'broker 6 is fenced'));
    const { brokers, texts } = await client.list(['brokers'], {});
    expect(brokers!.racks.get(6)).toBe('c');
    expect(brokers!.live).not.toContain(6);
    expect(texts.get('brokers')).toContain('(id: 6 rack: c isFenced: true)');
  });

  it('names the ACL for the sizes, and for the reassignments', async () => {
    const { admin } = await playing(
      recorded('DescribeLogDirs', 'without ACLs: sizes'),
      recorded('ListPartitionReassignments', 'without ACLs: list'),
    );
    expect(await admin.logDirs({})).toMatchObject({
      message: expect.stringMatching(/Describe on the cluster$/),
    });
    await expect(admin.reassignments()).rejects.toThrow(/Describe on the cluster$/);
  });

  it('ends at an interrupt, although the broker stays silent', async () => {
    const { admin, controller, requests } = await playing();
    const read = admin.reassignments().catch(String);
    await expect.poll(() => requests.at(-1), { timeout: 60_000 }).toBe(withoutId(IN_FLIGHT.request));
    controller.abort(new Error('interrupted'));
    expect(await read).toContain('interrupted');
  });
});

it.each([
  ['Metadata', 'an unknown topic', API.METADATA],
  ['DescribeConfigs', 'error: describing an unknown topic', API.DESCRIBE_CONFIGS],
  [ALTER, 'error: changing an unknown topic', API.INCREMENTAL_ALTER_CONFIGS],
  [REASSIGN, 'start a move', API.ALTER_PARTITION_REASSIGNMENTS],
  [REASSIGN, 'error: an unknown topic', API.ALTER_PARTITION_REASSIGNMENTS],
  [REASSIGN, 'error: no reassignment in progress', API.ALTER_PARTITION_REASSIGNMENTS],
  ['ElectLeaders', 'error: election not needed', API.ELECT_LEADERS],
])("the stand-in gives Kafka's error codes: %s, %s", (api, name, key) => {
  const { requestFields, responseFields } = recorded(api, name);
  const request = new Request(
    new FakeKafka([1, 2, 3, 4, 5, 6], topic('orders', '1,2,3 2,3,4')),
    1,
    key,
    requestFields,
  );
  request.run();
  const errorsIn = (response: object) => JSON.stringify(response).match(/"errorCode":[1-9]\d*/g);
  expect(errorsIn(request.response)).toEqual(errorsIn(responseFields));
});
