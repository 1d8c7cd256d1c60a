import { Option } from 'commander';
import type { ResourceKind, ZonePolicy } from '../../placement/index.ts';
import { resourceKey, splitShard } from '../../placement/model/names.ts';
import { EvenkeelError } from '../errors.ts';
import type { ResourceItem } from '../wire/index.ts';
import { collectLabels, parseCount, resourceArgument } from './arguments.ts';
import type { CliEnvironment } from './environment.ts';
import { counted, pairsText, resourceText, table, type Column } from './output.ts';
import { clusterCommand, viewCommand, type Session } from './cluster-command.ts';
import type { CliCommand } from './command.ts';
import { waitUntil, withWait, type WaitOptions } from './wait.ts';
import { waitingReasons } from './waiting-reasons.ts';

const COLUMNS: readonly Column<ResourceItem>[] = [
  { name: 'KIND', cell: ({ kind }) => kind },
  { name: 'NAME', cell: ({ name }) => name },
  { name: 'SHARDS', cell: ({ shards }) => shards },
  { name: 'RF', cell: ({ replicationFactor }) => replicationFactor },
  { name: 'DURABLE', cell: ({ durable }) => durable },
  { name: 'ZONE POLICY', cell: ({ zonePolicy }) => zonePolicy },
  { name: 'LABELS', cell: ({ labels }) => pairsText(labels) },
  { name: 'REVISION', wide: true, cell: ({ resourceRevision }) => resourceRevision },
];

/** Defines `resource`, or one of its aliases `stream` and `cache`, which have a fixed kind. */
export function defineResource(noun: CliCommand, environment: CliEnvironment): void {
  addReads(noun, environment);
  addCreate(noun, environment);
  addAlter(noun, environment);
  addDelete(noun, environment);
}

interface KindOption {
  readonly kind?: ResourceKind;
}

/** Adds a verb whose option `kind` comes from the noun, or else from `--kind`. */
function addVerb(noun: CliCommand, verb: string, ...examples: string[]): CliCommand {
  const name = noun.name();
  const command = noun
    .command(verb === 'list' ? verb : `${verb} <${verb === 'create' ? 'name' : name}>`)
    .printsNames()
    .example(...examples.map((rest) => `${name} ${verb} ${rest}`));
  if (name !== 'resource') return command.setOptionValue('kind', name);
  return command.addOption(new Option('--kind <kind>', 'kind of the resource').choices(['stream', 'cache']));
}

function addReads(noun: CliCommand, environment: CliEnvironment): void {
  const list = addVerb(noun, 'list', '-o wide').description(`list ${noun.name()}s and their settings`);
  viewCommand(list, environment, async ({ client }, { kind }: KindOption) => {
    const data = await client.call('resource.list', { kind });
    return { data, names: data.items.map(resourceKey), text: (wide) => table(COLUMNS, data.items, wide) };
  });
  const show = addVerb(noun, 'show', 'orders').description(`show one ${noun.name()}`);
  viewCommand(show, environment, async ({ client }, { kind }: KindOption, [name = '']) => {
    const data = await client.call('resource.show', resourceArgument(name, kind));
    return {
      data,
      names: [resourceKey(data.resource)],
      text: (wide) => table(COLUMNS, [data.resource], wide),
    };
  });
}

function addDelete(noun: CliCommand, environment: CliEnvironment): void {
  const command = addVerb(noun, 'delete', 'orders')
    .description(`delete a ${noun.name()} with all its shards`)
    .option('--expected-revision <n>', 'refuse if it has another revision', parseCount)
    .destructive();
  type Options = KindOption & { readonly expectedRevision?: number };
  clusterCommand(command, environment, async ({ client, confirm, done }, options: Options, [name = '']) => {
    const resource = resourceArgument(name, options.kind);
    const key = resourceKey(resource);
    const { shards } = (await client.call('resource.show', resource)).resource;
    await confirm(`delete ${key} and the records of its ${counted(shards, 'shard')}`);
    const { expectedRevision } = options;
    done(`deleted ${key}`, await client.call('resource.delete', { ...resource, expectedRevision }), [key]);
  });
}

interface CreateOptions extends KindOption, WaitOptions {
  readonly shards: number;
  readonly replicationFactor?: number;
  readonly ephemeral?: boolean;
  readonly zonePolicy?: ZonePolicy;
  readonly label?: Record<string, string>;
}

function addCreate(noun: CliCommand, environment: CliEnvironment): void {
  const create = addVerb(noun, 'create', 'orders --shards 12 --replication-factor 3 --wait')
    .description(`create a ${noun.name()}`)
    .requiredOption('--shards <n>', 'number of shards', parseCount)
    .option('--replication-factor <n>', 'copies of each shard (1)', parseCount)
    .option('--ephemeral', 'its shards have no log to copy')
    .addOption(zonePolicyOption(['broker', 'zone', 'majority']))
    .option('--label <key=value>', 'label of the resource; repeatable', collectLabels(false));
  withWait(create, 'every shard has a serving leader');
  clusterCommand(create, environment, async (session, options: CreateOptions, [name = '']) => {
    const resource = resourceArgument(name, options.kind);
    const { shards, replicationFactor, zonePolicy, label: labels } = options;
    const { items } = await session.client.call('broker.list');
    const live = items.filter(({ lifecycle }) => lifecycle === 'live').length;
    const answer = await session.client.call('resource.create', {
      ...resource,
      shards,
      replicationFactor,
      durable: options.ephemeral !== true,
      zonePolicy,
      labels,
    });
    const key = resourceKey(resource);
    session.done(`created ${resourceText(key)}: ${counted(shards, 'shard')}`, answer, [key]);
    if (live < (replicationFactor ?? 1)) {
      const lack = `each shard wants ${counted(replicationFactor ?? 1, 'copy', 'copies')}, but the cluster has ${counted(live, 'live broker')}`;
      environment.note(`warning: ${lack}; it is unhealthy until more brokers run\n`);
    }
    if (options.wait === true) await waitUntilServed(session, key, shards);
  });
}

function waitUntilServed(session: Session, key: string, shards: number): Promise<void> {
  const { client } = session;
  return waitUntil(session, {
    async check() {
      const { items } = await client.call('placement.replication');
      const left = items.find(({ resource }) => resource === key)?.leaderless;
      if (left === undefined) throw new EvenkeelError('not_found', `${key} was deleted meanwhile`);
      return {
        done: left === 0,
        text: `${resourceText(key)}: ${shards - left} of ${shards} shards served`,
        left,
      };
    },
    reasons: () => waitingReasons(client, (shard) => splitShard(shard).resource === key),
    afterwards: 'it exists all the same',
  });
}

interface AlterOptions extends KindOption {
  readonly shards?: number;
  readonly replicationFactor?: number;
  readonly zonePolicy?: ZonePolicy | 'default';
  readonly label?: Record<string, string | null>;
  readonly expectedRevision?: number;
}

function addAlter(noun: CliCommand, environment: CliEnvironment): void {
  const alter = addVerb(noun, 'alter', 'orders --shards 24', 'orders --label team=web --label old-')
    .description('change the given fields and keep the others')
    .option('--shards <n>', 'new number of shards, higher than before', parseCount)
    .option('--replication-factor <n>', 'copies of each shard', parseCount)
    .addOption(zonePolicyOption(['broker', 'zone', 'majority', 'default']))
    .option('--label <key=value>', 'set a label, or remove it with key-; repeatable', collectLabels(true))
    .option('--expected-revision <n>', 'refuse if it has another revision', parseCount);
  clusterCommand(alter, environment, async ({ client, done }, options: AlterOptions, [name = '']) => {
    const resource = resourceArgument(name, options.kind);
    const { shards, replicationFactor, zonePolicy, label: labels, expectedRevision } = options;
    const answer = await client.call('resource.alter', {
      ...resource,
      shards,
      replicationFactor,
      zonePolicy: zonePolicy === 'default' ? null : zonePolicy,
      labels,
      expectedRevision,
    });
    done(`altered ${resourceText(resourceKey(resource))}`, answer, [resourceKey(resource)]);
  });
}

function zonePolicyOption(choices: readonly string[]): Option {
  return new Option(
    '--zone-policy <policy>',
    "how its copies spread over zones (the cluster's policy)",
  ).choices(choices);
}
