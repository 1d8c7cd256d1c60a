import { BrokerClient, type BrokerClientOptions } from '../../../src/client/index.ts';
import { Latch } from '../../support/fakes/scripted-net.ts';
import { NodeForBrokers } from '../../support/fakes/scripted-node.ts';

/** The identity of a store, in memory. */
export class CountedStore {
  readonly storeId = 'store-1';
  readonly writing = new Latch();
  /** The counts that the cluster knew, as the client passed them on. */
  readonly registered: number[] = [];
  starts = 0;
  lineage: number | null = null;
  joins = 0;

  async count(registered: number): Promise<{ storeId: string; starts: number }> {
    this.registered.push(registered);
    await this.writing.pass();
    return { storeId: this.storeId, starts: ++this.starts };
  }

  async takeBack(): Promise<void> {
    this.starts--;
  }

  async join(lineage: number): Promise<void> {
    await this.writing.pass();
    this.lineage = lineage;
    this.joins++;
  }
}

/** The client of broker b1 and a scripted cluster. It dials again after half its backoff: 25 ms at first. */
export function clientRig(options: Partial<BrokerClientOptions> = {}) {
  const node = new NodeForBrokers();
  const { clock, net } = node;
  const events: string[] = [];
  const client = new BrokerClient({
    ...{ net, clock, random: { nextUint32: () => 0 }, endpoints: ['n1:1'], clusterId: 'test' },
    registration: { id: 'b1', addresses: {} },
    handlers: {
      onRegistered: (incarnation, resumed) =>
        events.push(`${resumed ? 'resumed' : 'registered'} ${incarnation}`),
      onRefused: ({ code }) => events.push(`refused ${code}`),
      onReplaced: () => events.push('replaced'),
    },
    ...options,
  });
  const start = (): Promise<void> => {
    client.start();
    return clock.settle();
  };
  /** Closes the connection from the node's side, and waits until the client has dialed again. */
  const reconnect = (code = 1006): Promise<void> => {
    net.last.close(code);
    return clock.advance(25);
  };
  return { node, clock, net, client, events, start, reconnect };
}
