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

/** Bytes a second for each shard of `orders` in examples/hot.json. b1 leads every third, and so two thirds of the load. */
const RATES = [700, 200, 100, 600, 100, 200, 400, 100, 100, 300, 100, 100];
const APPEND_EVERY_MS = 200;
const CONNECT_TIMEOUT_MS = 2_000;

/** Appends to the shards of the hot scene at their rates, until the run ends. */
export function startWriters(run: Run): void {
  for (const [shard, rate] of RATES.entries()) unawaited(keepWriting(run, shard, rate));
}

async function keepWriting(run: Run, number: number, rate: number): Promise<void> {
  const { client, environment, signal } = run;
  const dial = {
    path: DATA_PATH,
    subprotocol: DATA_SUBPROTOCOL,
    maxPayloadBytes: MAX_DATA_FRAME_BYTES,
    timeoutMs: CONNECT_TIMEOUT_MS,
  };
  while (!signal.aborted) {
    try {
      const { assignment } = await client.call('shard.show', { shard: `stream:orders/${number}` });
      const { broker } = await client.call('broker.show', { id: assignment.leader });
      const connection = await environment.net.connect(broker.addresses[DATA_ADDRESS] ?? '', dial);
      await writeUntilRefused(run, connection, { shard: assignment.shard, rate });
    } catch {
      // The user may stop any process, or delete the stream.
      await sleep(environment.clock, APPEND_EVERY_MS);
    }
  }
}

async function writeUntilRefused(
  { environment: { clock }, signal }: Run,
  connection: Connection,
  { shard, rate }: { shard: string; rate: number },
): Promise<void> {
  const link = { isUsable: true };
  connection.onClose = () => (link.isUsable = false);
  connection.onMessage = (frame) => {
    if ((JSON.parse(String(frame)) as { type: string }).type === 'error') link.isUsable = false;
  };
  const records = ['.'.repeat((rate * APPEND_EVERY_MS) / 1_000)];
  for (let id = 1; link.isUsable && !signal.aborted; id++) {
    connection.send(JSON.stringify({ id, type: 'append', shard, records }));
    await sleep(clock, APPEND_EVERY_MS);
  }
  connection.close(CLOSE.normal, '');
}
