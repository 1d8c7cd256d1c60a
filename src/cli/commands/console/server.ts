import type { ClusterFile } from '../../../../placement/model/index.ts';
import { placedFirst } from '../../../../placement/what-if/index.ts';
import { Guard, OPEN_ACCESS, type Principal } from '../../../access/index.ts';
import { Control, DEFAULT_BROKER_TIMINGS } from '../../../control/index.ts';
import { EvenkeelError } from '../../../errors.ts';
import { ClientListener } from '../../../node/index.ts';
import { SILENT_LOGGER } from '../../../platform/logging/logger.ts';
import { CLOSE } from '../../../platform/net/close-codes.ts';
import { createSystemRandom } from '../../../platform/random.ts';
import { VERSION } from '../../../version.ts';
import { createAdminSurface } from '../../../wire/index.ts';
import type { CliEnvironment } from '../../framework/environment.ts';
import { FileNode } from './file-node.ts';
import { filePlanner } from './file-planner.ts';
import { stateOfFile } from './file-state.ts';

const READER: Principal = { name: 'reader', role: 'view', expiresAtMs: null, tokenId: null };

export interface FileServer {
  /** The bound address, `host:port`. */
  readonly address: string;
  stop(): Promise<void>;
}

/**
 * Serves the console and the read methods of a node for a cluster file, on the loopback address.
 * @throws EvenkeelError `address_in_use`
 */
export async function serveFile(
  { net, clock, note }: CliEnvironment,
  { cluster, source, port }: { cluster: ClusterFile; source: string; port: number },
): Promise<FileServer> {
  const node = new FileNode(source, stateOfFile(placedFirst(cluster)));
  const listener = await ClientListener.open(net, `127.0.0.1:${port}`);
  const control = new Control({
    node,
    // The clock stands still, so that no shard seems to wait too long however long the file is shown.
    clock: { ...clock, now: () => 0 },
    timings: DEFAULT_BROKER_TIMINGS,
    planner: filePlanner(node.state),
    log: SILENT_LOGGER,
    isDryRun: true,
  });
  control.start();
  const random = createSystemRandom();
  const guard = new Guard({
    config: OPEN_ACCESS,
    anonymous: READER,
    node,
    clock,
    random,
    logger: SILENT_LOGGER,
  });
  const admin = createAdminSurface({
    node,
    guard,
    clock,
    health: { storageOpen: () => true, draining: () => false },
    metrics: {
      contentType: 'text/plain',
      exposition: () => Promise.reject(new EvenkeelError('not_found', 'a cluster file has no metrics')),
    },
    version: VERSION,
    onFault: (error, where) => note(`error: ${where} failed with an internal error: ${String(error)}\n`),
  });
  listener.serve({
    broker: {
      onConnection: (connection) => connection.close(CLOSE.refused, 'refused: this is not a cluster'),
    },
    rpc: admin.rpcRoute,
    http: admin.http,
  });
  return {
    address: listener.address,
    async stop() {
      admin.close();
      await control.stop();
      await listener.close();
    },
  };
}
