// Runs a Valkey or Redis server for each copy that the cluster gives this host. Stock clients reach them through the gate.
// docs/guides/engines.md explains each part.
import { spawn } from 'node:child_process';
import { createHmac } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type AddressInfo } from 'node:net';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { manageCopies, type Copy, type NewCopy } from 'evenkeel/client';
import { Valkey } from 'iovalkey';

const { EVENKEEL_ID: id = 'h1', EVENKEEL_CLUSTER_ID: clusterId = 'dev', EVENKEEL_DATA_DIR } = process.env;
const { VALKEY_SERVER = 'valkey-server', VALKEY_HOST = '127.0.0.1', VALKEY_PORT } = process.env;
const { VALKEY_SECRET = '', VALKEY_PASSWORD = '', GATE_HOST = '127.0.0.1', GATE_PORT = '7100' } = process.env;
if (VALKEY_SECRET === '') throw new Error('set VALKEY_SECRET to the same random text for all agents');
if (VALKEY_PASSWORD === '') throw new Error('set VALKEY_PASSWORD to the password for clients');
const POSITION = 'evenkeel:position';
/** Clients may use every key but the position. An access list cannot exclude a key, so each pattern differs in one place. */
const OTHER_KEYS = Array.from(POSITION, (_, at) => POSITION.slice(0, at))
  .flatMap((start, at) => [`~${start}`, `~${start}[^${POSITION[at]}]*`])
  .concat(`~${POSITION}?*`);
const CLIENT = [`>${VALKEY_PASSWORD}`, ...OTHER_KEYS, '&*', '+@all', '-@admin', '-@dangerous', '+info'];
/** After a snapshot, a server may have its data only in memory until it has rewritten its append-only file. */
const ON_DISK = /aof_enabled:1\s+aof_rewrite_in_progress:0\s+aof_rewrite_scheduled:0.*bgrewrite_status:ok/s;
const FOLLOWER = /ip=(\w{32})\.([^,]+),port=(\d+),state=online,offset=(\d+)/g;

const field = (info: string, name: string) => new RegExp(`^${name}:(.*)`, 'm').exec(info)?.[1];
const isSynced = (info: string) => field(info, 'master_link_status') === 'up' && ON_DISK.test(info);
/** Returns a text that every write changes. A snapshot resets the count of changes, and so is part of it. */
const writesIn = (info: string) =>
  info.match(/^rdb_(changes_since_last_save|bgsave_in_progress|saves):.*/gm)?.join();

async function open({ shard, directory, slot, name, signal, onProgress }: NewCopy): Promise<Copy> {
  // Each shard has its own password, so that no follower copies another shard's server on a reused port.
  const password = createHmac('sha256', VALKEY_SECRET).update(`${clusterId} ${shard}`).digest('hex');
  // A client never reconnects, since it would send its last write again.
  const options = {
    username: 'agent',
    password,
    retryStrategy: () => null,
    enableReadyCheck: false,
    disconnectTimeout: 0,
  };
  const connect = (to: string, more = {}) => new Valkey(to, { ...options, ...more }).on('error', () => {});
  const ask = <T>(to: string, question: (db: Valkey) => Promise<T>) => {
    const peer = connect(to, { commandTimeout: 2_000 });
    return question(peer).finally(() => peer.disconnect());
  };
  const infoOf = (to: string) => ask(to, (peer) => peer.info()).catch(() => '');

  const probe = createServer().listen(0, VALKEY_HOST);
  await once(probe, 'listening');
  const port = VALKEY_PORT ? Number(VALKEY_PORT) + slot : (probe.address() as AddressInfo).port;
  probe.close();
  const address = `${VALKEY_HOST}:${port}`;
  // `setpriv` ends the server when the agent dies. `detached` keeps Ctrl-C from ending it before the hand-over.
  const command = ['--pdeathsig', 'KILL', VALKEY_SERVER, '-'];
  const server = spawn('setpriv', command, { cwd: directory, detached: true, stdio: ['pipe', 'ignore', 2] });
  const exited = once(server, 'exit');
  const kill = () => (server.kill('SIGKILL'), exited);
  // Nobody can listen on port 0. A replica of it takes no writes and feeds no followers.
  server.stdin?.on('error', () => {}).end(`replicaof 127.0.0.1 0
    bind ${VALKEY_HOST}\n port ${port}\n masteruser agent\n masterauth ${password}
    user agent on >${password} ~* &* +@all\n user default off ~* &* +@all
    appendonly yes\n appendfsync always\n save ""\n logfile server.log\n loglevel warning
    replica-announce-ip ${name}.${VALKEY_HOST}\n repl-diskless-sync no`);
  for (let info = ''; field(info, 'process_id') !== `${server.pid}` || field(info, 'loading') !== '0';) {
    if (signal.aborted) await kill();
    if (await Promise.race([exited, sleep(20)]))
      throw new Error(`${VALKEY_SERVER} has ended in ${directory}`);
    info = await infoOf(address);
    onProgress(Number(field(info, 'loading_loaded_bytes') ?? 0));
  }
  const db = connect(address);
  // The server replays its file with the rights of this user, so they are cut only now.
  await db.call('ACL', 'SETUSER', 'default', 'reset', 'on', ...CLIENT);

  /** What `writesIn` said when the position last changed, and an offset that covers that change. */
  let [writes, end] = ['' as string | undefined, 0];
  async function changePosition(...change: string[]) {
    const [results, info] = await Promise.all([
      db.multi([change, ['info', 'persistence']]).exec(),
      db.info('replication'),
    ]);
    [writes, end] = [writesIn(String(results?.[1]?.[1])), Number(field(info, 'master_repl_offset'))];
  }

  /** Whether a follower has stored its snapshot. The key changes with each new leader and each snapshot. */
  const stored = new Map<string, boolean>();
  async function checkStored(key: string, follower: string, history?: string) {
    stored.set(key, false);
    const info = await infoOf(follower);
    if (isSynced(info) && field(info, 'master_replid') === history) stored.set(key, true);
    else setTimeout(() => stored.delete(key), 20);
  }

  return {
    address,
    async position(peer) {
      const read = (from: Valkey) => from.hmget(POSITION, 'epoch', 'end');
      const [epoch, end] = await (peer ? ask(peer.address, read) : read(db));
      return { epoch: Number(epoch), end: Number(end) };
    },
    standBy: () => Promise.all([db.replicaof('127.0.0.1', 0), db.client('KILL', 'TYPE', 'REPLICA')]),
    async lead(epoch) {
      while (!ON_DISK.test(await db.info())) await sleep(20);
      await Promise.all([db.replicaof('NO', 'ONE'), changePosition('hset', POSITION, 'epoch', `${epoch}`)]);
    },
    async follow(leader, { signal, onProgress }) {
      await db.call('REPLICAOF', leader.address.split(':'));
      for (let info; !isSynced((info = await db.info())); await sleep(20, null, { signal }))
        onProgress(Number(field(info, 'total_net_repl_input_bytes')));
    },
    async progress(awaited) {
      let info = await db.info('persistence', 'stats', 'replication');
      const hasWritten = writesIn(info) !== writes;
      if (hasWritten) await changePosition('hincrby', POSITION, 'end', '1');
      const haveAll = [...info.matchAll(FOLLOWER)].filter((follower) => Number(follower[4]) >= end);
      // WAIT asks the followers to acknowledge at once what this connection has written.
      if (awaited > haveAll.length)
        [, info] = await Promise.all([db.wait(awaited, 100), db.info('stats', 'replication')]);
      const history = field(info, 'master_replid');
      const followers: Record<string, number> = {};
      for (const [, name = '', host, port, offset] of info.matchAll(FOLLOWER)) {
        const key = `${name} ${history} ${field(info, 'sync_full')}`;
        // A follower that hangs must not hold up the answer.
        if (!stored.has(key)) await Promise.race([checkStored(key, `${host}:${port}`, history), sleep(50)]);
        if (stored.get(key)) followers[name] = Number(offset);
      }
      return { end, followers };
    },
    close: () => (db.disconnect(), kill()),
  };
}

// Shard n of `kv` has the port GATE_PORT + n. The address has the stream's name, so that no client of another stream uses it.
const gate = { host: GATE_HOST, firstPorts: { kv: Number(GATE_PORT) } };
const addresses = { kv: `${GATE_HOST}:${GATE_PORT}` };
const directory = EVENKEEL_DATA_DIR ?? id;
const host = await manageCopies({ id, clusterId, directory, addresses, gate, open });

if (process.env['EVENKEEL_CHECK'])
  createInterface(process.stdin).on('line', () => {
    console.log('serving', ...host.shards().map(({ shard, epoch }) => `${shard}=${epoch}`));
  });
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => void host.close());
process.exit((await host.stopped) === null ? 0 : 1);
