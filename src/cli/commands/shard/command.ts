import { splitShard } from '../../../../placement/model/fields/names.ts';
import { protectionProblem } from '../../../../placement/model/final-acts.ts';
import { cutOffText } from '../../../../placement/model/resource/resource.ts';
import { Option } from 'commander';
import type { Assignment, ResourceKind, Step } from '../../../../placement/model/index.ts';
import { WAITS } from '../../../../placement/model/layout/plan.ts';
import type { AdminClient, AdminParams, AdminResult } from '../../../client/index.ts';
import { EvenkeelError, notFound } from '../../../errors.ts';
import { parseCount, resourceArgument } from '../../framework/arguments.ts';
import { finalAct, questionText } from '../../framework/confirm.ts';
import type { CliEnvironment } from '../../framework/environment.ts';
import { counted, table, type Column } from '../../framework/output/output.ts';
import { clusterCommand, viewCommand } from '../../framework/cluster-command.ts';
import type { CliCommand } from '../../framework/command.ts';
import { historyTable } from '../history/table.ts';
import { knownResources } from '../../framework/known-names.ts';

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
  readonly unhealthy?: boolean;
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
    async ({ client }, options: ListOptions) => {
      const filter = { ...filterOf(options), unhealthy: options.unhealthy };
      const list = await listShards(client, filter);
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
    async ({ client }, _options, [shard = '']) => {
      const answer = await client.call('shard.show', { shard });
      return { data: answer, names: [answer.assignment.shard], text: () => shownText(answer) };
    },
  );
  clusterCommand(
    noun
      .command('explain <shard>')
      .description('explain why a shard is where it is, and where it is going')
      .example('shard explain cache:kv/0'),
    environment,
    async ({ client, show }, _options, [shard = '']) => {
      const answer = await client.call('shard.explain', { shard });
      show({ data: answer, text: () => explainedText(answer) });
    },
  );
  addAdopt(noun, environment);
  addAbandon(noun, environment);
}

const KEPT_ASIDE =
  'A broker that returns with more records keeps them aside until you delete them. One that is older than release 0.3.0 erases them ' +
  'when it returns: upgrade it first, or copy its directory';

interface AdoptOptions {
  readonly from: string;
  readonly expectedGeneration?: number;
  readonly dryRun?: boolean;
}

function addAdopt(noun: CliCommand, environment: CliEnvironment): void {
  clusterCommand(
    noun
      .command('adopt <shard>')
      .description('let a copy that is behind lead, if no in-sync copy will come back')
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
      const question = finalAct('adopt', `make ${from} the leader of ${preview.shard}: ${preview.loss}`, [
        KEPT_ASIDE,
      ]);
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
      // The refusal comes before the question.
      const protection = protectionProblem(resource, 'abandon');
      if (protection !== null) throw new EvenkeelError('refused', protection);
      const cutOff = resource.exclusive === false && resource.durable ? [cutOffText(assignment.leader)] : [];
      const action = `give up all records of ${assignment.shard}, also those on copies that are behind${instead}`;
      await confirm(finalAct('abandon', action, [KEPT_ASIDE, ...cutOff]));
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

/** Rejects with `not_found` if a filter has a wrong name: an empty list would look like an answer. */
async function checkNames(client: AdminClient, filter: AdminParams<'shard.list'>): Promise<void> {
  const { kind, resource, leader, broker } = filter;
  for (const id of [leader, broker]) if (id !== undefined) await client.call('broker.show', { id });
  if (resource === undefined) return;
  const known = await knownResources(client);
  if (known.some((each) => each.name === resource && each.kind === (kind ?? each.kind))) return;
  throw notFound(kind ?? 'stream', resource);
}

type ShardList = Omit<AdminResult<'shard.list'>, 'next'>;

function listText({ items, problems, unplaced = 0 }: ShardList, wide: boolean): string {
  if (problems === undefined) return table(COLUMNS, items, wide);
  const problem: Column<Assignment> = {
    name: 'PROBLEM',
    cell: ({ shard }) => problems[shard]?.replaceAll('_', ' ') ?? null,
    tone: () => 'bad',
  };
  const rest = `\n\nnot placed yet: ${counted(unplaced, 'shard')} of the cluster; \`evenkeel placement plan\` says why`;
  return table([...COLUMNS, problem], items, wide) + (unplaced === 0 ? '' : rest);
}

/** Reads all pages. The revision is that of the first page; later pages may be newer. */
export async function listShards(client: AdminClient, filter: AdminParams<'shard.list'>): Promise<ShardList> {
  const { next: second, ...list } = await client.call('shard.list', filter);
  for (let next = second; next !== null;) {
    const page: AdminResult<'shard.list'> = await client.call('shard.list', { ...filter, after: next });
    list.items.push(...page.items);
    if (list.problems !== undefined) Object.assign(list.problems, page.problems);
    next = page.next;
  }
  return list;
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
function progressText({ assignment, offsets, copies }: AdminResult<'shard.explain'>): string[] {
  const behind = (assignment?.replicas ?? []).filter((id) => assignment?.inSync.includes(id) === false);
  if (behind.length === 0) return [];
  if (offsets === null && copies === undefined)
    return ['the progress of its copies is not known yet to this Raft leader'];
  const own = new Map(Object.entries(copies ?? {}));
  // A broker that has registered since the leader's report may have other data.
  const isCurrent = offsets !== null && offsets.generation === assignment?.generation;
  const reported = new Map(Object.entries(isCurrent ? offsets.followers : {}));
  const last = offsets === null ? '' : `; the leader last reported ${offsets.leaderOffset}`;
  return behind.map((id) => {
    const end = own.get(id);
    if (end !== undefined) return `${id} has ${counted(end, 'record')}${last}`;
    if (reported.has(id)) return `${id} has ${reported.get(id)} of ${offsets?.leaderOffset} records`;
    return `${id} has an unknown number of records${last}`;
  });
}

const MOVE_STATES = { ...WAITS, in_flight: 'it is in flight', starts: 'the next pass starts it' };

function decidedLines(
  head: string,
  { from, to, reason, why }: Pick<Step, 'from' | 'to' | 'reason' | 'why'>,
): string[] {
  return [
    `${head} ${from ?? '-'} -> ${to ?? '-'} (${reason}, ${why.rule}): ${why.detail}`,
    ...why.rejected.map(({ broker, by }) => `  not ${broker}: ${by}`),
    ...(why.runnerUp === null ? [] : [`  runner-up ${why.runnerUp}`]),
  ];
}

function explainedText(explained: AdminResult<'shard.explain'>): string {
  const { shard, assignment, decision, place, moves, next, waiting, history } = explained;
  const now = assignment === null ? `${shard} is not placed` : shownText({ assignment, decision });
  const aim = assignment?.aim;
  const steps = [
    ...(aim === undefined
      ? []
      : [`aim: ${aim.leader} leads, copies on ${aim.replicas.join(',')} (${aim.reason})`]),
    ...moves.flatMap((move) => [...decidedLines(`move: ${move.role}`, move), `  ${MOVE_STATES[move.state]}`]),
    // The lines above have the step that starts a move.
    ...next
      .filter(() => moves.every(({ state }) => state !== 'starts'))
      .flatMap((step) => decidedLines(`next pass: ${step.step}`, step)),
  ];
  const waits = waiting
    .filter(({ reason }) => moves.every(({ state }) => state !== reason))
    .map(({ reason, detail }) => `waiting: ${reason}: ${detail}`);
  const rest = [...steps, ...waits];
  return [
    now,
    ...place,
    ...progressText(explained),
    ...(rest.length === 0 ? ['next pass: nothing'] : rest),
    ...(history.length === 0 ? [] : ['', historyTable(history)]),
  ].join('\n');
}
