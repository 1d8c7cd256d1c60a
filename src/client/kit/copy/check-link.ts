import { EvenkeelError } from '../../../errors.ts';
import type { Clock } from '../../../platform/clock.ts';
import { CLOSE } from '../../../platform/net/close-codes.ts';
import type { Connection, Net } from '../../../platform/net/net.ts';
import { messageOf } from '../../../platform/thrown.ts';
import { within } from '../../../platform/waits.ts';
import { brokerCodec, MSGPACK_SUBPROTOCOL } from '../../../protocol/index.ts';
import type { Probed } from '../../replica/link-checks.ts';
import { COPY_PATH, COPY_SUBPROTOCOL, MAX_COPY_FRAME_BYTES, type FollowMessage } from './protocol.ts';

const codec = brokerCodec(MSGPACK_SUBPROTOCOL);
/** The time limit for the connection, and again for the answer, ms. A busy broker answers within it. */
const CHECK_TIMEOUT_MS = 5_000;
/**
 * A request for a shard that cannot exist. Brokers of every release refuse it, and repeat its name in the refusal.
 * The name is longer than a jumbo frame, so a link that drops large packets in either direction fails the check.
 */
const ECHO = { type: 'follow', shard: '-'.repeat(10_000), epoch: 0, end: 0, lastEpoch: 0 } as const;

type Hello = Extract<FollowMessage, { type: 'hello' }>;

/** Connects to the broker that `hello.to` names as a follower would, and waits for one answer. */
export async function checkLink(net: Net, clock: Clock, address: string, hello: Hello): Promise<Probed> {
  try {
    return { address, reason: await findProblem(net, clock, address, hello) };
  } catch (error) {
    const reason = messageOf(error).replace(`cannot connect to ${address}${COPY_PATH}: `, '');
    // The port has logged a failed handshake already.
    return { address, reason, isLogged: error instanceof EvenkeelError && 'handshake' in error.data };
  }
}

async function findProblem(net: Net, clock: Clock, address: string, hello: Hello): Promise<string | null> {
  const connection = await net.connect(address, {
    path: COPY_PATH,
    subprotocol: COPY_SUBPROTOCOL,
    maxPayloadBytes: MAX_COPY_FRAME_BYTES,
    timeoutMs: CHECK_TIMEOUT_MS,
  });
  const problem = await within(
    clock,
    CHECK_TIMEOUT_MS,
    echo(connection, hello),
    () => 'it accepts connections, but does not answer a message of 10 kB, as when an MTU is wrong',
  );
  if (problem === null) connection.close(CLOSE.normal, 'the link works');
  else connection.terminate();
  return problem;
}

function echo(connection: Connection, hello: FollowMessage): Promise<string | null> {
  return new Promise((resolve) => {
    connection.onMessage = () => resolve(null);
    connection.onClose = (_, reason) =>
      resolve(reason === '' ? 'it closes the connection without an answer' : `it answers "${reason}"`);
    for (const message of [hello, ECHO]) connection.send(codec.encode(message));
  });
}
