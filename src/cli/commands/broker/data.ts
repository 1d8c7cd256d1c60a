import type { Command } from 'commander';
import { parseCount, resourceArgument } from '../../framework/arguments.ts';
import type { CliEnvironment } from '../../framework/environment.ts';
import { table, type Column } from '../../framework/output/output.ts';
import { clusterCommand } from '../../framework/cluster-command.ts';
import type { CliCommand } from '../../framework/command.ts';
import { askLeader, readPage, type TextRecord } from './data-client.ts';
import { resolve } from '../shard/resolve.ts';

export const RECORD_COLUMNS: readonly Column<TextRecord>[] = [
  { name: 'OFFSET', cell: ({ offset }) => offset },
  { name: 'EPOCH', cell: ({ epoch }) => epoch },
  { name: 'VALUE', cell: ({ value }) => value },
];

/** Adds the verbs for the records of reference brokers. `append` and `read` talk to the one that leads the shard. */
export function addBrokerData(noun: CliCommand, environment: CliEnvironment): void {
  clusterCommand(
    noun
      .command('append <shard> <value...>')
      .description(
        "append records to a shard; after a resource, --key is not a key file but the records' key, which chooses the shard",
      )
      .hook('preAction', takeRecordKey)
      .example('broker append orders/3 hello world', 'broker append orders --key customer-42 hello'),
    environment,
    async (session, { recordKey: key }: { recordKey?: string }, [where = '', ...records]) => {
      const resolved =
        key === undefined
          ? null
          : await resolve(session.client, { ...resourceArgument(where, undefined), key });
      const shard = resolved?.shard ?? where;
      const answer = await askLeader(session, shard, { type: 'append', records });
      const text = `offset ${String(answer['offset'])}${resolved === null ? '' : ` of ${shard}`}`;
      session.show({ data: { ...answer, ...(resolved && { shard }) }, text: () => text });
    },
  );
  clusterCommand(
    noun
      .command('read <shard>')
      .description('read acknowledged records from the broker that leads the shard')
      .example('broker read orders/3 --from 10 --limit 5')
      .option('--from <offset>', 'offset of the first record (the oldest)', parseCount)
      .option('--limit <n>', 'the most records to read (1000)', parseCount),
    environment,
    async (session, { from: asked, limit }: { from?: number; limit?: number }, [shard = '']) => {
      const answer = await readPage(session, shard, asked, limit);
      const from = asked ?? answer.start ?? 0;
      const records = [...answer.records];
      for (const most = Math.min(limit ?? 0, answer.end - from); records.length < most;) {
        const more = (await readPage(session, shard, from + records.length, most - records.length)).records;
        if (more.length === 0) break;
        records.push(...more);
      }
      const { next, rest } = restOf(from + records.length, answer.end);
      if (next !== null) environment.note(`${rest}\n`);
      session.show({
        data: { ...answer, records, next },
        text: (wide) => table(RECORD_COLUMNS, records, wide),
      });
    },
  );
}

/** Says what a read has left out. `next` is the offset to read on from, or `null` at the end. */
export function restOf(offset: number, end: number): { next: number | null; rest: string } {
  return { next: offset < end ? offset : null, rest: `${end - offset} more: read on with --from ${offset}` };
}

/**
 * Resolves the two meanings of `--key`. With a shard it is the private key's file, as in every command. With
 * a resource it is the records' key.
 */
function takeRecordKey(command: Command): void {
  if (/\/\d+$/.test(command.args[0] ?? '')) return;
  command.setOptionValue('recordKey', command.getOptionValue('key')).setOptionValue('key', undefined);
}
