import type { AdminResult } from '../../../client/index.ts';
import { parsePositive } from '../../framework/arguments.ts';
import { clusterCommand, type Session } from '../../framework/cluster-command.ts';
import type { CliCommand } from '../../framework/command.ts';
import type { CliEnvironment } from '../../framework/environment.ts';
import { printableLines, table, type Column } from '../../framework/output/output.ts';
import { poll } from '../../framework/wait/poll.ts';

type Tail = AdminResult<'audit.tail'>;

const FOLLOW_MS = 500;
/** The most lines that one call returns. */
const MAX_LINES = 1_000;

const COLUMNS: readonly Column<Tail['items'][number]>[] = [
  { name: 'TIME', cell: ({ time }) => time },
  { name: 'NODE', cell: ({ node }) => node, wide: true },
  { name: 'PRINCIPAL', cell: ({ principal }) => principal },
  { name: 'ADDRESS', cell: ({ address }) => address },
  { name: 'METHOD', cell: ({ method }) => method },
  { name: 'RESULT', cell: ({ result }) => result },
  { name: 'REVISION', cell: ({ revision }) => revision, wide: true },
  { name: 'REQUEST', cell: ({ requestId }) => requestId, wide: true },
  { name: 'PARAMS', cell: ({ params }) => JSON.stringify(params) },
];

export function defineAudit(audit: CliCommand, environment: CliEnvironment): void {
  clusterCommand(
    audit
      .command('tail')
      .description('show the latest writes and denials on all nodes')
      .option('-n, --limit <n>', `how many, at most ${MAX_LINES}`, parsePositive, 20)
      .option('-f, --follow', 'print them as JSON lines, and new ones until interrupted')
      .example('audit tail', 'audit tail --follow'),
    environment,
    async (session, { limit, follow }: { limit: number; follow?: true }) => {
      const data = await session.client.call('audit.tail', { limit, consistency: 'local' });
      if (follow === true) return followFrom(session, data);
      noteMissing(environment, data.missing);
      return session.show({ data, text: (wide) => table(COLUMNS, data.items, wide) });
    },
  );
}

async function followFrom({ client, environment }: Session, first: Tail): Promise<void> {
  let last: Pick<Tail, 'next' | 'missing'> = { next: '', missing: [] };
  const print = (tail: Tail): void => {
    noteMissing(
      environment,
      tail.missing.filter((member) => !last.missing.includes(member)),
    );
    environment.out(printableLines(tail.items.map((line) => `${JSON.stringify(line)}\n`).join('')));
    last = tail;
  };
  print(first);
  await poll(environment, { everyMs: FOLLOW_MS }, async (signal) => {
    const tail = await client.call('audit.tail', {
      limit: MAX_LINES,
      after: last.next,
      consistency: 'local',
    });
    if (signal.aborted) return true;
    if (tail.items.length === MAX_LINES)
      environment.note('lines come too fast to show all: read the audit logs of the nodes\n');
    print(tail);
    return false;
  });
}

function noteMissing({ note }: CliEnvironment, members: readonly string[]): void {
  if (members.length > 0) note(`no response from ${members.join(', ')}: their lines are missing\n`);
}
