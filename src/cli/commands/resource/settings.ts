import { InvalidArgumentError, Option } from 'commander';
import type { Constraints, ZonePolicy } from '../../../../placement/model/index.ts';
import type { ResourcePatch } from '../../../command/index.ts';
import {
  collectLabels,
  joinList,
  parseCount,
  parseDuration,
  parseLabels,
  parseList,
} from '../../framework/arguments.ts';
import type { CliCommand } from '../../framework/command.ts';
import { pairsText } from '../../framework/output/output.ts';

type Labels = Record<string, string>;

interface SettingOptions {
  readonly shards?: number;
  readonly replicationFactor?: number;
  readonly minInSync?: number;
  readonly exclusive?: boolean;
  readonly zonePolicy?: ZonePolicy | 'default';
  readonly require?: Labels;
  readonly exclude?: Labels;
  readonly zones?: string[];
  readonly excludeZones?: string[];
  readonly anywhere?: true;
  readonly leaderZones?: string;
  readonly settle?: number | 'default';
  readonly movesPerBroker?: number | 'default';
}

/** Adds the options for the settings that `create` and `alter` share. */
export function withSettings(command: CliCommand): CliCommand {
  const isNew = command.name() === 'create';
  const policies = ['broker', 'zone', 'majority', ...(isNew ? [] : ['default'])];
  command
    .option(
      '--replication-factor <n>',
      `copies of each shard${isNew ? ' (3; 1 if ephemeral)' : ''}`,
      parseCount,
    )
    .option(
      '--min-in-sync <n>',
      `refuse appends with fewer copies in sync${isNew ? ' (2 if durable with three copies or more, else 1)' : ''}`,
      parseCount,
    )
    .option(
      '--no-exclusive',
      'owners serve while the nodes are unreachable, and fail over within a second when their process dies (about 7 s when their machine falls silent); a shard may have two for a while; cannot be undone',
    )
    .addOption(
      new Option(
        '--zone-policy <policy>',
        "broker balances the brokers, even if shards then span fewer zones; zone spans the most zones; majority keeps under half of the copies in each zone; the default is the cluster's policy",
      ).choices(policies),
    )
    .option(
      '--label <key=value>',
      `${isNew ? 'label of the resource' : 'set a label, or remove it with key-'}; repeatable`,
      collectLabels(!isNew),
    )
    .option(
      '--leader-zones <zones>',
      "zones for its leaders, the first choice first; or any, or default (the cluster's policy)",
      collectLeaderZones,
    )
    .option(
      '--settle <duration>',
      "if ephemeral: how long a join waits for further joins; or default (the cluster's policy)",
      orDefault((text) => (/^0+(ms|s)?$/.test(text) ? 0 : parseDuration(text))),
    )
    .option(
      '--moves-per-broker <n>',
      "if ephemeral: the most shards that move to or from one broker at once; or default (the cluster's policy)",
      orDefault(parseCount),
    );
  const constraints = [
    new Option('--require <key=value>', 'only brokers with this label; repeatable').argParser(collectOnce),
    new Option('--exclude <key=value>', 'no broker with this label; repeatable').argParser(collectOnce),
    new Option('--zones <zones>', 'only brokers in these zones, as in a,b').argParser(parseList),
    new Option('--exclude-zones <zones>', 'no broker in these zones').argParser(parseList),
  ];
  const anywhere = new Option('--anywhere', 'any broker').conflicts(
    constraints.map((each) => each.attributeName()),
  );
  const group = isNew
    ? 'Constraints on its copies:'
    : 'Constraints on its copies, which replace all earlier constraints:';
  for (const option of isNew ? constraints : [...constraints, anywhere])
    command.addOption(option.helpGroup(group));
  return command;
}

/** Returns the given settings, except labels, as the methods take them. */
export function settingsOf(command: CliCommand): Omit<ResourcePatch, 'labels'> {
  const options = command.opts<SettingOptions>();
  const { shards, replicationFactor, zonePolicy, leaderZones, settle, movesPerBroker } = options;
  const constraints = given({
    brokers: options.require,
    notBrokers: options.exclude,
    zones: options.zones,
    notZones: options.excludeZones,
  });
  return given({
    shards,
    replicationFactor,
    minInSync: options.minInSync,
    ...(options.exclusive === false && { exclusive: false }),
    zonePolicy: zonePolicy === 'default' ? null : zonePolicy,
    settleMs: settle === 'default' ? null : settle,
    movesPerBroker: movesPerBroker === 'default' ? null : movesPerBroker,
    ...(options.anywhere && { constraints: null }),
    ...(Object.keys(constraints).length > 0 && { constraints }),
    ...(leaderZones !== undefined && { leaderZones: leaderZonesIn(leaderZones) }),
  });
}

/** Returns `disk=ssd, not rack=7, in a,b`. */
export function constraintsText({ brokers = {}, notBrokers = {}, zones, notZones }: Constraints): string {
  const excluded = Object.entries(notBrokers).map(([key, value]) => `not ${key}=${value}`);
  const parts = [
    pairsText(brokers),
    ...excluded,
    zones && `in ${zones.join(',')}`,
    notZones && `not in ${notZones.join(',')}`,
  ];
  return parts.filter(Boolean).join(', ');
}

/**
 * Collects repeated `--leader-zones` into one list. `any` and `default` are not zones, so they replace
 * earlier values, and later values replace them.
 */
function collectLeaderZones(text: string, before?: string): string {
  return [text, before].some((each) => each === 'any' || each === 'default') ? text : joinList(text, before);
}

function orDefault(parse: (text: string) => number): (text: string) => number | 'default' {
  return (text) => (text === 'default' ? text : parse(text));
}

function leaderZonesIn(text: string): string[] | null {
  if (text === 'default') return null;
  return text === 'any' ? [] : parseList(text);
}

/**
 * Collects labels, and refuses a second value for a key, which would otherwise silently replace the first.
 */
function collectOnce(text: string, before: Labels = {}): Labels {
  const pairs = [...Object.entries(before), ...parseLabels(text, false)];
  const all = Object.fromEntries(pairs) as Labels;
  if (Object.keys(all).length === pairs.length) return all;
  throw new InvalidArgumentError('It takes one value for each key.');
}

type Given<T> = { [K in keyof T]?: Exclude<T[K], undefined> };

function given<T extends object>(values: T): Given<T> {
  return Object.fromEntries(Object.entries(values).filter(([, value]) => value !== undefined)) as Given<T>;
}
