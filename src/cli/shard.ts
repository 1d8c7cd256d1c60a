import { Option } from 'commander';
import type { Assignment, ResourceKind } from '../../placement/index.ts';
import type { AdminAnswer, AdminClient, AdminParams, AdminResult } from '../client/index.ts';
import { parseCount, resourceArgument } from './arguments.ts';
import type { CliEnvironment } from './environment.ts';
import { table, type Column } from './output.ts';
import { clusterCommand, viewCommand } from './cluster-command.ts';
import type { CliCommand } from './command.ts';

const COLUMNS: readonly Column<Assignment>[] = [
  { name: 'SHARD', cell: ({ shard }) => shard },
  { name: 'LEADER', cell: ({ leader }) => leader },
  { name: 'REPLICAS', cell: ({ replicas }) => replicas.join(',') },
  {
    name: 'IN SYNC',
    cell: ({ inSync }) => inSync.join(','),
    tone: ({ inSync, replicas }) => (inSync.length < replicas.length ? 'warning' : null),
  },
  { name: 'STATE', cell: ({ state }) => state, tone: ({ state }) => (state === 'active' ? null : 'warning') },
  { name: 'MOVE', cell: ({ move }) => move && `${move.role} to ${move.to} (${move.step})` },
  { name: 'GENERATION', wide: true, cell: ({ generation }) => generation },
  { name: 'EPOCH', wide: true, cell: ({ epoch }) => epoch },
  { name: 'FAILED MOVES', wide: true, cell: ({ failedMoves }) => failedMoves },
];

interface ListOptions {
  readonly kind?: ResourceKind;
  readonly resource?: string;
  readonly leader?: string;
  readonly broker?: string;
}

export function defineShard(noun: CliCommand, environment: CliEnvironment): void {
  viewCommand(
    noun
      .command('list')
      .description('list assignments by resource and number')
      .printsNames()
      .example('shard list --resource orders', 'shard list --leader b2 -o name')
      .addOption(new Option('--kind <kind>', 'only of this kind').choices(['stream', 'cache']))
      .option('--resource <resource>', 'only of this resource, such as orders or cache:kv')
      .option('--leader <broker>', 'only if this broker leads')
      .option('--broker <broker>', 'only if this broker has a copy'),
    environment,
    async ({ client }, options: ListOptions) => {
      const list = await listShards(client, filterOf(options));
      return {
        data: list,
        names: list.items.map(({ shard }) => shard),
        text: (wide) => table(COLUMNS, list.items, wide),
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
    async ({ client }, _options, [shard = '']) => {
      const answer = await client.call('shard.show', { shard });
      return { data: answer, names: [answer.assignment.shard], text: () => shownText(answer) };
    },
  );
  clusterCommand(
    noun
      .command('explain <shard>')
      .description('explain why a shard is where it is, and what the next pass would do')
      .example('shard explain cache:kv/0'),
    environment,
    async ({ client, show }, _options, [shard = '']) => {
      const answer = await client.call('shard.explain', { shard });
      show({ data: answer, text: () => explainedText(answer) });
    },
  );
  clusterCommand(
    noun
      .command('abandon <shard>')
      .description('give up the log of a shard for good, if no in-sync copy will come back')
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
      await confirm(`give up the records of ${assignment.shard} for ever`);
      const answer = await client.call('shard.abandon', { shard, expectedGeneration });
      done(`abandoned the log of ${shard}`, answer);
    },
  );
}

function filterOf({ kind, resource, leader, broker }: ListOptions): AdminParams<'shard.list'> {
  if (resource === undefined) return { kind, leader, broker };
  // A bare name matches streams and caches; `cache:kv` has the kind.
  const named = resourceArgument(resource, kind);
  return { kind: resource.includes(':') ? named.kind : kind, resource: named.name, leader, broker };
}

interface ShardList extends AdminAnswer {
  readonly items: Assignment[];
}

/** Reads all pages. The revision is that of the first page; later pages may be newer. */
export async function listShards(client: AdminClient, filter: AdminParams<'shard.list'>): Promise<ShardList> {
  const first = await client.call('shard.list', filter);
  const items = [...first.items];
  for (let { next } = first; next !== null;) {
    const page: AdminResult<'shard.list'> = await client.call('shard.list', { ...filter, after: next });
    items.push(...page.items);
    next = page.next;
  }
  return { revision: first.revision, term: first.term, leaderId: first.leaderId, items };
}

type Shown = Pick<AdminResult<'shard.show'>, 'assignment' | 'decision'>;

function shownText({ assignment, decision }: Shown): string {
  const why =
    decision === null
      ? 'imported: this cluster has not moved it yet'
      : `${decision.step} (${decision.reason}, ${decision.rule}) at revision ${decision.revision}: ${decision.detail}`;
  return `${table(COLUMNS, [assignment], true)}\n\n${why}`;
}

/** Returns how far each copy is that is not in sync yet. */
function progressText({ assignment, offsets }: AdminResult<'shard.explain'>): string[] {
  const behind = (assignment?.replicas ?? []).filter((id) => assignment?.inSync.includes(id) === false);
  if (behind.length === 0) return [];
  if (offsets === null) return ['the progress of its copies is not known yet to this Raft leader'];
  return behind.map((id) => `${id} has ${offsets.followers[id] ?? 0} of ${offsets.leaderOffset} records`);
}

function explainedText(explained: AdminResult<'shard.explain'>): string {
  const { shard, assignment, decision, place, next, waiting } = explained;
  const now = assignment === null ? `${shard} is not placed` : shownText({ assignment, decision });
  const steps = next.flatMap(({ step, from, to, reason, why }) => [
    `next pass: ${step} ${from ?? '-'} -> ${to ?? '-'} (${reason}, ${why.rule}): ${why.detail}`,
    ...why.rejected.map(({ broker, by }) => `  not ${broker}: ${by}`),
    ...(why.runnerUp === null ? [] : [`  runner-up ${why.runnerUp}`]),
  ]);
  const waits = waiting.map(({ reason, detail }) => `waiting: ${reason}: ${detail}`);
  const rest = [...steps, ...waits];
  return [
    now,
    ...place,
    ...progressText(explained),
    ...(rest.length === 0 ? ['next pass: nothing'] : rest),
  ].join('\n');
}
