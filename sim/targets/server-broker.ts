import { ReferenceBroker, openBrokerDirectory } from '../../src/broker/index.ts';
import { SILENT_LOGGER } from '../../src/platform/logging/logger.ts';
import type { RunningBroker } from '../checks/copies.ts';
import { brokerNet } from '../world/broker-net.ts';
import { guarded } from '../world/world.ts';
import type { BootContext } from './target.ts';

/** The cluster that brokers join, and the port on which its nodes take them. */
export const CLUSTER_ID = 'simulated';
export const PORT = 7401;
const BROKER_PORT = 9001;
const DATA_DIR = 'data';

/** Starts a reference broker whose answers are checked. */
export async function bootBroker(context: BootContext): Promise<RunningBroker> {
  const { id, members, process, disk, maxShards, copyChecks } = context;
  const net = brokerNet(context.net, process, context.line, (type, shard) =>
    guarded(process.world, () =>
      copyChecks.served(
        id,
        type,
        shard,
        type === 'append' ? broker.mayAcknowledge(shard) : broker.mayServe(shard),
      ),
    ),
  );
  const broker: ReferenceBroker = new ReferenceBroker({
    insecure: true,
    id,
    clusterId: CLUSTER_ID,
    endpoints: members.map((member) => `${member}:${PORT}`),
    listen: `${id}:${BROKER_PORT}`,
    dataDir: DATA_DIR,
    copyRate: 1_000,
    seedRecords: 0,
    ...(maxShards === null ? {} : { maxShards }),
    net,
    clock: process.clock,
    random: process.random,
    disk,
    log: SILENT_LOGGER,
    onStopped: (error) => context.onFatal(error),
  });
  await broker.start();
  return {
    get description() {
      return `incarnation ${broker.incarnation}, serves ${broker.serving.length} shards`;
    },
    get isRegistered() {
      return broker.incarnation !== null;
    },
    get serving() {
      return broker.serving;
    },
    endOf: (shard) => broker.offsets(shard)?.end ?? 0,
    close: (timeoutMs) => broker.close({ timeoutMs }),
  };
}

/** Returns the records on the disk of a stopped broker, by shard. */
export async function storedRecords({
  id,
  disk,
  process,
}: BootContext): Promise<ReadonlyMap<string, string[]>> {
  const options = { random: process.random, clusterId: CLUSTER_ID, id };
  const { records } = await openBrokerDirectory(disk, DATA_DIR, options);
  const stored = new Map<string, string[]>();
  for (const { shard, log, end } of records.found) {
    const rows = end === 0 ? [] : await log.read(0, end);
    stored.set(
      shard,
      rows.map(({ payload }) => Buffer.from(payload).toString('utf8')),
    );
  }
  return stored;
}
