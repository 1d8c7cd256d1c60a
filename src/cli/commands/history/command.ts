import type { AdminClient, AdminParams, AdminResult } from '../../../client/index.ts';
import { parseCount, parsePositive, parseSince } from '../../framework/arguments.ts';
import { clusterCommand, type Session } from '../../framework/cluster-command.ts';
import type { CliCommand } from '../../framework/command.ts';
import type { CliEnvironment } from '../../framework/environment.ts';
import { historyTable, wallText } from './table.ts';
import { printableLines } from '../../framework/output/output.ts';
import { poll } from '../../framework/wait/poll.ts';

type Filter = Omit<AdminParams<'history.list'>, 'limit'>;
type Page = AdminResult<'history.list'>;

const DEFAULT_ROWS = 50;
/** The most events that one call returns. */
const PAGE_ROWS = 1_000;
const FOLLOW_MS = 500;

interface Options extends Filter {
  readonly since?: ReturnType<typeof parseSince>;
  readonly limit?: number;
  readonly follow?: true;
}

export function defineHistory(command: CliCommand, environment: CliEnvironment): void {
  clusterCommand(
    command
      .example('history --since 1h', 'history --shard orders/3', 'history --broker b2 --follow')
      .option('--shard <shard>', 'only of this shard')
      .option('--broker <broker>', 'only of this broker')
      .option('--resource <resource>', 'only of this resource, such as orders or cache:kv')
      .option('--event <name>', 'only this event, such as broker_down')
      .option('--by <principal>', 'only what this principal asked for, such as token:alice')
      .option('--search <text>', 'only events that mention this text')
      .option(
        '--since <when>',
        'only events within this time, such as 1h, or since this date, such as 2026-03-01T14:30Z',
        parseSince,
      )
      .option('--before <id>', 'only events before this one', parseCount)
      .option(
        '-n, --limit <n>',
        `how many of the newest events to show (${DEFAULT_ROWS}; all with --since)`,
        parsePositive,
      )
      .addOption(
        command
          .createOption('-f, --follow', 'print them as JSON lines, and new ones until interrupted')
          .conflicts('before'),
      ),
    environment,
    async (
      session,
      { shard, broker, resource, event, by, search, since, before, limit, follow }: Options,
    ) => {
      const filter = { shard, broker, resource, event: event?.toLowerCase() as typeof event, by, search };
      const most = limit ?? (since === undefined ? DEFAULT_ROWS : Infinity);
      const data =
        since !== undefined && 'wallMs' in since
          ? await newestSince(session.client, { ...filter, before }, most, since.wallMs)
          : await newest(session.client, { ...filter, ...since, before }, most);
      if (follow === true) return followFrom(session, filter, data);
      session.show({ data, text: (wide) => historyTable(data.items, wide) });
      if (data.next !== null) environment.note(`there are older events: add --before ${data.next}\n`);
      noteGaps(environment, data);
    },
  );
}

/** Reads pages backwards until it has enough events, or one from before `fromMs`. */
async function newest(client: AdminClient, filter: Filter, most: number, fromMs = 0): Promise<Page> {
  const page = await client.call('history.list', { ...filter, limit: Math.min(most, PAGE_ROWS) });
  if (page.next === null || most <= PAGE_ROWS || page.items.some(({ wallMs }) => wallMs < fromMs))
    return page;
  const { items, next, completeFrom } = await newest(
    client,
    { ...filter, before: page.next },
    most - PAGE_ROWS,
    fromMs,
  );
  return { ...page, items: [...items, ...page.items], next, completeFrom };
}

/**
 * Like `newest`, but from a date on. The date is compared with the events' own times, since this machine's
 * clock may differ.
 */
async function newestSince(client: AdminClient, filter: Filter, most: number, fromMs: number): Promise<Page> {
  const page = await newest(client, filter, most, fromMs);
  const items = page.items.filter(({ wallMs }) => wallMs >= fromMs);
  return {
    ...page,
    items,
    next: items.length < page.items.length ? null : page.next,
    completeFrom: (page.completeFrom?.wallMs ?? 0) < fromMs ? null : page.completeFrom,
  };
}

async function followFrom({ client, environment }: Session, filter: Filter, first: Page): Promise<void> {
  const print = (page: Page): void => {
    noteGaps(environment, page);
    environment.out(printableLines(page.items.map((row) => `${JSON.stringify(row)}\n`).join('')));
  };
  print(first);
  let after = first.lastId;
  await poll(environment, { everyMs: FOLLOW_MS }, async (signal) => {
    for (;;) {
      const page = await client.call('history.list', { ...filter, after, limit: PAGE_ROWS });
      if (signal.aborted) return true;
      print(page);
      after = page.next ?? page.lastId;
      if (page.next === null) return false;
    }
  });
}

function noteGaps({ note }: CliEnvironment, { completeFrom }: Page): void {
  if (completeFrom !== null)
    note(`the history is full: some events before ${wallText(completeFrom.wallMs)} were dropped\n`);
}
