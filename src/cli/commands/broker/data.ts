import type { Command } from 'commander';
import { ERRORS, EvenkeelError, type ErrorCode } from '../../../errors.ts';
import { parseCount, resourceArgument } from '../../framework/arguments.ts';
import type { CliEnvironment } from '../../framework/environment.ts';
import { table, type Column } from '../../framework/output/output.ts';
import { clusterCommand, type Session } from '../../framework/cluster-command.ts';
import type { CliCommand } from '../../framework/command.ts';
import { CLOSE } from '../../../platform/net/close-codes.ts';

const CONNECT_TIMEOUT_MS = 2_000;
const ANSWER_TIMEOUT_MS = 10_000;

interface StoredRecord {
  readonly offset: number;
  readonly epoch: number;
  readonly value: string;
}

export const RECORD_COLUMNS: readonly Column<StoredRecord>[] = [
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
          : await session.client.call('resolve', { ...resourceArgument(where, undefined), key });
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
      .option('--from <offset>', 'offset of the first record (0)', parseCount)
      .option('--limit <n>', 'the most records to read', parseCount),
    environment,
    async (session, { from, limit }: { from?: number; limit?: number }, [shard = '']) => {
      const answer = await askLeader(session, shard, { type: 'read', from, limit });
      const records = answer['records'] as readonly StoredRecord[];
      session.show({ data: answer, text: (wide) => table(RECORD_COLUMNS, records, wide) });
    },
  );
}

/** Beside a shard, `--key` is the file of a private key, as in every command. Beside a resource it is the records' key. */
function takeRecordKey(command: Command): void {
  if (/\/\d+$/.test(command.args[0] ?? '')) return;
  command.setOptionValue('recordKey', command.getOptionValue('key')).setOptionValue('key', undefined);
}

type Answer = Readonly<Record<string, unknown>>;

async function askLeader(session: Session, shard: string, request: object): Promise<Answer> {
  const { client } = session;
  const { DATA_ADDRESS } = await import('../../../broker/index.ts');
  const { assignment, revision, term, leaderId } = await client.call('shard.show', { shard });
  const { broker } = await client.call('broker.show', { id: assignment.leader });
  const address = broker.addresses[DATA_ADDRESS];
  if (address === undefined) {
    const message = `broker ${broker.id} has no address "${DATA_ADDRESS}": only reference brokers take this command`;
    throw new EvenkeelError('refused', message);
  }
  const asked = { ...request, shard: assignment.shard };
  const answer = await askBroker(session.environment, address, asked);
  return { revision, term, leaderId, ...answer };
}

async function askBroker(environment: CliEnvironment, address: string, request: object): Promise<Answer> {
  const { DATA_PATH, DATA_SUBPROTOCOL, MAX_DATA_FRAME_BYTES } = await import('../../../broker/index.ts');
  const options = {
    path: DATA_PATH,
    subprotocol: DATA_SUBPROTOCOL,
    maxPayloadBytes: MAX_DATA_FRAME_BYTES,
    timeoutMs: CONNECT_TIMEOUT_MS,
  };
  const connection = await environment.net.connect(address, options).catch((error: unknown) => {
    throw new EvenkeelError(
      'unreachable',
      `cannot connect to the broker at ${address}: ${String(error)}; check that it runs`,
    );
  });
  try {
    return await new Promise<Answer>((resolve, reject) => {
      const { clock } = environment;
      const late = new EvenkeelError(
        'deadline_exceeded',
        `the broker at ${address} did not respond in time`,
        {
          outcome: 'unknown',
        },
      );
      const timer = clock.setTimeout(() => reject(late), ANSWER_TIMEOUT_MS);
      connection.onClose = (code) => {
        clock.clearTimeout(timer);
        reject(new EvenkeelError('unreachable', `the broker at ${address} closed the connection (${code})`));
      };
      connection.onMessage = (frame) => {
        clock.clearTimeout(timer);
        const answer = JSON.parse(String(frame)) as Answer;
        if (answer['type'] === 'error') reject(brokerError(answer['error'] as Answer));
        else resolve(answer);
      };
      connection.send(JSON.stringify({ id: 1, ...request }));
    });
  } finally {
    connection.close(CLOSE.normal, '');
  }
}

function brokerError({ code, message }: Answer): EvenkeelError {
  const known = typeof code === 'string' && Object.hasOwn(ERRORS, code) ? (code as ErrorCode) : 'internal';
  return new EvenkeelError(known, String(message));
}
