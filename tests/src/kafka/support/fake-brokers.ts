// Kafka's protocol in front of a FakeKafka, with objects in place of bytes. `run/direct/wire.test.ts` holds it to a real Kafka's answers.
import { API, API_ERROR } from 'kafka-ts';
import type { Transport } from '../../../../src/kafka/run/direct/connections.ts';
import { NoResponse } from '../../../../src/kafka/run/direct/outcomes.ts';
import { isMoving, type FakeKafka } from './fake-kafka.ts';
import type { Call, Row } from './fake-tools.ts';

const TOPIC = 2;
const OK = { errorCode: 0, errorMessage: null };
const NO_TOPIC = { errorCode: API_ERROR.UNKNOWN_TOPIC_OR_PARTITION, errorMessage: null };
const CORDON = 'cordoned.log.dirs';

/** One request. It is named after the call of a tool that does the same, so that a test can serve both ways. */
export class Request implements Call {
  readonly #kafka: FakeKafka;
  readonly broker: number;
  readonly #key: number;
  readonly #body;
  readonly rows: Row[];
  hidesRates = false;
  response;

  constructor(kafka: FakeKafka, broker: number, { apiKey }: { apiKey: number }, body) {
    this.#kafka = kafka;
    this.broker = broker;
    this.#key = apiKey;
    this.#body = body;
    this.rows = (apiKey === API.ALTER_PARTITION_REASSIGNMENTS.apiKey ? body.topics : []).flatMap(
      ({ name, partitions }) =>
        partitions.map(({ partitionIndex, replicas }) => ({
          topic: name,
          partition: partitionIndex,
          replicas,
        })),
    );
  }

  /** It is empty for a request that only prepares or completes another. */
  get action(): string {
    const body = this.#body;
    switch (this.#key) {
      case API.METADATA.apiKey:
        return body.topics?.length === 0 ? '' : 'kafka-topics --describe';
      case API.DESCRIBE_CONFIGS.apiKey:
        return body.resources[0].resourceType === TOPIC ? '' : 'kafka-configs --describe';
      case API.DESCRIBE_LOG_DIRS.apiKey:
        return 'kafka-log-dirs --describe';
      case API.LIST_PARTITION_REASSIGNMENTS.apiKey:
        return 'kafka-reassign-partitions --list';
      case API.ALTER_PARTITION_REASSIGNMENTS.apiKey:
        return `kafka-reassign-partitions --${this.rows[0]!.replicas === null ? 'cancel' : 'execute'}`;
      case API.INCREMENTAL_ALTER_CONFIGS.apiKey:
        return 'kafka-configs --alter';
      case API.ELECT_LEADERS.apiKey:
        return 'kafka-leader-election --election-type';
      default:
        throw new Error(`the stand-in lacks the API ${this.#key}`);
    }
  }

  value(): undefined {
    return undefined;
  }

  run() {
    const isOk = this.#kafka.live.includes(this.broker);
    if (isOk) this.response = this.#answer();
    return { isOk, stdout: '', stderr: isOk ? '' : 'connect ECONNREFUSED' };
  }

  /** What a broker answers that reports no error and does nothing. A read has no such answer. */
  get emptyResponse(): object | undefined {
    return /--describe|--list/.test(this.action)
      ? undefined
      : { ...OK, responses: [], replicaElectionResults: [] };
  }

  #answer(): object {
    const { action } = this;
    if (this.#key === API.METADATA.apiKey) return this.#metadata();
    if (this.#key === API.DESCRIBE_CONFIGS.apiKey)
      return { results: this.#body.resources.map((each) => this.#describe(each)) };
    if (action.endsWith('--alter'))
      return { responses: this.#body.resources.map((each) => this.#alter(each)) };
    if (action.endsWith('--describe')) return this.#logDirs();
    if (action.endsWith('--election-type')) return this.#elect();
    if (action.endsWith('--list')) return this.#list();
    const responses = this.rows.map((row) => ({
      name: row.topic,
      partitions: [{ partitionIndex: row.partition, ...this.#reassign(row) }],
    }));
    return { ...OK, responses };
  }

  #metadata() {
    const { live, topics, hidden } = this.#kafka;
    const names: string[] =
      this.#body.topics?.map(({ name }) => name) ?? [...topics.keys()].filter((name) => !hidden.has(name));
    return {
      clusterId: 'cluster',
      controllerId: live.at(-1),
      brokers: live.map((nodeId) => ({ nodeId, host: 'kafka', port: nodeId, rack: null })),
      topics: names.map((name) => {
        const topic = topics.get(name);
        if (hidden.has(name))
          return { name, errorCode: API_ERROR.TOPIC_AUTHORIZATION_FAILED, partitions: [] };
        if (topic === undefined) return { name, ...NO_TOPIC, partitions: [] };
        const partitions = topic.partitions.map(({ partition, leader, replicas, isr }) => ({
          errorCode: leader === null ? API_ERROR.LEADER_NOT_AVAILABLE : 0,
          partitionIndex: partition,
          leaderId: leader ?? -1,
          replicaNodes: [...replicas],
          isrNodes: [...isr],
        }));
        return { name, ...OK, topicId: Buffer.from(topic.id, 'base64url').toString('hex'), partitions };
      }),
    };
  }

  #settingsOf({ resourceType, resourceName }): Map<string, string> | undefined {
    const { topics, brokers, defaults } = this.#kafka;
    if (resourceType === TOPIC) return topics.get(resourceName)?.configs;
    if (resourceName === '') return defaults;
    if (Number(resourceName) !== this.broker) throw new Error('only a broker itself has its settings');
    return brokers.get(this.broker)!.configs;
  }

  #describe(resource) {
    const { resourceType, resourceName, configurationKeys } = resource;
    const settings = this.#settingsOf(resource);
    const isBroker = resourceType !== TOPIC && resourceName !== '';
    const configSource = resourceType === TOPIC ? 1 : isBroker ? 2 : 3;
    const configs = [
      ...[...(settings ?? [])].map(([name, value]) => ({
        name,
        value: this.hidesRates && name.endsWith('.rate') ? null : value,
        configSource,
      })),
      ...(isBroker ? [{ name: 'log.dirs', value: '/data', configSource: 4 }] : []),
      ...(isBroker && this.#kafka.cordonedAtStart.has(this.broker)
        ? [{ name: CORDON, value: '*', configSource: 4 }]
        : []),
    ];
    return {
      ...(settings ? OK : NO_TOPIC),
      resourceName,
      configs: configs.filter(({ name }) => configurationKeys.includes(name)),
    };
  }

  #alter(resource) {
    const settings = this.#settingsOf(resource);
    if (settings === undefined) return NO_TOPIC;
    if (new Set(resource.configs.map(({ name }) => name)).size < resource.configs.length)
      return { errorCode: API_ERROR.INVALID_REQUEST, errorMessage: 'Error due to duplicate config keys' };
    for (const { name, configOperation, value } of resource.configs) {
      const entries = (settings.get(name) ?? '').split(',').filter((entry) => entry !== '');
      if (configOperation === 0) settings.set(name, value);
      else if (configOperation === 1) settings.delete(name);
      else if (configOperation === 2)
        settings.set(name, [...new Set([...entries, ...value.split(',')])].join());
      else settings.set(name, entries.filter((entry) => !value.split(',').includes(entry)).join());
    }
    return OK;
  }

  #list() {
    const topics = this.#kafka.partitions
      .filter(isMoving)
      .map(({ topic, partition, replicas, adding, removing }) => ({
        name: topic,
        partitions: [
          {
            partitionIndex: partition,
            replicas: [...replicas],
            addingReplicas: [...adding],
            removingReplicas: [...removing],
          },
        ],
      }));
    return { ...OK, topics };
  }

  /** The controller needs no right on the topic, and takes a target with a broker that is down. */
  #reassign({ topic, partition: index, replicas }: Row) {
    const kafka = this.#kafka;
    const partition = kafka.topics.get(topic)?.partitions[index];
    if (partition === undefined) return NO_TOPIC;
    if (replicas === null) {
      if (!isMoving(partition)) return { errorCode: API_ERROR.NO_REASSIGNMENT_IN_PROGRESS };
      kafka.cancel(partition);
      return OK;
    }
    const cordoned = kafka.refusedBroker(partition, replicas);
    if (cordoned === undefined) kafka.reassign(partition, replicas);
    const errorMessage = `The manual partition assignment includes broker ${cordoned}, but all its log directories are cordoned.`;
    return cordoned === undefined ? OK : { errorCode: API_ERROR.INVALID_REPLICA_ASSIGNMENT, errorMessage };
  }

  #elect() {
    const elect = (topic: string, index: number) => {
      const partition = this.#kafka.topics.get(topic)?.partitions[index];
      if (partition === undefined) return NO_TOPIC;
      const preferred = partition.replicas[0]!;
      if (partition.leader === preferred) return { errorCode: API_ERROR.ELECTION_NOT_NEEDED };
      if (!partition.isr.includes(preferred) || !this.#kafka.live.includes(preferred))
        return { errorCode: API_ERROR.PREFERRED_LEADER_NOT_AVAILABLE };
      partition.leader = preferred;
      return OK;
    };
    const replicaElectionResults = this.#body.topicPartitions.map(({ topic, partitions }) => ({
      topic,
      partitionResult: partitions.map((index: number) => elect(topic, index)),
    }));
    return { ...OK, replicaElectionResults };
  }

  #logDirs() {
    const broker = this.broker;
    const { hasFailedDisk, strays } = this.#kafka.brokers.get(broker)!;
    const isAsked = (name: string) => this.#body.topics?.some(({ topic }) => topic === name) ?? true;
    const topics = this.#kafka.partitions
      .filter(
        ({ name, topic, replicas }) =>
          isAsked(topic) && (replicas.includes(broker) || strays.has(name)) && !hasFailedDisk,
      )
      .map(({ name, topic, partition, replicas, bytes, behind }) => {
        const size = replicas.includes(broker) ? bytes - (behind.get(broker) ?? 0) : strays.get(name)!;
        return {
          name: topic,
          partitions: [
            { partitionIndex: partition, partitionSize: BigInt(Math.round(size)), isFutureKey: false },
          ],
        };
      });
    const free = this.#kafka.freeOn(broker);
    const space = free !== undefined && { totalBytes: 10n ** 12n, usableBytes: BigInt(free) };
    const errorCode = hasFailedDisk ? API_ERROR.KAFKA_STORAGE_ERROR : 0;
    return { ...OK, results: [{ errorCode, logDir: '/data', topics, ...space }] };
  }
}

/**
 * Returns the connections to a fake cluster, in which broker N is `kafka:N`.
 * @param make Makes a request that has an action. It may fail it, or leave it without effect.
 */
export function fakeTransport(
  kafka: FakeKafka,
  make: (request: Request) => ReturnType<Call['run']> | Promise<ReturnType<Call['run']>> = (request) =>
    request.run(),
): Transport {
  return {
    async send({ port }, api, body) {
      const request = new Request(kafka, port, api, body);
      if (!kafka.live.includes(port)) throw new NoResponse('connection', 'connect ECONNREFUSED');
      const { isOk, stderr } = request.action === '' ? request.run() : await make(request);
      const response = isOk ? (request.response ?? request.emptyResponse) : undefined;
      if (response === undefined) throw new NoResponse('request', stderr || 'the request timed out');
      return response;
    },
    close: async () => {},
  };
}
