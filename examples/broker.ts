/**
 * A broker that keeps no records: it serves the shards that the cluster gives it, until Ctrl-C.
 *
 *     node broker.js b1 127.0.0.1:7401
 */
import {
  BrokerClient,
  createSystemClock,
  createSystemRandom,
  createWebSocketNet,
  type BrokerClientHandlers,
} from 'evenkeel/client';

const [id = 'b1', endpoint = '127.0.0.1:7401'] = process.argv.slice(2);

const handlers: BrokerClientHandlers = {
  onRegistered: (incarnation) => console.log(`${id} is registered, incarnation ${incarnation}`),
  onView: () => void serve().catch((error: unknown) => console.error(String(error))),
  onReplaced: () => console.log(`another process has registered as ${id}`),
};
const broker = new BrokerClient({
  net: createWebSocketNet(),
  clock: createSystemClock(),
  random: createSystemRandom(),
  endpoints: [endpoint],
  clusterId: 'example',
  registration: { id, addresses: { data: '127.0.0.1:9000' } },
  handlers,
});

/** Opens the shards that this broker was named leader of, and gives up those that go to another broker. */
async function serve(): Promise<void> {
  const led = [...broker.view.assignments.values()].filter(({ leader }) => leader === id);
  const opened = led.filter(({ state }) => state === 'assigning');
  if (opened.length > 0) {
    await broker.confirm(opened.map(({ shard, generation }) => ({ shard, generation })));
    console.log(`${id} serves ${opened.map(({ shard }) => shard).join(', ')}`);
  }
  const fenced = led.filter(({ state }) => state === 'draining');
  if (fenced.length > 0) {
    // A broker with records first waits until the in-sync copies have them all.
    const drained = { leaderOffset: 0, followers: {}, drained: true } as const;
    await broker.report(fenced.map(({ shard, generation }) => ({ shard, generation, ...drained })));
  }
}

broker.start();
// SIGTERM is for a restart: it keeps its shards. Ctrl-C leaves for good. Both hand its leaderships over first.
process.once('SIGTERM', () => void broker.close().catch(console.error));
process.once('SIGINT', () => {
  broker
    .leave(false)
    .catch(console.error)
    .finally(() => broker.stop());
});
