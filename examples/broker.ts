/**
 * The protocol at its lowest level: a broker that keeps no records, and serves whatever the cluster gives it until
 * Ctrl-C. For a service of your own, `joinCluster` does all this for you (counter/service.ts).
 *
 *     node broker.js b4 127.0.0.1:7401
 */
import { BrokerClient, type WatchedAssignment } from 'evenkeel/client';

const [id = 'b4', endpoints] = process.argv.slice(2);

/** Rows before this revision were meant for an earlier process. */
let registeredAt = Infinity;
let lastLine = '';

const broker = new BrokerClient({
  endpoints,
  // The store's id says that a restart has lost nothing, so the shards come back. That is true here, because there is
  // nothing to lose. A broker with records keeps a random id beside them (docs/spec/protocol.md).
  registration: { id, addresses: { data: '127.0.0.1:9000' }, storeId: `no-records-${id}` },
  handlers: {
    onRegistered(incarnation, resumed, revision) {
      if (!resumed) registeredAt = revision;
      console.log(`${id} is registered, incarnation ${incarnation}`);
    },
    onView: act,
    // A request that failed is repeated here.
    onHeartbeat: act,
    onRefused: ({ message }) => console.error(message),
    onReplaced: () => console.error(`another process has registered as ${id}`),
  },
});

/** The shards that this broker leads, and that are in this state. */
function led(state: WatchedAssignment['state']): WatchedAssignment[] {
  if (broker.view.revision < registeredAt) return [];
  return [...broker.view.assignments.values()].filter(
    (row) => row.leader === id && row.inSync.includes(id) && row.state === state,
  );
}

/** Ask this for every request: a lease ends without any event, for example while the process is paused. */
function served(): string[] {
  return broker.hasLease() ? led('active').map(({ shard }) => shard) : [];
}

function act(): void {
  const opened = led('assigning').map(({ shard, generation }) => ({ shard, generation }));
  // Without records, every copy has them all. A broker with records reports a copy only once it has caught up.
  const reports = [...led('active').filter(hasNewCopy), ...led('draining')].map((row) => ({
    shard: row.shard,
    generation: row.generation,
    inSync: row.replicas.filter((copy) => row.inSync.includes(copy) || isPeer(copy)),
    leaderOffset: 0,
    followers: {},
    ...(row.state === 'draining' && { drained: true as const }),
  }));
  Promise.all([broker.confirm(opened), broker.report(reports)]).catch((error) =>
    console.error(String(error)),
  );
  const line = `${id} serves ${served().join(', ') || 'nothing'}`;
  if (line !== lastLine) console.log(line);
  lastLine = line;
}

function hasNewCopy({ replicas, inSync }: WatchedAssignment): boolean {
  return replicas.some((copy) => !inSync.includes(copy) && isPeer(copy));
}

/** Whether that broker runs, and is one like this. */
function isPeer(other: string): boolean {
  const row = broker.view.brokers.get(other);
  return row?.lifecycle === 'live' && row.storeId === `no-records-${other}`;
}

broker.start();
// Both hand the leaderships over, and keep the copies for a restart.
const stop = (): void => void broker.close().catch(console.error);
process.once('SIGINT', stop).once('SIGTERM', stop);
