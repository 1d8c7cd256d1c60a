import { hasWorkerLabel } from '../../../../placement/model/broker/workers.ts';
import { resourceKey } from '../../../../placement/model/fields/names.ts';
import type { ResourceItem } from '../../../wire/index.ts';
import { resourceArgument } from '../../framework/arguments.ts';
import { clusterCommand, viewCommand } from '../../framework/cluster-command.ts';
import type { CliCommand } from '../../framework/command.ts';
import type { CliEnvironment } from '../../framework/environment.ts';
import {
  counted,
  pairsText,
  resourceText,
  table,
  type Column,
  type View,
} from '../../framework/output/output.ts';
import { dryRunOption, withClusterWait } from '../../framework/wait/wait.ts';
import { waitIfAsked } from '../../framework/wait/placed.ts';
import { addAlter, addProtect } from './alter.ts';
import { changeMany, showPreview } from './changes.ts';
import { addCreate } from './create.ts';
import { cutOffCautions } from './questions.ts';
import { constraintsText } from './settings.ts';
import { addVerb, revisionOption, selectorOption, targetOf, withTarget, type TargetOptions } from './verb.ts';

const NAMING: readonly Column<ResourceItem>[] = [
  { name: 'KIND', cell: (row) => (row.isService ? 'service' : row.kind) },
  // Commands need the kind of a service that is a cache, so its name shows that.
  { name: 'NAME', cell: (row) => (row.isService ? resourceText(resourceKey(row)) : row.name) },
  { name: 'SHARDS', cell: ({ shards }) => shards },
];

/** A table of services does without these, because workers keep no copies. */
const OF_COPIES: readonly Column<ResourceItem>[] = [
  { name: 'RF', cell: ({ replicationFactor }) => replicationFactor },
  { name: 'DURABLE', cell: ({ durable }) => durable },
  { name: 'ZONE POLICY', cell: ({ zonePolicy }) => zonePolicy },
];

const COLUMNS: readonly Column<ResourceItem>[] = [
  { name: 'LABELS', cell: ({ labels }) => pairsText(labels) },
  { name: 'REVISION', wide: true, cell: ({ resourceRevision }) => resourceRevision },
];

/** The columns that a table has only if one of its resources uses that setting. */
const RARE_COLUMNS: readonly (Column<ResourceItem> & { readonly usual?: boolean })[] = [
  { name: 'MIN IN SYNC', cell: ({ minInSync }) => minInSync ?? null },
  { name: 'CONSTRAINTS', cell: ownConstraints },
  { name: 'LEADER ZONES', cell: ({ leaderZones }) => (leaderZones ? leaderZones.join(',') || 'any' : null) },
  { name: 'EXCLUSIVE', cell: ({ exclusive }) => exclusive ?? true, usual: true },
  { name: 'SETTLE MS', cell: ({ settleMs }) => settleMs ?? null },
  { name: 'MOVES PER BROKER', cell: ({ movesPerBroker }) => movesPerBroker ?? null },
  { name: 'PROTECTED', cell: (row) => row.protected ?? null },
  { name: 'ID', wide: true, cell: ({ id }) => id ?? null },
];

/** Defines `resource`, or one of its aliases `stream` and `cache`, which have a fixed kind. */
export function defineResource(noun: CliCommand, environment: CliEnvironment): void {
  for (const add of [addReads, addCreate, addAlter, addRename, addProtect, addDelete]) add(noun, environment);
}

function addReads(noun: CliCommand, environment: CliEnvironment): void {
  const list = addVerb(noun, 'list', '-o wide', '--selector team=web')
    .description(`list ${noun.name()}s and their settings`)
    .addOption(selectorOption('only those'));
  viewCommand(list, environment, async ({ client }, { kind, selector }: TargetOptions) => {
    const data = await client.call('resource.list', { kind, selector });
    return viewOf(data, data.items);
  });
  const show = addVerb(noun, 'show <resource>', 'orders').description(`show one ${noun.name()}`);
  viewCommand(show, environment, async ({ client }, { kind }: TargetOptions, [name = '']) => {
    const data = await client.call('resource.show', resourceArgument(name, kind));
    const { resource, workers = 0 } = data;
    const view = viewOf(
      data,
      [resource],
      resource.isService ? [{ name: 'WORKERS', cell: () => data.workers ?? null }] : [],
    );
    if (resource.shards === 1 || workers <= resource.shards) return view;
    const note =
      `${workers} workers share ${resource.shards} shards, so some have none ` +
      '(docs/guides/services.md#change-the-number-of-shards)';
    return { ...view, text: (wide) => `${view.text(wide)}\n\n${note}` };
  });
}

/** Leaves out the label that makes a resource a service, since the kind says that. */
function ownConstraints({ constraints }: ResourceItem): string | null {
  if (!constraints) return null;
  const labels = Object.entries(constraints.brokers ?? {}).filter(
    ([key, value]) => !hasWorkerLabel({ [key]: value }),
  );
  return constraintsText({ ...constraints, brokers: Object.fromEntries(labels) }) || null;
}

function viewOf(
  data: object,
  rows: readonly ResourceItem[],
  more: readonly Column<ResourceItem>[] = [],
): View {
  const used = RARE_COLUMNS.filter((column) =>
    rows.some((row) => column.cell(row) !== (column.usual ?? null)),
  );
  const ofCopies = rows.length > 0 && rows.every(({ isService }) => isService) ? [] : OF_COPIES;
  const columns = [...NAMING, ...more, ...ofCopies, ...COLUMNS, ...used];
  return { data, names: rows.map(resourceKey), text: (wide) => table(columns, rows, wide) };
}

function addRename(noun: CliCommand, environment: CliEnvironment): void {
  const command = addVerb(noun, 'rename <resource> <name>', 'orders sales')
    .description('change the name; no record moves')
    .addOption(revisionOption());
  clusterCommand(
    withClusterWait(command, 'every shard is in its place'),
    environment,
    async (session, options: TargetOptions, [name = '', next = '']) => {
      const { client, done } = session;
      const from = resourceArgument(name, options.kind);
      const to = resourceArgument(next, from.kind);
      const answer = await client.call('resource.rename', {
        ...from,
        to: to.name,
        expectedRevision: options.expectedRevision,
      });
      done(`renamed ${resourceText(resourceKey(from))} to ${to.name}`, answer, [resourceKey(to)]);
      await waitIfAsked(session, [resourceKey(to)]);
    },
  );
}

function addDelete(noun: CliCommand, environment: CliEnvironment): void {
  const command = withTarget(addVerb(noun, 'delete [resource]', 'orders', '--selector env=test --yes'))
    .description(`delete a ${noun.name()} with all its shards`)
    .addOption(dryRunOption())
    .destructive();
  withClusterWait(command, 'the other shards are in their places');
  clusterCommand(command, environment, async (session, { dryRun }: { dryRun?: true }) => {
    const { client } = session;
    const target = targetOf(command);
    if (!('name' in target)) {
      await changeMany(session, (how) => client.call('resources.delete', { ...target, ...how }));
      return waitIfAsked(session);
    }
    const { kind, name } = target;
    const { resource } = await client.call('resource.show', { kind, name });
    const { shards, resourceRevision } = resource;
    // The delete names the revision that was shown, since a rename could give the name to another resource
    // while the user decides.
    const seen = { kind, name, expectedRevision: target.expectedRevision ?? resourceRevision };
    if (dryRun) return showPreview(session, (how) => client.call('resource.delete', { ...seen, ...how }));
    await client.call('resource.delete', { ...seen, dryRun: true });
    const key = resourceKey(target);
    const action = `delete ${key} and the records of its ${counted(shards, 'shard')}`;
    await session.confirm({ action, cautions: cutOffCautions([resource]) });
    session.done(`deleted ${key}`, await client.call('resource.delete', seen), [key]);
    return waitIfAsked(session);
  });
}
