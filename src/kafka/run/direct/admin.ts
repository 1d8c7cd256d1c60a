import { API, API_ERROR } from 'kafka-ts';
import { cordonedAmong, type BrokerConfigs, type Configs } from '../../input/broker-configs.ts';
import { logDirsOf, withCordons, type LogDirs } from '../../input/log-dirs.ts';
import { nameOf, without, type Topic } from '../../model.ts';
import type { Move } from '../../steps.ts';
import { cordonedIn, type Admin, type Edit, type Executed, type LogDirFilter } from '../admin.ts';
import { CallFailure, returnCallFailure } from '../call-failure.ts';
import type { Reassignment } from '../polls/cluster.ts';
import { RATES, type Entity } from '../throttle/settings.ts';
import type { Brokers } from './brokers.ts';
import { Calls, type CallOptions } from './calls.ts';
import { TIMEOUT_MS } from './connections.ts';
import { describeConfigs, describeLogDirs } from './describe-brokers.ts';
import { describeTopics, reassignmentsIn } from './describe-topics.ts';
import { check, type Outcome } from './outcomes.ts';
import { alterSettings } from './settings.ts';

const ALTER = 'Alter on the cluster';
const PREFERRED_ELECTION = 0;

/** Makes the calls of a run over Kafka's protocol. */
export class DirectAdmin implements Admin {
  readonly isFast: boolean = true;
  readonly showsFreeSpace: boolean = true;
  readonly shortcuts: null = null;
  readonly names: Admin['names'] = {
    topics: 'describing the topics',
    execute: 'reassigning',
    cancel: 'cancelling',
    alter: 'changing the settings',
    elect: 'the election',
  };
  readonly #brokers: Brokers;
  readonly #calls: Calls;
  /** The brokers' settings at the last poll, which say which directories are cordoned. */
  #configs: BrokerConfigs | undefined;

  constructor(options: CallOptions) {
    this.#brokers = options.brokers;
    this.#calls = new Calls(options);
  }

  async topics(wanted: readonly string[] = []): Promise<Map<string, Topic>> {
    const describe = async (names: readonly string[] | null): Promise<Map<string, Topic>> => {
      const { topics } = await this.#calls.read(() => describeTopics(this.#brokers, names));
      return new Map(topics.map((topic) => [topic.name, topic]));
    };
    const some = wanted.length === 0 ? null : await describe(wanted);
    // Only a listing of all topics tells a deleted topic from a broker that knows of none.
    return some !== null && some.size > 0 ? some : describe(null);
  }

  async brokers(needed: ReadonlySet<number>): ReturnType<Admin['brokers']> {
    const configs = await this.#calls.read(() => describeConfigs(this.#brokers, needed));
    this.#configs = configs;
    const ratesOf = (all: Configs): Configs => new Map([...all].filter(([key]) => RATES.includes(key)));
    return {
      brokers: new Map([...configs.brokers].map(([id, all]) => [id, ratesOf(all)])),
      defaults: ratesOf(configs.defaults),
      cordoned: cordonedAmong(configs, undefined),
    };
  }

  async reassignments(): Promise<Map<string, Reassignment>> {
    const flights = await this.#calls.read(() => reassignmentsIn(this.#brokers));
    return new Map(
      Array.from(flights, ([name, { replicas, addingReplicas, removingReplicas }]) => [
        name,
        { origin: without(replicas, addingReplicas), target: without(replicas, removingReplicas) },
      ]),
    );
  }

  logDirs(only: LogDirFilter): Promise<LogDirs | CallFailure> {
    return this.#calls
      .read(() => describeLogDirs(this.#brokers, only))
      .then(({ rows }) => withCordons(logDirsOf(rows), this.#configs), returnCallFailure);
  }

  async execute(moves: readonly Move[], isAdditional: boolean): Promise<Executed> {
    // Kafka's tool makes this check, and Kafka itself does not.
    if (!isAdditional && (await this.reassignments()).size > 0)
      throw new CallFailure(this.names.execute, 'another reassignment has just begun');
    const cordoned = new Map<string, number>();
    for (const [name, outcome] of await this.#reassign(this.names.execute, moves, ({ to }) => [...to])) {
      const broker = cordonedIn(outcome.errorMessage ?? '');
      if (broker === undefined) check(`${this.names.execute} ${name}`, ALTER, [outcome]);
      else cordoned.set(name, broker);
    }
    return { isTaken: cordoned.size === 0, cordoned };
  }

  async cancel(moves: readonly Move[]): Promise<void> {
    for (const [name, outcome] of await this.#reassign(this.names.cancel, moves, () => null))
      if (outcome.errorCode !== API_ERROR.NO_REASSIGNMENT_IN_PROGRESS)
        check(`${this.names.cancel} ${name}`, ALTER, [outcome]);
  }

  async elect(moves: readonly Move[]): Promise<string> {
    const topicPartitions = byTopic(moves).map(([topic, own]) => ({
      topic,
      partitions: own.map(({ partition }) => partition),
    }));
    const request = { electionType: PREFERRED_ELECTION, topicPartitions, timeoutMs: TIMEOUT_MS };
    const response = await this.#calls.write(() => this.#brokers.toController(API.ELECT_LEADERS, request));
    check('electing leaders', ALTER, [response]);
    for (const { topic, partitionResult } of response.replicaElectionResults) {
      const failures = partitionResult.filter(({ errorCode }) => errorCode !== API_ERROR.ELECTION_NOT_NEEDED);
      check(`electing leaders of ${topic}`, ALTER, failures);
    }
    return 'Kafka reports no error';
  }

  alter(entity: Entity, edits: ReadonlyMap<string, Edit>): Promise<void> {
    return this.#calls.write(() => alterSettings(this.#brokers, entity, edits));
  }

  /** Kafka starts the other partitions if it refuses some. A target of `null` cancels. */
  async #reassign(
    call: string,
    moves: readonly Move[],
    targetOf: (move: Move) => number[] | null,
  ): Promise<[partition: string, Outcome][]> {
    const topics = byTopic(moves).map(([name, own]) => ({
      name,
      partitions: own.map((move) => ({ partitionIndex: move.partition, replicas: targetOf(move) })),
    }));
    const request = { timeoutMs: TIMEOUT_MS, allowReplicationFactorChange: true, topics };
    const response = await this.#calls.write(() =>
      this.#brokers.toController(API.ALTER_PARTITION_REASSIGNMENTS, request),
    );
    check(call, ALTER, [response]);
    return response.responses.flatMap(({ name: topic, partitions }) =>
      partitions.map((row): [string, Outcome] => [nameOf({ topic, partition: row.partitionIndex }), row]),
    );
  }
}

function byTopic(moves: readonly Move[]): [string, Move[]][] {
  return [...Map.groupBy(moves, ({ topic }) => topic)];
}
