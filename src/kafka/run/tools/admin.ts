import { EvenkeelError } from '../../../errors.ts';
import {
  cordonedAmong,
  cordonsOf,
  readBrokerConfigs,
  type BrokerConfigs,
  type Configs,
} from '../../input/broker-configs.ts';
import { readLiveDescribe } from '../../input/describe.ts';
import { readLogDirs, type LogDirs } from '../../input/log-dirs.ts';
import { ID_LIST, idsOf } from '../../input/paste.ts';
import { without, type Topic } from '../../model.ts';
import { electionJson, reassignmentJson } from '../../output/json.ts';
import type { Move } from '../../steps.ts';
import type { Cluster, Rates, Reassignment } from '../polls/cluster.ts';
import { explained, extractReason, ToolFailure, unlessToolFailure, type ToolResult } from './failures.ts';
import { MAX_LIST_CHARS, type Tool, type Tools } from './tools.ts';
import type { Workspace } from '../directory/workspace.ts';
import type { Entity } from '../throttle/settings.ts';

/**
 * Up to this many partitions, all topics are described even if only some are wanted. That takes little longer
 * than starting the tool.
 */
const MOST_PARTITIONS_TO_DESCRIBE = 2_000;

const IN_FLIGHT = new RegExp(
  String.raw`^([\w.-]+-\d+): replicas: (${ID_LIST})\.(?: adding: (${ID_LIST})\.)?(?: removing: (${ID_LIST})\.)?`,
  'gm',
);
/** The settings of a broker that `--verify` deletes. */
const RATE = /^(?:\w+\.replication\.throttled\.rate|replica\.alter\.log\.dirs\.io\.max\.bytes\.per\.second)$/;

const CORDON_REFUSAL = /(\S+-\d+): .*includes broker (\d+), but all its log directories are cordoned/g;

/** What Kafka has said to `--execute`. */
export interface Executed {
  /** Whether it has accepted all moves. */
  readonly isTaken: boolean;
  /** The partitions that it has refused, each with the cordoned broker. It has started the others. */
  readonly cordoned: ReadonlyMap<string, number>;
}

/**
 * The calls to Kafka's tools that a run makes. Each throws `ToolFailure` if the tool fails, or the signal's
 * reason once the signal is aborted.
 */
export class Admin {
  readonly #tools: Tools;
  readonly #workspace: Workspace;
  readonly #signal: AbortSignal | undefined;
  readonly #paths = new Map<number, readonly string[]>();
  #isLarge = false;
  #hasReached = false;

  constructor(tools: Tools, workspace: Workspace, signal?: AbortSignal) {
    this.#tools = tools;
    this.#workspace = workspace;
    this.#signal = signal;
  }

  has(tool: Tool): boolean {
    return this.#tools.has(tool);
  }

  /**
   * Describes the wanted topics, or all topics by default. The result may include topics that were not asked
   * for.
   */
  async topics(wanted?: readonly string[]): Promise<Map<string, Topic>> {
    const some = wanted === undefined || !this.#isLarge ? null : await this.#someTopics(wanted);
    return some ?? this.#allTopics();
  }

  /**
   * Returns what the brokers have on their disks, or `null` if the tool is missing. A failure is returned and
   * not thrown, since a run can go on without sizes.
   */
  async logDirs(only: {
    readonly topics?: readonly string[];
    readonly brokers?: readonly number[];
  }): Promise<LogDirs | ToolFailure | null> {
    if (!this.#tools.has('kafka-log-dirs')) return null;
    const filter = (flag: string, list = ''): string[] =>
      list !== '' && list.length <= MAX_LIST_CHARS ? [flag, list] : [];
    const args = [
      '--describe',
      ...filter('--topic-list', only.topics?.join()),
      ...filter('--broker-list', only.brokers?.join()),
    ];
    return this.#read('kafka-log-dirs', args, readLogDirs).catch((error: unknown) => {
      if (error instanceof ToolFailure) return error;
      throw error;
    });
  }

  /**
   * Starts the moves, or submits moves in flight again. With a throttle, Kafka's tool overwrites the throttle
   * settings of their topics and brokers.
   */
  async execute(
    moves: readonly Move[],
    {
      isAdditional,
      throttleBytes,
    }: { readonly isAdditional: boolean; readonly throttleBytes: number | null },
  ): Promise<Executed> {
    const more = [
      ...(isAdditional ? ['--additional'] : []),
      ...(throttleBytes === null ? [] : ['--throttle', String(throttleBytes)]),
    ];
    const { stdout, stderr } = await this.#reassign(
      '--execute',
      moves,
      more,
      (result) => cordonsIn(result).size > 0,
    );
    return { isTaken: stdout.includes('Successfully started'), cordoned: cordonsIn({ stdout, stderr }) };
  }

  async cancel(moves: readonly Move[]): Promise<void> {
    await this.#reassign('--cancel', moves, ['--preserve-throttles']);
  }

  /** Unless a reassignment is in flight, deletes the throttles of **every** broker, and of the topics of the moves. */
  async clearThrottles(moves: readonly Omit<Move, 'from'>[]): Promise<void> {
    await this.#reassign('--verify', moves, []);
  }

  /**
   * Elects the preferred leaders, and returns what the tool printed. The tool of Kafka 3.7.0 exits with 0
   * even if it fails.
   */
  async elect(moves: readonly Move[]): Promise<string> {
    const file = this.#workspace.request(electionJson(moves));
    return extractReason(
      await this.#call('kafka-leader-election', [
        '--election-type',
        'preferred',
        '--path-to-json-file',
        file,
      ]),
    );
  }

  /** Sets each setting of the entity, or deletes it if its value is `null`. */
  async alter({ type, name }: Entity, settings: ReadonlyMap<string, string | null>): Promise<void> {
    const entries = [...settings];
    const added = entries.flatMap(([key, value]) =>
      value === null ? [] : [`${key}=${value.includes(',') ? `[${value}]` : value}`],
    );
    const deleted = entries.flatMap(([key, value]) => (value === null ? [key] : []));
    await this.#call('kafka-configs', [
      '--alter',
      ...['--entity-type', type, '--entity-name', name],
      ...(added.length === 0 ? [] : ['--add-config', added.join()]),
      ...(deleted.length === 0 ? [] : ['--delete-config', deleted.join()]),
    ]);
  }

  reassignments(): Promise<Map<string, Reassignment>> {
    return this.#read('kafka-reassign-partitions', ['--list'], (text, source) => {
      const moving = new Map<string, Reassignment>();
      for (const [, name = '', all, adding, removing] of text.matchAll(IN_FLIGHT)) {
        const replicas = idsOf(all);
        moving.set(name, {
          origin: without(replicas, idsOf(adding)),
          target: without(replicas, idsOf(removing)),
        });
      }
      if (moving.size > 0 || text.includes('No partition reassignments found')) return moving;
      throw new ToolFailure(source, 'its output neither lists a reassignment nor says that there is none');
    });
  }

  /**
   * Reads the live brokers, with their throttle rates and cordons. Without an entity name, `kafka-configs` describes each
   * live broker and then the defaults.
   */
  async brokers(): Promise<Pick<Cluster, 'brokers' | 'defaults' | 'cordoned'>> {
    if (!this.#tools.has('kafka-configs')) return { brokers: null, defaults: new Map(), cordoned: [] };
    const configs = await this.#read(
      'kafka-configs',
      ['--describe', '--entity-type', 'brokers'],
      (text, source) => {
        const found = readBrokerConfigs(text);
        if (found.brokers.size > 0) return found;
        throw new ToolFailure(source, 'its output names no broker');
      },
    );
    const ratesOf = (all: Configs): Rates => new Map([...all].filter(([key]) => RATE.test(key)));
    return {
      brokers: new Map([...configs.brokers].map(([id, all]) => [id, ratesOf(all)])),
      defaults: ratesOf(configs.defaults),
      cordoned: await this.#cordoned(configs),
    };
  }

  /** A cordon may name some directories only, so the paths of such a broker are read, once. */
  async #cordoned(configs: BrokerConfigs): Promise<number[]> {
    const unknown = [...configs.brokers]
      .filter(([id, all]) => !this.#paths.has(id) && cordonsOf(all).some((path) => path !== '*'))
      .map(([id]) => id);
    const logDirs = unknown.length === 0 ? null : await this.logDirs({ brokers: unknown });
    if (logDirs !== null && !(logDirs instanceof ToolFailure))
      for (const [id, paths] of logDirs.paths) this.#paths.set(id, paths);
    return cordonedAmong(configs, this.#paths);
  }

  async #allTopics(): Promise<Map<string, Topic>> {
    const topics = await this.#describe([]);
    const count = [...topics.values()].reduce((sum, { partitions }) => sum + partitions.length, 0);
    this.#isLarge = count > MOST_PARTITIONS_TO_DESCRIBE;
    return topics;
  }

  /**
   * Describes only the wanted topics. Returns `null` if one is missing, since only a listing of all topics
   * proves that a topic is gone.
   */
  async #someTopics(wanted: readonly string[]): Promise<Map<string, Topic> | null> {
    const pattern = wanted.join('|').replaceAll('.', '[.]');
    if (pattern === '' || pattern.length > MAX_LIST_CHARS) return null;
    const topics = await this.#describe(['--topic', pattern]).catch(unlessToolFailure);
    return wanted.every((name) => topics?.has(name)) ? topics : null;
  }

  async #describe(filter: readonly string[]): Promise<Map<string, Topic>> {
    const topics = await this.#read('kafka-topics', ['--describe', ...filter], readLiveDescribe);
    return new Map(topics.map((topic) => [topic.name, topic]));
  }

  async #reassign(
    action: string,
    moves: readonly Omit<Move, 'from'>[],
    more: readonly string[],
    isAnswer?: (failed: ToolResult) => boolean,
  ): Promise<ToolResult> {
    const file = this.#workspace.request(reassignmentJson(moves));
    return this.#call(
      'kafka-reassign-partitions',
      [action, '--reassignment-json-file', file, ...more],
      isAnswer,
    );
  }

  async #read<T>(
    tool: Tool,
    args: readonly string[],
    reader: (text: string, source: string) => T,
  ): Promise<T> {
    const { stdout: text } = await this.#call(tool, args);
    try {
      return reader(text, `${tool} ${args[0]}`);
    } catch (error) {
      if (error instanceof ToolFailure || !(error instanceof EvenkeelError)) throw error;
      throw new ToolFailure(`reading ${tool}`, error.message);
    }
  }

  /** @param isAnswer Whether the output of a failed tool is an answer that another try would only repeat. */
  async #call(
    tool: Tool,
    args: readonly string[],
    isAnswer?: (failed: ToolResult) => boolean,
  ): Promise<ToolResult> {
    this.#signal?.throwIfAborted();
    const result = await this.#tools.run(tool, args, this.#signal);
    this.#signal?.throwIfAborted();
    this.#hasReached ||= result.isOk;
    if (result.isOk || isAnswer?.(result) === true) return result;
    throw new ToolFailure(
      tool === 'kafka-leader-election' ? tool : `${tool} ${args[0]}`,
      explained(result, { tool, args }, this.#hasReached),
    );
  }
}

function cordonsIn({ stdout, stderr }: Pick<ToolResult, 'stdout' | 'stderr'>): Map<string, number> {
  const refusals = `${stdout}\n${stderr}`.matchAll(CORDON_REFUSAL);
  return new Map(Array.from(refusals, ([, partition, broker]) => [partition!, Number(broker)]));
}
