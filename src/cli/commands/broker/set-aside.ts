import { isUtf8 } from 'node:buffer';
import type { DroppedLog, RecordStore } from '../../../broker/index.ts';
import { quote } from '../../../command/names.ts';
import { EvenkeelError } from '../../../errors.ts';
import { createSystemRandom } from '../../../platform/random.ts';
import { parseCount } from '../../framework/arguments.ts';
import type { CliCommand } from '../../framework/command.ts';
import { confirm } from '../../framework/confirm.ts';
import type { CliEnvironment } from '../../framework/environment.ts';
import { counted, outputOption, table, type Column, type View } from '../../framework/output/output.ts';
import { print } from '../../framework/output/print.ts';
import type { TextRecord } from './data-client.ts';
import { RECORD_COLUMNS, restOf } from './data.ts';

/** The most bytes of records that one read prints, including the fields of each record. */
const MAX_READ_BYTES = 64 * 1024 * 1024;
const FIELD_BYTES = 64;
const PAGE_RECORDS = 100;

interface ReadOptions {
  readonly output: string;
  readonly copy?: number;
  readonly from?: number;
  readonly limit?: number;
}

const COLUMNS: readonly Column<DroppedLog>[] = [
  { name: 'COPY', cell: ({ id }) => id },
  { name: 'SHARD', cell: ({ shard }) => shard },
  { name: 'RECORDS', cell: ({ start = 0, end }) => end - start },
  { name: 'LAST EPOCH', cell: ({ lastEpoch }) => lastEpoch },
  {
    name: 'STATE',
    cell: ({ kept, droppedAtMs }) =>
      kept ? 'kept until you delete it' : `dropped at ${new Date(droppedAtMs).toISOString()}`,
  },
];

/** Adds the verbs for the copies that a stopped reference broker has set aside in its data directory. */
export function addSetAside(noun: CliCommand, environment: CliEnvironment): void {
  addKept(noun, environment);
  addDeleteKept(noun, environment);
  addUndrop(noun, environment);
}

function addKept(noun: CliCommand, environment: CliEnvironment): void {
  const command = noun
    .command('kept <dir> [shard]')
    .description("list the copies that a stopped reference broker has set aside, or read a shard's copy")
    .example('broker kept /var/lib/b1', 'broker kept /var/lib/b1 orders/3 --from 10')
    .option('--copy <n>', 'the number of the copy, if the shard has several', parseCount)
    .option('--from <offset>', 'offset of the first record (the oldest)', parseCount)
    .option('--limit <n>', 'the most records to read (all, up to 64 MiB)', parseCount)
    .addOption(outputOption());
  command.action(async (path: string, shard: string | undefined, options: ReadOptions) => {
    const view = await inDirectory(path, 'read', async (records) =>
      shard === undefined && options.copy === undefined
        ? listView(records.dropped)
        : readView(environment, records, shard, options),
    );
    print(command, environment, view);
  });
}

function addDeleteKept(noun: CliCommand, environment: CliEnvironment): void {
  const command = noun
    .command('delete-kept <dir> [shard]')
    .description('delete the copies that a stopped reference broker keeps aside, of one shard or of all')
    .destructive()
    .example('broker delete-kept /var/lib/b1 orders/3')
    .addOption(outputOption());
  command.action(async (path: string, shard: string | undefined) => {
    const copies = await inDirectory(path, 'write', async (records) => {
      const kept = records.dropped.filter((log) => log.kept);
      const chosen = shard === undefined ? kept : selectCopies(kept, { shard });
      if (chosen.length > 0)
        await confirm(command, environment, [{ action: `delete ${sizeText(chosen)} for good` }]);
      await records.deleteDropped(chosen);
      return chosen;
    });
    const text = (): string => (copies.length === 0 ? 'no copy is kept' : `deleted ${sizeText(copies)}`);
    print(command, environment, { data: { copies }, text });
  });
}

function addUndrop(noun: CliCommand, environment: CliEnvironment): void {
  const command = noun
    .command('undrop <dir>')
    .description('put back the copies that a stopped reference broker has set aside')
    .example('broker undrop /var/lib/b1')
    .addOption(outputOption());
  command.action(async (directory: string) => {
    const { undropCopies } = await import('../../../broker/index.ts');
    const { createLevelDisk } = await import('../../../platform/disk/leveldb-disk.ts');
    const shards = await undropCopies(createLevelDisk(), directory, createSystemRandom());
    const text = (): string =>
      shards.length === 0
        ? 'no copy to put back'
        : `put back ${shards.join(', ')}\nthe broker sets them aside again unless \`evenkeel import --stores\` takes them over first`;
    print(command, environment, { data: { shards }, text });
  });
}

export async function inDirectory<T>(
  path: string,
  access: 'read' | 'write',
  task: (records: RecordStore) => Promise<T>,
): Promise<T> {
  const { withRecords } = await import('../../../broker/index.ts');
  const disk =
    access === 'read'
      ? (await import('../../../platform/disk/read-only-disk.ts')).createReadOnlyDisk()
      : (await import('../../../platform/disk/leveldb-disk.ts')).createLevelDisk();
  return withRecords({ disk, path, random: createSystemRandom() }, task);
}

function listView(copies: readonly DroppedLog[]): View {
  return {
    data: { copies },
    text: () => (copies.length === 0 ? 'no copy is set aside' : table(COLUMNS, copies)),
  };
}

async function readView(
  environment: CliEnvironment,
  store: RecordStore,
  shard: string | undefined,
  { from: asked = 0, limit = Infinity, copy: id, output }: ReadOptions,
): Promise<View> {
  const copy = chosenCopy(store, shard, id);
  const from = Math.max(asked, copy.start ?? 0);
  const end = Math.min(copy.end, from + limit);
  const records: (TextRecord & { base64?: string })[] = [];
  for (let bytes = 0; from + records.length < end && bytes < MAX_READ_BYTES;) {
    const start = from + records.length;
    for (const { epoch, payload } of await store.readDropped(
      copy,
      start,
      Math.min(PAGE_RECORDS, end - start),
    )) {
      const value = Buffer.from(payload);
      const binary = !isUtf8(value) && { base64: value.toString('base64') };
      records.push({ offset: from + records.length, epoch, value: value.toString(), ...binary });
      bytes += value.length + FIELD_BYTES;
    }
  }
  const { next, rest } = restOf(from + records.length, copy.end);
  if (next !== null && output !== 'table') environment.note(`${rest}\n`);
  const text = (): string => table(RECORD_COLUMNS, records) + (next === null ? '' : `\n${rest}`);
  return { data: { copies: [copy], records, next }, text };
}

/**
 * Returns the one set-aside copy that the arguments name.
 * @throws EvenkeelError unless exactly one copy fits
 */
export function chosenCopy(
  store: RecordStore,
  shard: string | undefined,
  id: number | undefined,
): DroppedLog {
  const [copy, ...others] = selectCopies(store.dropped, { shard, id });
  if (others.length === 0) return copy;
  const numbers = [copy, ...others].map((each) => each.id).join(', ');
  throw new EvenkeelError(
    'invalid_argument',
    `${copy.shard} has several copies: choose one of ${numbers} with --copy`,
  );
}

/**
 * Returns the set-aside copies that fit the shard and the id.
 * @throws EvenkeelError `not_found` if no copy fits
 */
function selectCopies(
  copies: readonly DroppedLog[],
  { shard, id }: { readonly shard?: string | undefined; readonly id?: number | undefined },
): [DroppedLog, ...DroppedLog[]] {
  const isOfShard = (log: DroppedLog): boolean =>
    shard === undefined || [shard, `stream:${shard}`].includes(log.shard);
  const [first, ...rest] = copies.filter((log) => isOfShard(log) && log.id === (id ?? log.id));
  if (first !== undefined) return [first, ...rest];
  const which = [id === undefined ? '' : ` ${id}`, shard === undefined ? '' : ` of ${quote(shard)}`].join('');
  throw new EvenkeelError(
    'not_found',
    `the broker keeps no copy${which}: \`evenkeel broker kept DIR\` lists its copies`,
  );
}

function sizeText(copies: readonly DroppedLog[]): string {
  const records = copies.reduce((sum, { start = 0, end }) => sum + end - start, 0);
  return `${counted(copies.length, 'copy', 'copies')} with ${counted(records, 'record')}`;
}
