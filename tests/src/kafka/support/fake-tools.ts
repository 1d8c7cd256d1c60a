// Kafka's command-line tools in front of a FakeKafka. Their options, output, exit codes and the order of their effects
// follow ReassignPartitionsCommand, TopicCommand, ConfigCommand, LogDirsCommand and LeaderElectionCommand of 3.x and 4.x.
import {
  FOLLOWER_LIST,
  FOLLOWER_RATE,
  isMoving,
  lacking,
  LEADER_LIST,
  LEADER_RATE,
  LOG_DIR_RATE,
  type FakeKafka,
  type FakePartition,
} from './fake-kafka.ts';

/** The options that each action permits, besides the server and the file of properties. */
const PERMITTED: Record<string, string[]> = {
  'kafka-reassign-partitions --list': [],
  'kafka-reassign-partitions --execute': ['--reassignment-json-file', '--additional', '--throttle'],
  'kafka-reassign-partitions --verify': ['--reassignment-json-file', '--preserve-throttles'],
  'kafka-reassign-partitions --cancel': ['--reassignment-json-file', '--preserve-throttles'],
  'kafka-topics --describe': ['--topic'],
  'kafka-log-dirs --describe': ['--topic-list', '--broker-list'],
  'kafka-configs --describe': ['--entity-type', '--all'],
  'kafka-configs --alter': ['--entity-type', '--entity-name', '--add-config', '--delete-config'],
  'kafka-leader-election --election-type': ['--path-to-json-file'],
};
const TIMEOUT = 'org.apache.kafka.common.errors.TimeoutException: Timed out waiting for a node assignment.';
const UNKNOWN = 'org.apache.kafka.common.errors.UnknownTopicOrPartitionException';

export interface Row {
  readonly topic: string;
  readonly partition: number;
  readonly replicas: number[];
}

/** Ends a tool with exit code 1. */
class Failure extends Error {
  /** What goes to standard error, if the message goes to standard output. */
  readonly logged: string;

  constructor(message: string, logged = '') {
    super(message);
    this.logged = logged;
  }
}

const FRAMES = '\n\tat org.apache.kafka.tools.Command.main(Command.java:1)';

/** An error of the cluster, as the tool for reassignments prints it. */
const wrapped = (error: string) =>
  `Error: ${error}\njava.util.concurrent.ExecutionException: ${error}${FRAMES}\nCaused by: ${error}`;
const nameOf = ({ topic, partition }: Row) => `${topic}-${partition}`;

/** A call that a run makes, through a tool or as a request. */
export type Call = Pick<ToolCall, 'action' | 'rows' | 'hidesRates' | 'value' | 'run'>;

/** One run of a tool. */
export class ToolCall {
  readonly #kafka: FakeKafka;
  readonly #args: readonly string[];
  readonly #lines: string[] = [];
  /** Such as `kafka-topics --describe`. */
  readonly action: string;
  /** The partitions in its JSON file. */
  readonly rows: Row[];
  /** Some versions print `null` for the value of a rate. */
  hidesRates = false;
  /** What goes wrong before the tool reaches the cluster, or while it asks a broker that has just died. */
  trouble: 'no properties' | 'wrong password' | 'unfenced broker' | null = null;

  constructor(kafka: FakeKafka, tool: string, args: readonly string[], readFile: (path: string) => string) {
    this.#kafka = kafka;
    this.#args = args;
    this.action =
      Object.keys(PERMITTED).find((each) => args.some((arg) => each === `${tool} ${arg}`)) ?? tool;
    const path = this.value('--reassignment-json-file') ?? this.value('--path-to-json-file');
    this.rows = path === undefined ? [] : JSON.parse(readFile(path)).partitions;
    const strange = args.find(
      (arg) => arg.startsWith('--') && !this.action.endsWith(arg) && !PERMITTED[this.action]?.includes(arg),
    );
    if (strange !== undefined) throw new Error(`${this.action} does not take ${strange}`);
  }

  value(flag: string): string | undefined {
    return this.#args.includes(flag) ? this.#args[this.#args.indexOf(flag) + 1] : undefined;
  }

  run(): { isOk: boolean; stdout: string; stderr: string } {
    const text = () => this.#lines.map((line) => `${line}\n`).join('');
    try {
      this.#act();
      return { isOk: true, stdout: text(), stderr: '' };
    } catch (error) {
      if (!(error instanceof Failure)) throw error;
      return /^kafka-(?:reassign|topics)/.test(this.action)
        ? { isOk: false, stdout: `${text()}${error.message}\n`, stderr: error.logged }
        : { isOk: false, stdout: text(), stderr: `${error.message}${FRAMES}\n` };
    }
  }

  #act(): void {
    const { action } = this;
    if (this.trouble === 'no properties')
      throw new Failure(`Error: admin.client\njava.nio.file.NoSuchFileException: admin.client${FRAMES}`);
    if (this.trouble === 'wrong password') {
      const error =
        'org.apache.kafka.common.errors.SaslAuthenticationException: Authentication failed: Invalid username or password';
      throw new Failure(
        wrapped(error),
        `[2026-01-01 00:00:00,000] ERROR [AdminClient] Connection to node -1 failed authentication\n${error}\n`,
      );
    }
    if (action.endsWith('--list')) this.#list();
    else if (action.endsWith('--execute')) this.#execute();
    else if (action.endsWith('--verify')) this.#verify();
    else if (action.endsWith('--cancel')) this.#cancel();
    else if (action.endsWith('--alter')) this.#alter();
    else if (action.startsWith('kafka-topics')) this.#describeTopics();
    else if (action.startsWith('kafka-configs')) this.#describeBrokers();
    else if (action.startsWith('kafka-log-dirs')) this.#logDirs();
    else this.#elect();
  }

  #find({ topic, partition }: Row): FakePartition | undefined {
    return this.#kafka.hidden.has(topic) ? undefined : this.#kafka.topics.get(topic)?.partitions[partition];
  }

  #list(): void {
    const part = (label: string, ids: number[]) => (ids.length === 0 ? '' : ` ${label}: ${ids.join()}.`);
    const rows = this.#kafka.partitions
      .filter(isMoving)
      .map(
        (p) =>
          `${p.name}:${part('replicas', p.replicas)}${part('adding', p.adding)}${part('removing', p.removing)}`,
      );
    this.#lines.push(
      rows.length === 0 ? 'No partition reassignments found.' : 'Current partition reassignments:',
      ...rows,
    );
  }

  #execute(): void {
    const kafka = this.#kafka;
    if (this.rows.length === 0) throw new Failure('Error: Partition reassignment list cannot be empty');
    if (kafka.partitions.some(isMoving) && !this.#args.includes('--additional'))
      throw new Failure(
        'Cannot execute because there is an existing partition assignment.  Use --additional to override this.',
      );
    const [unknown] = lacking(
      this.rows.flatMap(({ replicas }) => replicas),
      kafka.live,
    );
    if (unknown !== undefined)
      throw new Failure(
        `Error: Unknown broker id ${unknown}\norg.apache.kafka.tools.AdminCommandFailedException: Unknown broker id ${unknown}${FRAMES}`,
      );
    const gone = this.rows.find((row) => this.#find(row) === undefined);
    if (gone !== undefined)
      throw new Failure(wrapped(`${UNKNOWN}: The topic '${gone.topic}' does not exist.`));
    const partitions = this.rows.map((row) => ({ ...row, replicas: this.#find(row)!.replicas }));
    this.#lines.push(
      'Current partition replica assignment',
      '',
      JSON.stringify({ version: 1, partitions }),
      '',
    );
    this.#lines.push('Save this to use as the --reassignment-json-file option during rollback');
    const rate = this.value('--throttle');
    if (rate !== undefined) {
      this.#lines.push(
        'Warning: You must run --verify periodically, until the reassignment completes, to ensure the throttle is removed.',
      );
      this.#throttle(rate);
      this.#lines.push(`The inter-broker throttle limit was set to ${rate} B/s`);
    }
    // The controller judges each partition by itself, so the others start.
    const refusals: string[] = [];
    for (const row of this.rows) {
      const cordoned = kafka.refusedBroker(this.#find(row)!, row.replicas);
      if (cordoned === undefined) kafka.reassign(this.#find(row)!, row.replicas);
      else
        refusals.push(
          `${nameOf(row)}: The manual partition assignment includes broker ${cordoned}, but all its log directories are cordoned.`,
        );
    }
    if (refusals.length > 0) throw new Failure(`Error reassigning partition(s):\n${refusals.join('\n')}`);
    this.#lines.push(`Successfully started partition reassignments for ${this.rows.map(nameOf).join()}`);
  }

  /** It covers every reassignment in flight, and overwrites the lists before it turns to the brokers. */
  #throttle(rate: string): void {
    if (!/^\d+$/.test(rate)) throw new Failure(`joptsimple.OptionArgumentConversionException: ${rate}`);
    const targets = new Map(this.#kafka.partitions.filter(isMoving).map((p) => [p, p.replicas]));
    for (const row of this.rows) targets.set(this.#find(row)!, row.replicas);
    const moves = [...targets].map(([p, target]) => {
      const sources = lacking(p.replicas, p.adding);
      return { p, [LEADER_LIST]: sources, [FOLLOWER_LIST]: lacking(target, sources) };
    });
    for (const topic of new Set(moves.map(({ p }) => p.topic))) {
      for (const key of [LEADER_LIST, FOLLOWER_LIST] as const) {
        const entries = moves.flatMap((move) =>
          move.p.topic === topic ? move[key].map((id) => `${move.p.partition}:${id}`) : [],
        );
        this.#kafka.topics.get(topic)!.configs.set(key, entries.sort().join());
      }
    }
    this.#onBrokers(
      moves.flatMap((move) => [...move[LEADER_LIST], ...move[FOLLOWER_LIST]]),
      (configs) => configs.set(LEADER_RATE, rate).set(FOLLOWER_RATE, rate),
    );
  }

  /** Each broker gets a request of its own, and the one for a broker that is down times out. */
  #onBrokers(ids: number[], change: (configs: Map<string, string>) => void): void {
    const { live, brokers } = this.#kafka;
    for (const id of ids) if (live.includes(id)) change(brokers.get(id)!.configs);
    if (lacking(ids, live).length > 0) throw new Failure(wrapped(TIMEOUT));
  }

  #verify(): void {
    this.#lines.push('Status of partition reassignment:');
    if (this.#kafka.partitions.some(isMoving)) return;
    this.#lines.push(...this.rows.map((row) => `Reassignment of partition ${nameOf(row)} is completed.`), '');
    this.#clearThrottles();
  }

  #cancel(): void {
    for (const partition of this.rows.map((row) => this.#find(row)))
      if (partition !== undefined && isMoving(partition)) this.#kafka.cancel(partition);
    this.#lines.push(
      `Successfully cancelled partition reassignments for: ${this.rows.map(nameOf).join()}`,
      'None of the specified partition moves are active.',
    );
    this.#clearThrottles();
  }

  #clearThrottles(): void {
    if (this.#args.includes('--preserve-throttles')) return;
    this.#lines.push(`Clearing broker-level throttles on brokers ${this.#kafka.live.join()}`);
    this.#onBrokers([...this.#kafka.live, ...this.rows.flatMap(({ replicas }) => replicas)], (configs) => {
      for (const key of [LEADER_RATE, FOLLOWER_RATE, LOG_DIR_RATE]) configs.delete(key);
    });
    this.#lines.push(
      `Clearing topic-level throttles on topics ${this.rows.map(({ topic }) => topic).join()}`,
    );
    const topics = this.rows.map((row) => this.#find(row) && this.#kafka.topics.get(row.topic));
    for (const topic of topics) for (const key of [LEADER_LIST, FOLLOWER_LIST]) topic?.configs.delete(key);
    if (topics.includes(undefined)) throw new Failure(wrapped(UNKNOWN));
  }

  #describeTopics(): void {
    const pattern = this.value('--topic');
    const topics = [...this.#kafka.topics].filter(
      ([name]) => !this.#kafka.hidden.has(name) && new RegExp(`^(?:${pattern ?? '.*'})$`).test(name),
    );
    if (pattern !== undefined && topics.length === 0)
      throw new Failure(
        `Error while executing topic command : Topic '${pattern}' does not exist as expected`,
        `[2026-01-01 00:00:00,000] ERROR java.lang.IllegalArgumentException: Topic '${pattern}' does not exist as expected${FRAMES}\n`,
      );
    for (const [name, { id, configs, partitions }] of topics) {
      const settings = [...configs].map(([key, value]) => `${key}=${value}`).join();
      this.#lines.push(
        `Topic: ${name}\tTopicId: ${id}\tPartitionCount: ${partitions.length}\tReplicationFactor: ${partitions[0]!.replicas.length}\tConfigs: ${settings}`,
      );
      for (const p of partitions) {
        const flight = isMoving(p)
          ? `\tAdding Replicas: ${p.adding.join()}\tRemoving Replicas: ${p.removing.join()}`
          : '';
        const elr = this.#kafka.major === 4 ? '\tElr: \tLastKnownElr: ' : '';
        this.#lines.push(
          `\tTopic: ${name}\tPartition: ${p.partition}\tLeader: ${p.leader ?? 'none'}\tReplicas: ${p.replicas.join()}\tIsr: ${p.isr.join()}${flight}${elr}`,
        );
      }
    }
  }

  #describeBrokers(): void {
    const lineOf = (key: string, value: string, source = 'DYNAMIC_BROKER_CONFIG') =>
      `  ${key}=${value} sensitive=${value === 'null'} synonyms={${source}:${key}=${value}}`;
    for (const id of this.#kafka.live) {
      this.#lines.push(`${this.#args.includes('--all') ? 'All' : 'Dynamic'} configs for broker ${id} are:`);
      if (this.trouble === 'unfenced broker' && id === this.#kafka.live.at(-1))
        throw new Failure(
          `Error while executing config command with args '${this.#args.join(' ')}'\njava.util.concurrent.TimeoutException`,
        );
      for (const [key, value] of this.#kafka.brokers.get(id)!.configs)
        this.#lines.push(lineOf(key, this.hidesRates || key.endsWith('password') ? 'null' : value));
    }
    this.#lines.push('Default configs for brokers in the cluster are:');
    for (const [key, value] of this.#kafka.defaults)
      this.#lines.push(lineOf(key, this.hidesRates ? 'null' : value, 'DYNAMIC_DEFAULT_BROKER_CONFIG'));
  }

  #alter(): void {
    const { major, brokers, topics, live } = this.#kafka;
    const name = this.value('--entity-name')!;
    const isBroker = this.value('--entity-type') === 'brokers';
    const failed = `Error while executing config command with args '${this.#args.join(' ')}'\n`;
    if (isBroker && !live.includes(Number(name))) throw new Failure(failed + TIMEOUT);
    const configs = (isBroker ? brokers.get(Number(name)) : topics.get(name))?.configs;
    if (configs === undefined || this.#kafka.hidden.has(name)) throw new Failure(failed + UNKNOWN);
    const added = (this.value('--add-config')?.split(/,(?=[^\]]*(?:\[|$))/) ?? []).map((pair) =>
      pair.split('='),
    );
    if (added.some((pair) => pair.length !== 2))
      throw new Failure('requirement failed: Invalid entity config');
    const deleted = this.value('--delete-config')?.split(',') ?? [];
    const invalid = deleted.filter((key) => !configs.has(key));
    if (invalid.length > 0) throw new Failure(`Invalid config(s): ${invalid.join()}`);
    // 3.x writes all settings of a broker again, which it cannot do with one that is hidden.
    if (major === 3 && isBroker && [...configs.keys()].some((key) => key.endsWith('password')))
      throw new Failure('All sensitive broker config entries must be specified for --alter');
    for (const [key, value] of added) configs.set(key!, value!.replaceAll(/[[\]]/g, ''));
    for (const key of deleted) configs.delete(key);
    this.#lines.push(`Completed updating config for ${isBroker ? 'broker' : 'topic'} ${name}.`);
  }

  #logDirs(): void {
    const wanted = this.value('--topic-list')?.split(',');
    const all = this.#kafka.partitions.filter(({ topic }) => wanted?.includes(topic) ?? true);
    const asked = this.value('--broker-list')?.split(',').map(Number) ?? this.#kafka.live;
    if (lacking(asked, this.#kafka.live).length > 0)
      throw new Failure('ERROR: The given brokers do not exist from --broker-list');
    const brokers = asked.map((broker) => {
      const { hasFailedDisk, strays } = this.#kafka.brokers.get(broker)!;
      const partitions = all
        .filter(({ name, replicas }) => (replicas.includes(broker) || strays.has(name)) && !hasFailedDisk)
        .map(({ name, replicas, bytes, behind }) => ({
          partition: name,
          size: Math.round(replicas.includes(broker) ? bytes - (behind.get(broker) ?? 0) : strays.get(name)!),
          offsetLag: 0,
          isFuture: false,
        }));
      const error = hasFailedDisk ? 'org.apache.kafka.common.errors.KafkaStorageException' : null;
      return { broker, logDirs: [{ partitions, error, logDir: '/data' }] };
    });
    this.#lines.push(
      'Querying brokers for log directories information',
      `Received log directory information from brokers ${asked.join()}`,
      JSON.stringify({ brokers, version: 1 }),
    );
  }

  #elect(): void {
    const failed = this.rows.filter((row) => {
      const partition = this.#find(row);
      const preferred = partition?.replicas[0] ?? -1;
      if (partition?.isr.includes(preferred) !== true || !this.#kafka.live.includes(preferred)) return true;
      partition.leader = preferred;
      return false;
    });
    for (const row of failed) {
      const why = this.#find(row)
        ? 'org.apache.kafka.common.errors.PreferredLeaderNotAvailableException'
        : `${UNKNOWN}: No such topic as ${row.topic}`;
      this.#lines.push(`Error completing leader election (PREFERRED) for partition: ${nameOf(row)}: ${why}`);
    }
    if (failed.length > 0)
      throw new Failure(
        `${failed.length} replica(s) could not be elected\norg.apache.kafka.tools.AdminCommandFailedException: ${failed.length} replica(s) could not be elected`,
      );
    this.#lines.push(
      `Successfully completed leader election (PREFERRED) for partitions ${this.rows.map(nameOf).join(', ')}`,
    );
  }
}
