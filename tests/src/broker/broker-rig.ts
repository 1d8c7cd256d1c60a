import { ReferenceBroker, DATA_PATH, type ReferenceBrokerOptions } from '../../../src/broker/index.ts';
import { COPY_PATH } from '../../../src/client/kit/copy/protocol.ts';
import type { WatchedAssignment } from '../../../src/protocol/index.ts';
import { ManualDisk } from '../../support/fakes/manual-disk.ts';
import { ScriptedNet } from '../../support/fakes/scripted-net.ts';
import { NodeForBrokers, shownBroker } from '../../support/fakes/scripted-node.ts';

export const SHARD = 'stream:orders/0';

/** Broker b1 alone. The test plays the cluster, the other brokers and the clients. */
export function brokerRig(options: Partial<ReferenceBrokerOptions> = {}) {
  const node = new NodeForBrokers();
  const { clock } = node;
  const [net, disk] = [new ScriptedNet(clock), new ManualDisk()];
  const warnings: string[] = [];
  const stops: Error[] = [];
  let chance = 0;
  const broker = new ReferenceBroker({
    insecure: true,
    ...{ id: 'b1', clusterId: 'test', endpoints: ['n1:1'], listen: 'b1:0', dataDir: 'data' },
    ...{ copyRate: 1_000, seedRecords: 0, net, controlNet: node.net, clock, disk },
    random: { nextUint32: () => chance++ },
    log: { info: () => {}, warn: (_, message) => void warnings.push(message) },
    onStopped: (reason) => void stops.push(reason),
    ...options,
  });
  /** Starts the broker and shows it these rows. */
  const start = async (...rows: WatchedAssignment[]): Promise<void> => {
    await broker.start();
    await clock.settle();
    if (rows.length === 0) return;
    node.snapshot(rows, [shownBroker('b1'), shownBroker('b2')]);
    await clock.settle();
  };
  /** Returns the list that gets the answer to this request of a client. */
  const ask = async (type: string, fields: object = {}) => {
    const client = net.accept(DATA_PATH);
    client.say({ id: 1, type, shard: SHARD, records: ['a'], ...fields });
    await clock.settle();
    return client.sent;
  };
  /** Connects as b2, and asks for the shard. */
  const follow = (fields: object = {}) => {
    const copy = net.accept(COPY_PATH);
    copy.say({ type: 'hello', clusterId: 'test', broker: 'b2', incarnation: 1 });
    copy.say({ type: 'follow', shard: SHARD, epoch: 5, end: 0, lastEpoch: 0, ...fields });
    return copy;
  };
  const reconnect = (): Promise<void> => {
    node.net.last.terminate();
    return clock.advance(30);
  };
  return { node, clock, net, disk, broker, warnings, stops, start, ask, follow, reconnect };
}
