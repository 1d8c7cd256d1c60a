import { splitShard, resourceKey } from '../../../../placement/model/fields/names.ts';
import { resourceId, type Resource } from '../../../../placement/model/resource/resource.ts';
import type { DroppedLog, RecordStore } from '../../../broker/index.ts';
import { EvenkeelError } from '../../../errors.ts';
import { parseCount } from '../../framework/arguments.ts';
import { clusterCommand, type Session } from '../../framework/cluster-command.ts';
import type { CliCommand } from '../../framework/command.ts';
import type { CliEnvironment } from '../../framework/environment.ts';
import { counted } from '../../framework/output/output.ts';
import { waitUntil } from '../../framework/wait/wait.ts';
import { askLeader, readPage } from './data-client.ts';
import { putBack, type KeptLog, type Outcome } from './put-back.ts';
import { chosenCopy, inDirectory } from './set-aside.ts';

/** The largest copy that is read into memory, so that its own broker can start and serve the shard. */
const MAX_WAITING_BYTES = 512 * 1024 * 1024;
const RECORD_BYTES = 128;
const PAGE_RECORDS = 100;

interface Options {
  readonly copy?: number;
  readonly from?: number;
  readonly to?: string;
}

/** Adds `broker append-kept`. */
export function addAppendKept(noun: CliCommand, environment: CliEnvironment): void {
  const command = noun
    .command('append-kept <dir> <shard>')
    .description('append the records that a stopped reference broker keeps aside, and that their shard lacks')
    .example(
      'broker append-kept /var/lib/b1 orders/3',
      'broker append-kept /var/lib/b1 orders/3 --to rescued/0',
    )
    .option('--copy <n>', 'the number of the copy, if the shard has several', parseCount)
    .option(
      '--from <offset>',
      'append all records from this offset on, even if the shard has them',
      parseCount,
    )
    .option('--to <shard>', 'append them to another shard');
  clusterCommand(command, environment, async (session, options: Options, [path = '', given = '']) => {
    const { from } = options;
    const { items: resources } = await session.client.call('resource.list');
    const append = (log: KeptLog, shard: string): Promise<Outcome> =>
      putBack(log, from, {
        read: (offset) => readPage(session, shard, offset),
        append: (records) => askLeader(session, shard, { type: 'append', records }),
      });
    const { shard, work } = await inDirectory(path, 'read', async (store) => {
      const copy = chosenCopy(store, given, options.copy);
      if (from !== undefined && from > copy.end)
        throw new EvenkeelError(
          'invalid_argument',
          `--from is ${from}, but the copy ends at offset ${copy.end}`,
        );
      const { start = 0 } = copy;
      if (from !== undefined && from < start)
        throw new EvenkeelError(
          'invalid_argument',
          `--from is ${from}, but the copy begins at offset ${start}`,
        );
      const shard = options.to ?? shardWithId(resources, copy.shard);
      const log: KeptLog = {
        start,
        end: copy.end,
        read: (offset, limit) => store.readDropped(copy, offset, limit),
      };
      const work = (await isServed(session, shard))
        ? await append(log, shard)
        : await inMemory(store, copy, from ?? start);
      return { shard, work };
    });
    // The records are in memory and the directory is unlocked, so its own broker can start and serve the
    // shard.
    if ('read' in work) await waitUntilServed(session, shard);
    const outcome = 'read' in work ? await append(work, shard) : work;
    session.done(outcomeText(outcome, shard, `${path} ${given}`), { shard, ...outcome });
  });
}

/** Returns the present name of a shard. If its stream was deleted, a later stream of that name takes its place. */
function shardWithId(items: readonly Resource[], id: string): string {
  const { resource, number } = splitShard(id);
  const row =
    items.find((each) => resourceId(each) === resource) ??
    items.find((each) => resourceKey(each) === resource.replace(/@\d+$/, ''));
  if (row !== undefined && number < row.shards) return `${resourceKey(row)}/${number}`;
  throw new EvenkeelError(
    'not_found',
    `the cluster no longer has ${id}: create it again, or name another shard with --to`,
  );
}

async function isServed(session: Session, shard: string): Promise<boolean> {
  try {
    await readPage(session, shard, undefined, 0);
    return true;
  } catch (error) {
    if (error instanceof EvenkeelError && error.retriable) return false;
    throw error;
  }
}

function waitUntilServed(session: Session, shard: string): Promise<void> {
  return waitUntil(session, {
    until: `a broker serves ${shard}. The copy has been read, so you can start its broker now`,
    check: async () => ({ done: await isServed(session, shard), text: '' }),
    afterwards: 'nothing was appended',
  });
}

async function inMemory(store: RecordStore, copy: DroppedLog, from: number): Promise<KeptLog> {
  const records: Awaited<ReturnType<KeptLog['read']>>[number][] = [];
  for (let bytes = 0; from + records.length < copy.end;) {
    const page = await store.readDropped(copy, from + records.length, PAGE_RECORDS);
    records.push(...page);
    bytes += page.reduce((sum, { payload }) => sum + payload.length + RECORD_BYTES, 0);
    if (bytes <= MAX_WAITING_BYTES) continue;
    throw new EvenkeelError(
      'limit_exceeded',
      'nobody serves the shard, and the copy is larger than 512 MiB: copy the directory, start the broker, and name that copy',
    );
  }
  return {
    start: from,
    end: copy.end,
    read: async (offset, limit) => records.slice(offset - from, offset - from + limit),
  };
}

function outcomeText({ from, appended, found }: Outcome, shard: string, place: string): string {
  const result = `appended ${counted(appended, 'record')} to ${shard}`;
  if (found === 0) return `${result}\ndelete the copy with: evenkeel broker delete-kept ${place}`;
  return (
    `${result}\nskipped ${counted(found, 'record')} whose values it has at later offsets, as after an earlier run. ` +
    `If other records have those values by chance, append with --from ${from} before you delete the copy`
  );
}
