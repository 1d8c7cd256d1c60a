import { InvalidArgumentError, Option } from 'commander';
import {
  cordonedAmong,
  LISTINGS,
  type ListingName,
  MAX_BROKER_ID,
  RACK_POLICIES,
  readBrokers,
  readLoads,
  readLogDirs,
  readTopics,
  withCordons,
  withClient,
  type BrokerOptions,
  type Capacities,
  type Disk,
  type Listing,
  type Loads,
  type Note,
  type Racks,
  type Sizes,
  type Survey,
} from '../../../kafka/index.ts';
import { sourceOf } from '../../../platform/encoding/text-file.ts';
import type { CliCommand } from '../../framework/command.ts';
import type { CliEnvironment } from '../../framework/environment.ts';
import { addConnectionOptions, connectionOf, type ConnectionFlags } from './connection.ts';
import { parseAnySize, parsePositive } from '../../framework/arguments.ts';

/** The options that describe the cluster. */
export interface InputOptions extends ConnectionFlags {
  readonly bootstrapServer?: string;
  readonly topics?: string;
  readonly brokers?: string;
  readonly racks?: Racks | false;
  readonly add?: Racks;
  readonly remove?: readonly number[];
  readonly cordoned?: readonly number[];
  readonly logDirs?: string;
  readonly load?: string;
  readonly minInsyncReplicas?: number;
}

export interface Inputs extends BrokerOptions {
  readonly listing: Listing;
  readonly sizes: Sizes | undefined;
  readonly onDisk: ReadonlyMap<number, Sizes> | undefined;
  readonly disks: ReadonlyMap<number, Disk> | undefined;
  readonly minInsyncReplicas: number | undefined;
  readonly loads: Loads | undefined;
  /** The listings that the cluster has given, keyed by the file in which each is saved. */
  readonly printed: ReadonlyMap<string, string>;
}

/** The input that a command accepts even though no plan could be made from it. */
interface Leniency {
  readonly mayHaveNoTopic?: boolean;
  readonly mayHaveFlaws?: boolean;
  readonly mayLackCordons?: boolean;
}

const NO_TOPICS: Listing = { topics: [], liveBrokers: null, notes: [] };

function topicsOption(): Option {
  return new Option(
    '--topics <path>',
    'output of kafka-topics --describe or kcat -L, or reassignment JSON; - is standard input',
  );
}

/** Adds `--topics`, and the options that ask a cluster in its place. */
export function addSourceOptions(command: CliCommand): CliCommand {
  command
    .addOption(topicsOption().conflicts('bootstrapServer'))
    .option(
      '--bootstrap-server <host:port>',
      'read the topics, brokers and sizes from this Kafka broker, in place of files',
    );
  return addConnectionOptions(command);
}

/** Like `addSourceOptions`, and one of the two sources is required. */
export function addTopicOptions(command: CliCommand): CliCommand {
  return addSourceOptions(command).hook('preAction', () => {
    const { topics, bootstrapServer } = command.opts<InputOptions>();
    if ((topics ?? bootstrapServer) === undefined)
      command.error(
        "error: required option '--topics <path>' or '--bootstrap-server <host:port>' not specified",
      );
  });
}

export function logDirsOption(): Option {
  return new Option('--log-dirs <path>', 'output of kafka-log-dirs --describe: the sizes of partitions');
}

export function loadOption(): Option {
  return new Option('--load <path>', 'CSV of topic, partition and rate: the load on leaders');
}

export function minInSyncOption(): Option {
  return new Option(
    '--min-insync-replicas <n>',
    "for the cost of a rack's loss: the min.insync.replicas of topics whose listing shows none (1)",
  ).argParser(parsePositive);
}

export function zonePolicyOption(): Option {
  return new Option('--zone-policy <policy>', 'zone keeps racks apart; broker gives racks up for even copies')
    .choices(RACK_POLICIES)
    .default('zone');
}

/** Adds the options that name the live brokers and their racks. */
export function addBrokerOptions(command: CliCommand): CliCommand {
  const refuseBoth = (): never => command.error('error: --racks and --no-racks exclude each other');
  const noRacks = new Option('--no-racks', 'ignore racks');
  noRacks.argParser((_text, before: unknown) => (before instanceof Map ? refuseBoth() : false));
  return command
    .option('--brokers <path>', 'output of kafka-broker-api-versions or kafka-cluster list-endpoints')
    .option(
      '--racks <id=rack,…>',
      'the live brokers and their racks',
      (text: string, before?: Racks | false) => (before === false ? refuseBoth() : parseRacks(text, before)),
    )
    .addOption(noRacks);
}

/** Adds `--add`, `--remove` and `--cordoned`. */
export function addChangeOptions(command: CliCommand): CliCommand {
  return command
    .option('--add <id=rack,…>', 'new brokers; without racks, only their ids', parseBrokers)
    .option('--remove <id,…>', 'brokers that are to have no replicas', parseIds)
    .option(
      '--cordoned <id,…>',
      'brokers that are to get no new replicas; --bootstrap-server finds those that Kafka has cordoned',
      parseIds,
    );
}

/** Reads the files that the options name. With `--bootstrap-server`, it asks the cluster for the others. */
export async function readInputs(
  command: CliCommand,
  environment: CliEnvironment,
  leniency: Leniency = {},
): Promise<Inputs> {
  const options = command.opts<InputOptions>();
  const { topics, brokers, logDirs, load, racks, add, remove, cordoned = [] } = options;
  if ([topics, brokers, logDirs, load].filter((path) => path === '-').length > 1)
    command.error('error: only one file can be standard input');
  const read = async <T>(path: string | undefined, reader: (text: string, source: string) => T) =>
    path === undefined ? undefined : reader(await environment.readText(path), sourceOf(path));
  const survey = await askedFor(options, environment, leniency);
  const { texts, configs } = survey;
  const listing =
    survey.topics ??
    (await read(topics, (text, source) => readTopics(text, source, { ...leniency, mayBeMoving: true }))) ??
    NO_TOPICS;
  const list = survey.brokers ?? (await read(brokers, readBrokers));
  const listed = survey.logDirs ?? (await read(logDirs, readLogDirs));
  const directories = listed && withCordons(listed, configs);
  const found = configs === undefined ? [] : cordonedAmong(configs, directories?.paths);
  return {
    printed: new Map(
      [...texts].flatMap(([input, text]) => (input === 'configs' ? [] : [[LISTINGS[input].file, text]])),
    ),
    listing: { ...listing, notes: [...listing.notes, ...(directories?.notes ?? [])] },
    list,
    sizes: directories?.sizes,
    onDisk: directories?.replicas,
    disks: directories?.disks,
    minInsyncReplicas: options.minInsyncReplicas,
    failedDisks: directories?.failed,
    loads: await read(load, readLoads),
    racks: racks === false ? 'none' : racks,
    add,
    remove,
    cordoned: [...new Set([...cordoned, ...found, ...(directories?.cordoned ?? [])])],
  };
}

async function askedFor(
  options: InputOptions,
  environment: CliEnvironment,
  leniency: Leniency,
): Promise<Survey> {
  const { bootstrapServer } = options;
  if (bootstrapServer === undefined) return { texts: new Map() };
  const wanted = (Object.keys(LISTINGS) as ListingName[]).filter((input) =>
    input === 'configs' ? leniency.mayLackCordons !== true : options[input] === undefined,
  );
  const { way, options: clientOptions } = connectionOf({ ...options, bootstrapServer }, environment);
  return withClient(way, clientOptions, (client) => client.list(wanted, leniency));
}

export function noteLines(notes: readonly Note[]): string[] {
  return notes.map(({ detail }) => `note: ${detail}`);
}

/** Reads `a,b`, without empty items. A repeated option adds to the list. */
export function parseItems(text: string, before: readonly string[] = []): string[] {
  const items = text
    .split(',')
    .map((item) => item.trim())
    .filter((item) => item !== '');
  if (items.length === 0) throw new InvalidArgumentError('It must not be empty.');
  return [...before, ...items];
}

export function parseId(text: string): number {
  if (/^\d+$/.test(text) && Number(text) <= MAX_BROKER_ID) return Number(text);
  throw new InvalidArgumentError(`A broker id is a whole number, and ${JSON.stringify(text)} is not.`);
}

export function parseIds(text: string, before: readonly number[] = []): number[] {
  return [...before, ...parseItems(text).map(parseId)];
}

/** Reads `7=a,8=b` or `7,8`. */
function parseBrokers(text: string, before?: Racks): Racks {
  const racks = new Map(before);
  for (const item of parseItems(text)) {
    const [digits = '', rack = null] = item.split(/\s*=\s*(.*)/s);
    const id = parseId(digits);
    if (rack === '') throw new InvalidArgumentError(`The rack of broker ${id} is empty.`);
    if (/\s\d+\s*=/.test(rack ?? '')) throw new InvalidArgumentError('Put commas between the brokers.');
    if (racks.has(id) && racks.get(id) !== rack)
      throw new InvalidArgumentError(`Broker ${id} has two racks.`);
    racks.set(id, rack);
  }
  return racks;
}

function parseRacks(text: string, before?: Racks): Racks {
  const racks = parseBrokers(text, before);
  if ([...racks.values()].includes(null)) throw new InvalidArgumentError('It must be like 1=a,2=b.');
  return racks;
}

/** Reads `2TB`, `1=2TB,2=500GB` or `2TB,2=500GB`. */
export function parseCapacities(text: string, before?: Capacities): Capacities {
  const capacities = new Map(before);
  for (const item of parseItems(text)) {
    const [, digits, size = ''] = /^(?:(.*?)\s*=)?(.*)$/s.exec(item)!;
    const id = digits === undefined ? null : parseId(digits);
    if (capacities.has(id))
      throw new InvalidArgumentError(
        id === null
          ? 'Only one size can be for all brokers. Write a fraction as 1.5TB.'
          : `Broker ${id} has two capacities.`,
      );
    if (/^\s*\d{1,5}$/.test(size) && Number(size) > 0)
      throw new InvalidArgumentError(`Give ${size.trim()} a unit, as in 500GB or 1.5TB.`);
    capacities.set(id, parseAnySize(size));
  }
  return capacities;
}
