// Reads topics, their settings and their reassignments.
import { API, API_ERROR } from 'kafka-ts';
import { meaningOf, UNKNOWN_SETTINGS } from '../../input/describe.ts';
import { nameOf, type Replicas, type Topic } from '../../model.ts';
import { unlessCallFailure, type CallFailure } from '../call-failure.ts';
import { LISTS } from '../throttle/settings.ts';
import type { Brokers, Metadata } from './brokers.ts';
import { TIMEOUT_MS } from './connections.ts';
import { check, failureOf, type Outcome } from './outcomes.ts';
import { RESOURCE, SOURCE } from './settings.ts';

const TOPIC_KEYS = ['min.insync.replicas', 'confluent.placement.constraints', ...LISTS];
const UNLISTED: readonly number[] = [
  API_ERROR.UNKNOWN_TOPIC_OR_PARTITION,
  API_ERROR.TOPIC_AUTHORIZATION_FAILED,
];

/** The reassignments in flight, by the name of their partition. */
export type Flights = ReadonlyMap<
  string,
  Record<'replicas' | 'addingReplicas' | 'removingReplicas', number[]>
>;

export async function reassignmentsIn(brokers: Brokers): Promise<Flights> {
  const request = { timeoutMs: TIMEOUT_MS, topics: null };
  const response = await brokers.toController(API.LIST_PARTITION_REASSIGNMENTS, request);
  check('listing the reassignments', 'Describe on the cluster', [response]);
  return new Map(
    response.topics.flatMap(({ name: topic, partitions }) =>
      partitions.map((row) => [nameOf({ topic, partition: row.partitionIndex }), row] as const),
    ),
  );
}

export interface Described {
  /** The topics that could be read. */
  readonly topics: Topic[];
  /** The settings that matter of each, as `key=value`. */
  readonly settings: ReadonlyMap<string, readonly string[]>;
  /** The topics of which only the partitions could be read. */
  readonly withoutSettings: Topic[];
  /** Why each topic that exists could not be read in full. */
  readonly unread: ReadonlyMap<string, CallFailure>;
}

/** Describes these topics or, with `null`, all. It leaves out those that do not exist, or that the user may not describe. */
export async function describeTopics(brokers: Brokers, names: readonly string[] | null): Promise<Described> {
  const unread = new Map<string, CallFailure>();
  const isRead = (name: string, outcome: Outcome, right: string): boolean => {
    if (outcome.errorCode !== 0) unread.set(name, failureOf(`describing topic ${name}`, right, outcome));
    return outcome.errorCode === 0;
  };
  const rows = (await brokers.metadata(names)).topics.filter(
    (row) => !UNLISTED.includes(row.errorCode) && isRead(row.name, row, 'Describe on the topics'),
  );
  const resources = rows.map(({ name }) => ({
    resourceType: RESOURCE.topics,
    resourceName: name,
    configurationKeys: TOPIC_KEYS,
  }));
  const request = { resources, includeSynonyms: false };
  const results =
    rows.length === 0 ? [] : (await brokers.send(brokers.seed, API.DESCRIBE_CONFIGS, request)).results;
  const settings = new Map<string, string[]>();
  for (const result of results) {
    // The topic has just been deleted.
    if (result.errorCode === API_ERROR.UNKNOWN_TOPIC_OR_PARTITION) continue;
    if (!isRead(result.resourceName, result, 'DescribeConfigs on the topics')) continue;
    const own = result.configs.filter(({ configSource }) => configSource !== SOURCE.builtIn);
    settings.set(
      result.resourceName,
      own.map(({ name, value }) => `${name}=${value}`),
    );
  }
  const topics = rows.flatMap((row) => (settings.has(row.name) ? topicOf(row, settings.get(row.name)!) : []));
  // Only a listing of all topics can do without some.
  for (const failure of unread.values()) if (topics.length === 0 || names !== null) throw failure;
  const withoutSettings = rows
    .filter(({ name }) => unread.has(name))
    .map((row) => topicOf(row, [UNKNOWN_SETTINGS]));
  return { topics, withoutSettings, settings, unread };
}

function topicOf(
  { name, topicId, partitions }: Metadata['topics'][number],
  settings: readonly string[],
): Topic {
  return {
    name,
    id: /[^0]/.test(topicId) ? Buffer.from(topicId, 'hex').toString('base64url') : null,
    partitions: partitions
      .map(({ partitionIndex, replicaNodes, leaderId, isrNodes }) => ({
        topic: name,
        partition: partitionIndex,
        replicas: replicaNodes,
        state: { leader: leaderId < 0 ? null : leaderId, isr: isrNodes },
      }))
      .sort((a, b) => a.partition - b.partition),
    ...meaningOf(settings),
  };
}

/** Returns who could lead each offline partition. Only Kafka 4 knows that, and it improves one note, so a failure is ignored. */
export async function eligibleLeaders(
  brokers: Brokers,
  all: readonly Topic[],
): Promise<Map<string, Replicas>> {
  const topics = all
    .filter(({ partitions }) => partitions.some(({ state }) => state?.leader === null))
    .map(({ name }) => ({ name }));
  const eligible = new Map<string, Replicas>();
  let cursor: Page['nextCursor'] = null;
  while (topics.length > 0) {
    const page: Page | null = await brokers
      .send(brokers.seed, API.DESCRIBE_TOPIC_PARTITIONS, { topics, responsePartitionLimit: 2_000, cursor })
      .catch(unlessCallFailure);
    for (const { name: topic, partitions } of page?.topics ?? [])
      for (const {
        partitionIndex: partition,
        leaderId,
        eligibleLeaderReplicas: elr,
        lastKnownElr,
      } of partitions) {
        const ids = elr.length > 0 ? elr : lastKnownElr;
        if (leaderId < 0 && ids.length > 0) eligible.set(nameOf({ topic: topic!, partition }), ids);
      }
    if (!page?.nextCursor || JSON.stringify(page.nextCursor) === JSON.stringify(cursor)) break;
    cursor = page.nextCursor;
  }
  return eligible;
}

type Page = Awaited<ReturnType<typeof API.DESCRIBE_TOPIC_PARTITIONS.response>>;
