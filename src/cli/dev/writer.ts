import { DATA_ADDRESS, DATA_PATH, DATA_SUBPROTOCOL, MAX_DATA_FRAME_BYTES } from '../../broker/index.ts';
import type { AdminClient } from '../../client/index.ts';
import { CLOSE } from '../../platform/net/close-codes.ts';
import type { Connection } from '../../platform/net/net.ts';
import { unawaited } from '../../platform/unawaited.ts';
import { sleep } from '../../platform/waits.ts';
import type { CliEnvironment } from '../framework/environment.ts';

interface Run {
  readonly environment: CliEnvironment;
  readonly client: AdminClient;
  /** Aborted when the run ends. */
  readonly signal: AbortSignal;
}

/** The traffic to one shard. */
interface Traffic {
  readonly shard: string;
  /** Returns the bytes to append in a second. */
  readonly rate: () => number;
  readonly onAcknowledged?: () => void;
}

const APPEND_EVERY_MS = 200;
const CONNECT_TIMEOUT_MS = 2_000;

/** Appends to a shard until the run ends. The writer asks the nodes for the leader only after a refusal. */
export function startWriter(run: Run, traffic: Traffic): void {
  unawaited(keepWriting(run, traffic));
}

async function keepWriting(run: Run, traffic: Traffic): Promise<void> {
  const { client, environment, signal } = run;
  const dial = {
    path: DATA_PATH,
    subprotocol: DATA_SUBPROTOCOL,
    maxPayloadBytes: MAX_DATA_FRAME_BYTES,
    timeoutMs: CONNECT_TIMEOUT_MS,
  };
  while (!signal.aborted) {
    try {
      const { assignment } = await client.call('shard.show', { shard: traffic.shard });
      const { broker } = await client.call('broker.show', { id: assignment.leader });
      const connection = await environment.net.connect(broker.addresses[DATA_ADDRESS] ?? '', dial);
      await writeUntilRefused(run, connection, traffic);
    } catch {
      // Errors are retried, since the user may stop any process or delete the stream.
      await sleep(environment.clock, APPEND_EVERY_MS);
    }
  }
}

async function writeUntilRefused(
  { environment: { clock }, signal }: Run,
  connection: Connection,
  { shard, rate, onAcknowledged }: Traffic,
): Promise<void> {
  const link = { isUsable: true };
  connection.onClose = () => (link.isUsable = false);
  connection.onMessage = (frame) => {
    if ((JSON.parse(String(frame)) as { type: string }).type === 'error') link.isUsable = false;
    else onAcknowledged?.();
  };
  for (let id = 1; link.isUsable && !signal.aborted; id++) {
    const records = ['.'.repeat((rate() * APPEND_EVERY_MS) / 1_000)];
    connection.send(JSON.stringify({ id, type: 'append', shard, records }));
    await sleep(clock, APPEND_EVERY_MS);
  }
  connection.close(CLOSE.normal, '');
}
