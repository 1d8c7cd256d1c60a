import { describe, expect, test } from 'vitest';
import { joinCluster } from '../../../src/client/index.ts';
import { readPlanJson } from '../../../src/kafka/output/plan-file.ts';
import {
  NODES,
  readFixture,
  releasesFrom,
  SETS_OF_NEWEST_FORMATS,
  type RestoredFixture,
} from '../../support/fixtures.ts';
import { FakeKafka, isMoving, type FakePartition } from '../kafka/support/fake-kafka.ts';
import { Operator } from '../kafka/support/runs.ts';
import { agreed, expectRecords, expectRows, startBrokers, worldOf } from './fixture-world.ts';

interface KafkaFixture {
  readonly files: Record<string, string>;
  readonly settingsBefore: string[];
  readonly settings: string[];
  readonly partitions: (Omit<FakePartition, 'behind'> & { behind: [number, number][] })[];
}

describe.each(releasesFrom('0.3.0'))('what %s left in flight', (release) => {
  test('a deploy opens with every row, and ends with the shards on the new release', async () => {
    const fixture = readFixture<RestoredFixture>(release, 'mid-deploy');
    const world = await worldOf(release, 'mid-deploy');
    const lives = NODES.map((id) => world.begin(id));
    const state = await agreed(world, lives);
    expectRows(state, fixture);
    expect(fixture.assignments.map(({ shard }) => state.assignments.get(shard))).toEqual(fixture.assignments);
    const isOnTrial = release !== '0.3.0';
    expect(state.brokers.get('w3')?.untried === true).toBe(isOnTrial);
    expect(fixture.assignments.filter(({ move }) => move?.to === 'w3')).toHaveLength(isOnTrial ? 2 : 3);
    expect(fixture.assignments.some(({ failed }) => failed !== undefined)).toBe(true);
    expect(fixture.brokers.some(({ kept }) => kept !== undefined)).toBe(true);
    expect(state.resources.get('stream:rooms')).toMatchObject({ exclusive: false, movesPerBroker: 4 });

    await startBrokers(world);
    const joining = ['w3', 'w4'].map((id) => {
      const process = world.process(id);
      return joinCluster({
        id,
        release: 'v2',
        // The fixture of 0.6.0 has long leases in force, which keep the id of w3 taken for longer.
        timeoutMs: 30_000,
        resources: { jobs: { shards: 4 }, rooms: { shards: 2, exclusive: false } },
        endpoints: NODES.map((node) => `${node}:7401`),
        net: world.network.netOf(process),
        clock: process.clock,
        random: process.random,
      });
    });
    const workers = await world.outcome(Promise.all(joining));
    await world.until('equal shares', () => workers.every((worker) => worker.shards().length === 3));
    await expectRecords(world, state, fixture);
  });
});

describe.each([
  ...releasesFrom('0.3.0').map((set) => ({ set, scene: 'kafka-run' })),
  ...SETS_OF_NEWEST_FORMATS.map((set) => ({ set, scene: 'kafka-lowered-rate' })),
  { set: '0.7.0' as const, scene: 'kafka-shared-rate' },
])('the scene $scene of $set', ({ set, scene }) => {
  function stoppedRun() {
    const { files, settings, settingsBefore, partitions } = readFixture<KafkaFixture>(set, scene);
    const format = scene === 'kafka-shared-rate' ? 3 : SETS_OF_NEWEST_FORMATS.includes(set) ? 2 : 1;
    expect(JSON.parse(files['throttles.json']!)).toMatchObject({ format });
    expect('rate.json' in files).toBe(set === 'unreleased' || releasesFrom('0.6.0').includes(set));
    const kafka = new FakeKafka([1, 2, 3, 4], partitions);
    for (const stored of partitions)
      Object.assign(kafka.partition(stored.name), stored, { behind: new Map(stored.behind) });
    for (const line of settings) {
      const [type, name, key, value] = line.split(/[ =]/);
      (type === 'brokers' ? kafka.brokers.get(Number(name)) : kafka.topics.get(name!))!.configs.set(
        key!,
        value!,
      );
    }
    expect(kafka.partitions.some(isMoving)).toBe(true);

    const operator = new Operator(kafka, readPlanJson(files['plan.json']!, 'plan.json'));
    operator.claims = files['throttles.json']!;
    operator.rate = files['rate.json'] ?? null;
    for (const [name, id] of operator.plan.topics) kafka.topics.get(name)!.id = id!;
    return { kafka, operator, settingsBefore };
  }

  test("a Kafka plan in mid-run can be cancelled, which gives somebody else's throttle back", async () => {
    const { kafka, operator, settingsBefore } = stoppedRun();
    await operator.cancel();
    expect([kafka.partitions.filter(isMoving), kafka.settings, operator.claims]).toEqual([
      [],
      settingsBefore,
      null,
    ]);
  });

  test("a Kafka plan in mid-run goes on to its end, and gives somebody else's throttle back", async () => {
    const { kafka, operator, settingsBefore } = stoppedRun();
    await operator.finish();
    for (const { topic, partition, to } of operator.moves)
      expect(kafka.partition(`${topic}-${partition}`)).toMatchObject({ replicas: to, leader: to[0] });
    expect([kafka.settings, kafka.unthrottled, operator.claims]).toEqual([settingsBefore, new Set(), null]);
  });
});
