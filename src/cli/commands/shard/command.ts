import { splitShard } from '../../../../placement/model/fields/names.ts';
import { protectionProblem } from '../../../../placement/model/final-acts.ts';
import { cutOffText } from '../../../../placement/model/resource/resource.ts';
import { Option } from 'commander';
import type { ResourceKind } from '../../../../placement/model/index.ts';
import type { AdminClient, AdminParams, AdminResult } from '../../../client/index.ts';
import { EvenkeelError, notFound } from '../../../errors.ts';
import { WITHOUT_QUORUM } from '../../../views/condition-text.ts';
import { parseCount, resourceArgument } from '../../framework/arguments.ts';
import { questionText } from '../../framework/confirm.ts';
import type { CliEnvironment } from '../../framework/environment.ts';
import { clusterCommand, viewCommand, type Session } from '../../framework/cluster-command.ts';
import type { CliCommand } from '../../framework/command.ts';
import { knownResources } from '../../framework/known-names.ts';
import { lacksQuorum } from '../../framework/without-quorum.ts';
import { addDiscard } from './discard.ts';
import { addPark } from './park.ts';
import { explainedText, listText, shownText, type ShardList } from './text.ts';

interface ListOptions {
  readonly kind?: ResourceKind;
  readonly resource?: string;
  readonly leader?: string;
  readonly broker?: string;
  readonly unhealthy?: boolean;
  readonly watch?: true;
}

export function defineShard(noun: CliCommand, environment: CliEnvironment): void {
  viewCommand(
    noun
      .command('list')
      .description('list assignments by resource and number')
      .printsNames()
      .example('shard list --resource orders', 'shard list --unhealthy', 'shard list --leader b2 -o name')
      .addOption(new Option('--kind <kind>', 'only of this kind').choices(['stream', 'cache']))
      .option('--resource <resource>', 'only of this resource, such as orders or cache:kv')
      .option('--leader <broker>', 'only if this broker leads')
      .option('--broker <broker>', 'only if this broker has a copy')
      .option('--unhealthy', 'only if it is not served or has too few copies in sync'),
    environment,
    async (session, options: ListOptions) => {
      const { client } = session;
      const filter = { ...filterOf(options), unhealthy: options.unhealthy };
      const list = await listShards(client, filter).catch(async (error: unknown) => {
        if (lacksQuorum(error) && options.watch !== true) await showLastKnown(session, filter);
        throw error;
      });
      if (list.items.length === 0) await checkNames(client, filter);
      return {
        data: list,
        names: list.items.map(({ shard }) => shard),
        text: (wide) => listText(list, wide),
      };
    },
  );
  viewCommand(
    noun
      .command('show <shard>')
      .description('show one assignment and the decision that last changed it')
      .printsNames()
      .example('shard show orders/3'),
    environment,
    async (session, _options, [shard = '']) => {
      const answer = await session.client.call('shard.show', { shard });
      return { data: answer, names: [answer.assignment.shard], text: () => shownText(answer) };
    },
  );
  clusterCommand(
    noun
      .command('explain <shard>')
      .description('explain why a shard is where it is, and where it is going')
      .example('shard explain cache:kv/0'),
    environment,
    async (session, _options, [shard = '']) => {
      const answer = await session.client.call('shard.explain', { shard });
      session.show({ data: answer, text: () => explainedText(answer) });
    },
  );
  addAdopt(noun, environment);
  addAbandon(noun, environment);
  addPark(noun, environment);
  addDiscard(noun, environment);
}

const KEPT_ASIDE = 'A broker that returns with more records keeps them aside until you delete them';

interface AdoptOptions {
  readonly from: string;
  readonly expectedGeneration?: number;
  readonly dryRun?: boolean;
}

function addAdopt(noun: CliCommand, environment: CliEnvironment): void {
  clusterCommand(
    noun
      .command('adopt <shard>')
      .description('let a copy lead that may be behind, if no other in-sync copy will come back')
      .destructive()
      .example('shard adopt orders/3 --from b2 --dry-run', 'shard adopt orders/3 --from b2')
      .requiredOption('--from <broker>', 'the broker whose copy becomes the leader')
      .option('--expected-generation <n>', 'refuse if the shard has another generation', parseCount)
      .option('--dry-run', 'only say what would be lost'),
    environment,
    async (
      { client, confirm, done, show },
      { from, expectedGeneration, dryRun }: AdoptOptions,
      [shard = ''],
    ) => {
      const preview = await client.call('shard.adopt', { shard, from, expectedGeneration, dryRun: true });
      const question = {
        action: `make ${from} the leader of ${preview.shard}: ${preview.loss}`,
        cautions: [KEPT_ASIDE],
      };
      if (dryRun === true)
        return show({ data: preview, text: () => `this would ${questionText([question])}` });
      await confirm(question);
      const answer = await client.call('shard.adopt', {
        shard,
        from,
        expectedGeneration: preview.generation,
      });
      done(`${from} leads ${answer.shard}: ${answer.loss}`, answer);
    },
  );
}

function addAbandon(noun: CliCommand, environment: CliEnvironment): void {
  clusterCommand(
    noun
      .command('abandon <shard>')
      .description('start a shard again empty; `shard adopt` keeps the records of a copy that is behind')
      .destructive()
      .example('shard abandon orders/3')
      .option('--expected-generation <n>', 'refuse if the shard has another generation', parseCount),
    environment,
    async (
      { client, confirm, done },
      { expectedGeneration }: { expectedGeneration?: number },
      [shard = ''],
    ) => {
      const { assignment } = await client.call('shard.show', { shard });
      const [behind] = assignment.replicas.filter((id) => !assignment.inSync.includes(id));
      const instead =
        behind === undefined ? '' : ` (\`evenkeel shard adopt ${shard} --from ${behind}\` keeps those)`;
      const { resource } = await client.call(
        'resource.show',
        resourceArgument(splitShard(assignment.shard).resource, undefined),
      );
      // The protection is checked before the user is asked to confirm.
      const protection = protectionProblem(resource, 'abandon');
      if (protection !== null) throw new EvenkeelError('refused', protection);
      const cutOff = resource.exclusive === false && resource.durable ? [cutOffText(assignment.leader)] : [];
      const action = `give up all records of ${assignment.shard}, also those on copies that are behind${instead}`;
      await confirm({ action, cautions: [KEPT_ASIDE, ...cutOff] });
      const answer = await client.call('shard.abandon', { shard, expectedGeneration });
      done(`abandoned the log of ${shard}`, answer);
    },
  );
}

function filterOf({ kind, resource, leader, broker }: ListOptions): AdminParams<'shard.list'> {
  if (resource === undefined) return { kind, leader, broker };
  // A bare name matches both streams and caches, while `cache:kv` fixes the kind.
  const named = resourceArgument(resource, kind);
  return { kind: resource.includes(':') ? named.kind : kind, resource: named.name, leader, broker };
}

/**
 * Rejects with `not_found` if a filter names something that does not exist. An empty list would look like a
 * real answer.
 */
async function checkNames(client: AdminClient, filter: AdminParams<'shard.list'>): Promise<void> {
  const { kind, resource, leader, broker } = filter;
  for (const id of [leader, broker]) if (id !== undefined) await client.call('broker.show', { id });
  if (resource === undefined) return;
  const known = await knownResources(client);
  if (known.some((each) => each.name === resource && each.kind === (kind ?? each.kind))) return;
  throw notFound(kind ?? 'stream', resource);
}

/**
 * Without a quorum, shows people what one node last knew. Programs get only the error, because the rows may
 * be out of date.
 */
async function showLastKnown(session: Session, filter: AdminParams<'shard.list'>): Promise<void> {
  const { client, format, show } = session;
  if (format !== 'table' && format !== 'wide') return;
  const list = await listShards(client, { ...filter, consistency: 'local' }).catch(() => null);
  if (list === null) return;
  show({
    data: list,
    text: (wide) =>
      `${listText(list, wide)}\n\nThis is what one node last knew. Without a quorum, ${WITHOUT_QUORUM}.`,
  });
}

/** Reads all pages. The revision is that of the first page; later pages may be newer. */
export async function listShards(client: AdminClient, filter: AdminParams<'shard.list'>): Promise<ShardList> {
  const { next: second, ...list } = await client.call('shard.list', filter);
  for (let next = second; next !== null;) {
    const page: AdminResult<'shard.list'> = await client.call('shard.list', { ...filter, after: next });
    list.items.push(...page.items);
    if (list.problems !== undefined) Object.assign(list.problems, page.problems);
    if (list.conditions !== undefined) Object.assign(list.conditions, page.conditions);
    if (page.upInSync !== undefined) Object.assign((list.upInSync ??= {}), page.upInSync);
    if (page.items.length > 0 && page.onlyServices !== true) delete list.onlyServices;
    next = page.next;
  }
  return list;
}
