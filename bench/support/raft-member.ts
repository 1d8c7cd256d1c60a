/**
 * One member of `bench/consensus/raft.ts`. Its state machine keeps the last value of each key. Prints `ready`, then `role <role>` at each
 * change. Clients propose over `/bench` with binary frames of `u32 id, u32 length, data`. Each answer is a list of applied ids.
 *   raft-member.ts <id> <directory> <listen> <id=peer address,…>
 */
import type * as Raft from '../../raft/index.ts';
import type * as ClockModule from '../../src/platform/clock.ts';
import type * as DiskModule from '../../src/platform/disk/leveldb-disk.ts';
import type * as Log from '../../src/log/index.ts';
import type * as LoggerModule from '../../src/platform/logging/logger.ts';
import type * as NetModule from '../../src/platform/net/websocket-net.ts';
import type { Connection } from '../../src/platform/net/net.ts';
import type * as RandomModule from '../../src/platform/random.ts';
import type * as Wire from '../../src/wire/index.ts';
import { built } from './built.ts';

const { newGroup, RaftNode } = await built<typeof Raft>('raft/index.js');
const { createSystemClock } = await built<typeof ClockModule>('src/platform/clock.js');
const { createLevelDisk } = await built<typeof DiskModule>('src/platform/disk/leveldb-disk.js');
const { openDataDirectory } = await built<typeof Log>('src/log/index.js');
const { createLogger } = await built<typeof LoggerModule>('src/platform/logging/logger.js');
const { createWebSocketNet } = await built<typeof NetModule>('src/platform/net/websocket-net.js');
const { createSystemRandom } = await built<typeof RandomModule>('src/platform/random.js');
const { PeerTransport, statingVersions } = await built<typeof Wire>('src/wire/index.js');

const DEADLINE_MS = 10_000;
const MAX_FRAME_BYTES = 4 * 1024 * 1024;
const KEYS = 64;

const [memberId = '', directory = '', listen = '', members = ''] = process.argv.slice(2);
const addresses = new Map(members.split(',').map((member) => member.split('=') as [string, string]));
const clock = createSystemClock();
const net = createWebSocketNet();
const disk = createLevelDisk();
const random = createSystemRandom();
const data = await openDataDirectory({ disk, random, directory, clusterId: 'bench', memberId });
const transport = new PeerTransport({
  net,
  clock,
  random,
  logger: createLogger({ level: 'error', node: memberId }),
  self: {
    ...data.identity,
    directoryId: memberId,
    bootId: statingVersions(String(random.nextUint32())),
    bootCount: data.bootCount,
  },
  listen: addresses.get(memberId) ?? '',
  peers: addresses,
});

const values = new Map<number, Uint8Array>();
const stateMachine: Raft.StateMachine = {
  apply: (entries) => entries.map((entry) => void values.set(entry.index % KEYS, entry.data)),
  snapshot: () => Buffer.concat([...values.values()]),
  restore: () => values.clear(),
};

const node = await RaftNode.start({
  id: memberId,
  directory: memberId,
  configuration: newGroup(
    Object.fromEntries([...addresses].map(([id, address]) => [id, { directory: id, address }])),
  ),
  storage: data.storage,
  transport,
  stateMachine,
  clock,
  random,
});
node.onFatal((error) => {
  console.error(error);
  process.exit(1);
});

function serve(connection: Connection): void {
  let applied: number[] = [];
  const answer = (id: number): void => {
    applied.push(id);
    if (applied.length > 1) return;
    // One frame answers everything that was applied in one turn.
    clock.defer(() => {
      const frame = Buffer.allocUnsafe(4 * applied.length);
      applied.forEach((each, at) => frame.writeUInt32BE(each, 4 * at));
      applied = [];
      connection.send(frame);
    });
  };
  connection.onMessage = (message) => {
    const frame = Buffer.from(message as Uint8Array);
    for (let at = 0; at < frame.length;) {
      const id = frame.readUInt32BE(at);
      const end = at + 8 + frame.readUInt32BE(at + 4);
      node.propose(frame.subarray(at + 8, end), clock.now() + DEADLINE_MS).then(
        () => answer(id),
        (error: unknown) => connection.close(4000, String(error)),
      );
      at = end;
    }
  };
}

const route = { subprotocols: [], maxPayloadBytes: MAX_FRAME_BYTES, onConnection: serve };
await net.listen(listen, { routes: { '/bench': route } });
console.log('ready');
node.onState(({ role, noopApplied }) => console.log(`role ${noopApplied ? 'serving' : role}`));
