// Reads the brokers, their settings and their log directories. One that does not answer costs nothing that the others say.
import { API, API_ERROR } from 'kafka-ts';
import type { BrokerConfigs, Configs } from '../../input/broker-configs.ts';
import type { BrokerLogDirs } from '../../input/log-dirs.ts';
import { nameOf } from '../../model.ts';
import type { ListedBroker } from '../../output/listings.ts';
import { brokersText } from '../../words.ts';
import type { LogDirFilter } from '../admin.ts';
import { CallFailure, Refusal, unlessCallFailure } from '../call-failure.ts';
import { RATES } from '../throttle/settings.ts';
import type { Brokers, Node } from './brokers.ts';
import { check, errorText, Unanswered } from './outcomes.ts';
import { RESOURCE, SOURCE } from './settings.ts';

const CORDON_KEYS = ['cordoned.log.dirs', 'log.dirs', 'log.dir'];

type Failures = Map<number, CallFailure>;

/** The answers of some brokers, and why the others have given none. */
interface Answers<T> {
  readonly answers: Map<number, T>;
  readonly failures: Failures;
}

async function askEach<T>(nodes: readonly Node[], ask: (node: Node) => Promise<T>): Promise<Answers<T>> {
  const all: Answers<T> = { answers: new Map(), failures: new Map() };
  for (const [at, outcome] of (await Promise.allSettled(nodes.map(ask))).entries()) {
    if (outcome.status === 'fulfilled') all.answers.set(nodes[at]!.nodeId, outcome.value);
    else if (outcome.reason instanceof CallFailure) all.failures.set(nodes[at]!.nodeId, outcome.reason);
    else throw outcome.reason;
  }
  return all;
}

/** Throws a failure that names all of these brokers, if there are any. */
function failFor(call: string, failures: Failures): void {
  const [first] = failures.values();
  if (first instanceof Refusal) throw first;
  if (first !== undefined)
    throw new Unanswered(`${call} of ${brokersText([...failures.keys()])}`, first.message);
}

/** Lists the live brokers, and asks each whether it answers. Kafka 4 also tells those that are down, with their racks. */
export async function listBrokers(brokers: Brokers): Promise<ListedBroker[]> {
  const listed = (await brokers.metadata()).brokers;
  const request = { includeClusterAuthorizedOperations: false, includeFencedBrokers: true };
  const all = await brokers.send(brokers.seed, API.DESCRIBE_CLUSTER, request).catch(unlessCallFailure);
  const fenced = all?.errorCode === 0 ? all.brokers.filter(({ isFenced }) => isFenced) : [];
  const live = listed.filter(({ nodeId }) => !fenced.some(({ brokerId }) => brokerId === nodeId));
  const { failures } = await askEach(live, (node) => brokers.send(node, API.API_VERSIONS, {}));
  return [
    ...live.map((node) => ({
      ...node,
      id: node.nodeId,
      isFenced: false,
      error: failures.get(node.nodeId)?.message,
    })),
    ...fenced.map((node) => ({ ...node, id: node.brokerId, isFenced: true })),
  ].sort((a, b) => a.id - b.id);
}

/** Returns the directories of the brokers that answer. It fails if none does, or if one that `only` names does not. */
export async function describeLogDirs(
  brokers: Brokers,
  only: LogDirFilter,
): Promise<{ rows: BrokerLogDirs[]; failures: Failures }> {
  const call = 'describing the log directories';
  const wanted = new Set(only.topics);
  const metadata = await brokers.metadata([...wanted]);
  const live = metadata.brokers.filter(({ nodeId }) => only.brokers?.includes(nodeId) ?? true);
  const down = only.brokers?.filter((id) => !live.some(({ nodeId }) => nodeId === id)) ?? [];
  if (down.length > 0) throw new CallFailure(call, `Kafka does not list ${brokersText(down)} as live`);
  // A request for some topics must name their partitions, which a topic does not show if it is hidden or deleted.
  const canName = wanted.size > 0 && metadata.topics.every(({ errorCode }) => errorCode === 0);
  const named = metadata.topics.map(({ name, partitions }) => ({
    topic: name,
    partitions: partitions.map(({ partitionIndex }) => partitionIndex),
  }));
  const { answers, failures } = await askEach(live, async (node) => {
    const response = await brokers.send(node, API.DESCRIBE_LOG_DIRS, { topics: canName ? named : null });
    // Before Kafka 3.2, a refusal is an empty list.
    const refusal = { errorCode: response.results.length === 0 ? API_ERROR.CLUSTER_AUTHORIZATION_FAILED : 0 };
    check(call, 'Describe on the cluster', [response, refusal]);
    return response.results.map((directory) => ({
      logDir: directory.logDir,
      error: directory.errorCode === 0 ? null : errorText(directory),
      totalBytes: Number(directory.totalBytes ?? -1),
      usableBytes: Number(directory.usableBytes ?? -1),
      partitions: directory.topics
        .filter(({ name }) => wanted.size === 0 || wanted.has(name))
        .flatMap(({ name: topic, partitions }) =>
          partitions.map((row) => ({
            partition: nameOf({ topic, partition: row.partitionIndex }),
            size: Number(row.partitionSize),
            isFuture: row.isFutureKey,
          })),
        ),
    }));
  });
  if (answers.size === 0 || only.brokers !== undefined) failFor(call, failures);
  return { rows: Array.from(answers, ([broker, logDirs]) => ({ broker, logDirs })), failures };
}

/**
 * Reads each live broker's own rates, its cordons from any source, and the default rates. Only a broker itself tells its settings.
 * @param needed The brokers that must answer. Another one that does not is left out, like one that is down.
 */
export async function describeConfigs(brokers: Brokers, needed: ReadonlySet<number>): Promise<BrokerConfigs> {
  const call = 'describing the settings';
  const live = (await brokers.metadata()).brokers;
  const ask = async (node: Node | null): Promise<Configs> => {
    const configurationKeys = [...RATES, ...CORDON_KEYS];
    const resources = [
      { resourceType: RESOURCE.brokers, resourceName: String(node?.nodeId ?? ''), configurationKeys },
    ];
    const { results } = await brokers.send(node ?? brokers.seed, API.DESCRIBE_CONFIGS, {
      resources,
      includeSynonyms: false,
    });
    check(call, 'DescribeConfigs on the cluster', results);
    const own = results
      .flatMap(({ configs }) => configs)
      .filter(
        ({ name, configSource }) =>
          node === null || configSource === SOURCE.broker || CORDON_KEYS.includes(name),
      );
    return new Map(own.map(({ name, value }) => [name, value]));
  };
  const [{ answers, failures }, defaults] = await Promise.all([askEach(live, ask), ask(null)]);
  failFor(
    call,
    new Map([...failures].filter(([id, failure]) => needed.has(id) || failure instanceof Refusal)),
  );
  return { brokers: answers, defaults };
}
