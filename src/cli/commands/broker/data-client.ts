// Calls the data port of the reference broker that leads a shard.
import { parseResource } from '../../../command/names.ts';
import { ERRORS, EvenkeelError, type ErrorCode } from '../../../errors.ts';
import { CLOSE } from '../../../platform/net/close-codes.ts';
import type { Session } from '../../framework/cluster-command.ts';
import type { CliEnvironment } from '../../framework/environment.ts';
import { readOwner } from '../../framework/without-quorum.ts';
import { dataRouteTo, type DataRoute } from './data-route.ts';

const CONNECT_TIMEOUT_MS = 2_000;
const ANSWER_TIMEOUT_MS = 10_000;
/**
 * The largest answer that is accepted. It has up to 1,000 records, each of which may be as large as a
 * request.
 */
const MAX_ANSWER_BYTES = 256 * 1024 * 1024;

export interface TextRecord {
  readonly offset: number;
  readonly epoch: number;
  readonly value: string;
}

/** Some records of a shard, and the offset after its last one. */
export interface Page extends Answer {
  readonly records: readonly TextRecord[];
  /** The offset of the shard's oldest record, if earlier ones are trimmed. */
  readonly start?: number;
  readonly end: number;
}

/** Reads one page: as many records as fit one answer. */
export async function readPage(
  session: Session,
  shard: string,
  from?: number,
  limit?: number,
): Promise<Page> {
  return (await askLeader(session, shard, { type: 'read', from, limit })) as Page;
}

type Answer = Readonly<Record<string, unknown>>;

export async function askLeader(session: Session, shard: string, request: object): Promise<Answer> {
  const { client } = session;
  const resource = parseResource(shard.replace(/\/\d+$/, '')) ?? { name: shard };
  const { assignment, broker, revision, term, leaderId } = await readOwner(
    client,
    resource,
    async (consistency) => {
      const shown = await client.call('shard.show', { shard, ...consistency });
      const { broker } = await client.call('broker.show', { id: shown.assignment.leader, ...consistency });
      return { ...shown, broker };
    },
  );
  const asked = { ...request, shard: assignment.shard };
  const answer = await askBroker(session.environment, await dataRouteTo(broker, session), asked);
  return { revision, term, leaderId, ...answer };
}

async function askBroker(
  environment: CliEnvironment,
  { address, ...security }: DataRoute,
  request: object,
): Promise<Answer> {
  const { DATA_PATH, DATA_SUBPROTOCOL } = await import('../../../broker/index.ts');
  const options = {
    ...security,
    path: DATA_PATH,
    subprotocol: DATA_SUBPROTOCOL,
    maxPayloadBytes: MAX_ANSWER_BYTES,
    timeoutMs: CONNECT_TIMEOUT_MS,
  };
  const connection = await environment.net.connect(address, options).catch((error: unknown) => {
    // A failed handshake is passed on as it is, since the broker runs and the error says what is wrong with a
    // certificate.
    if (error instanceof EvenkeelError && 'handshake' in error.data) throw error;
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
        const { id: _id, type, ...answer } = JSON.parse(String(frame)) as Answer;
        if (type === 'error') reject(brokerError(answer['error'] as Answer));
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
