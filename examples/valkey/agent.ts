// Runs a Valkey or Redis server for each copy that the cluster gives this host, behind an HTTP gate.
// docs/guides/engines.md explains each part.
import { spawn } from 'node:child_process';
import { createHmac } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { createInterface } from 'node:readline';
import { json } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { EvenkeelError, manageCopies, type Copy, type NewCopy } from 'evenkeel/client';
import { Valkey } from 'iovalkey';

const { EVENKEEL_ID: id = 'h1', EVENKEEL_CLUSTER_ID: clusterId = 'dev', EVENKEEL_DATA_DIR } = process.env;
const { VALKEY_SERVER = 'valkey-server', VALKEY_HOST = '127.0.0.1', VALKEY_PORT } = process.env;
const { VALKEY_SECRET = '', GATE_HOST = '127.0.0.1' } = process.env;
if (VALKEY_SECRET === '') throw new Error('set VALKEY_SECRET to the same random text for all agents');
const POSITION = 'evenkeel:position';
const READS = /^(get|exists|hget|hgetall|lrange|llen|smembers)$/i;
const WRITES = /^(set|del|incr|incrby|hset|hdel|rpush|lpop|sadd|srem)$/i;
/** After a snapshot, a server may have its data only in memory until it has rewritten its append-only file. */
const ON_DISK = /aof_enabled:1\s+aof_rewrite_in_progress:0\s+aof_rewrite_scheduled:0.*bgrewrite_status:ok/s;
const FOLLOWER = /ip=(\w{32})\.([^,]+),port=(\d+),state=online,offset=(\d+)/g;

const field = (info: string, name: string) => new RegExp(`^${name}:(.*)`, 'm').exec(info)?.[1];
const isSynced = (info: string) => field(info, 'master_link_status') === 'up' && ON_DISK.test(info);
async function listen(server: Server, host: string): Promise<number> {
  await once(server.listen(0, host), 'listening');
  return (server.address() as AddressInfo).port;
}

async function open({ shard, directory, slot, name, signal, onProgress }: NewCopy) {
  // Each shard has its own password, so that no follower copies another shard's server on a reused port.
  const password = createHmac('sha256', VALKEY_SECRET).update(`${clusterId} ${shard}`).digest('hex');
  // A client never reconnects, since it would send its last write again.
  const options = { password, retryStrategy: () => null, enableReadyCheck: false, disconnectTimeout: 0 };
  const connect = (to: string, more = {}) => new Valkey(to, { ...options, ...more }).on('error', () => {});
  const ask = <T>(to: string, question: (db: Valkey) => Promise<T>) => {
    const peer = connect(to, { commandTimeout: 2_000 });
    return question(peer).finally(() => peer.disconnect());
  };
  const infoOf = (to: string) => ask(to, (peer) => peer.info()).catch(() => '');

  const probe = createServer();
  const port = VALKEY_PORT ? Number(VALKEY_PORT) + slot : await listen(probe, VALKEY_HOST);
  probe.close();
  const address = `${VALKEY_HOST}:${port}`;
  // `setpriv` ends the server when the agent dies. `detached` keeps Ctrl-C from ending it before the hand-over.
  const command = ['--pdeathsig', 'KILL', VALKEY_SERVER, '-'];
  const server = spawn('setpriv', command, { cwd: directory, detached: true, stdio: ['pipe', 'ignore', 2] });
  const exited = once(server, 'exit');
  const kill = () => (server.kill('SIGKILL'), exited);
  // Nobody can listen on port 0. A replica of it takes no writes and feeds no followers.
  server.stdin?.on('error', () => {}).end(`replicaof 127.0.0.1 0
    bind ${VALKEY_HOST}\n port ${port}\n requirepass ${password}\n masterauth ${password}
    appendonly yes\n appendfsync always\n save ""\n logfile server.log\n loglevel warning
    replica-announce-ip ${name}.${VALKEY_HOST}\n repl-diskless-sync no`);
  for (let info = ''; field(info, 'process_id') !== `${server.pid}` || field(info, 'loading') !== '0';) {
    if (signal.aborted) await kill();
    if (await Promise.race([exited, sleep(20)]))
      throw new Error(`${VALKEY_SERVER} has ended in ${directory}`);
    info = await infoOf(address);
    onProgress(Number(field(info, 'loading_loaded_bytes') ?? 0));
  }
  // WAIT blocks its connection, so the commands of clients have one of their own.
  const [db, data] = [connect(address), connect(address)];

  /** Whether a follower has stored its snapshot. The key changes with each new leader and each snapshot. */
  const stored = new Map<string, boolean>();
  async function checkStored(key: string, follower: string, history?: string) {
    stored.set(key, false);
    const info = await infoOf(follower);
    if (isSynced(info) && field(info, 'master_replid') === history) stored.set(key, true);
    else setTimeout(() => stored.delete(key), 20);
  }

  const copy: Copy = {
    address,
    async position(peer) {
      const read = (from: Valkey) => from.hmget(POSITION, 'epoch', 'end');
      const [epoch, end] = await (peer ? ask(peer.address, read) : read(db));
      return { epoch: Number(epoch), end: Number(end) };
    },
    standBy: () => Promise.all([db.replicaof('127.0.0.1', 0), db.client('KILL', 'TYPE', 'REPLICA')]),
    async lead(epoch) {
      while (!ON_DISK.test(await db.info())) await sleep(20);
      await Promise.all([db.replicaof('NO', 'ONE'), db.hset(POSITION, 'epoch', epoch)]);
    },
    async follow(leader, { signal, onProgress }) {
      await db.call('REPLICAOF', leader.address.split(':'));
      for (let info; !isSynced((info = await db.info())); await sleep(20, null, { signal }))
        onProgress(Number(field(info, 'total_net_repl_input_bytes')));
    },
    async progress(awaited) {
      const end = Number(field(await db.info('replication'), 'master_repl_offset'));
      // WAIT asks the followers to acknowledge at once, but only what its own connection has sent them.
      if (awaited > 0) await Promise.all([db.publish(POSITION, ''), db.wait(awaited, 100)]);
      const info = await db.info('stats', 'replication');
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
    close: () => (db.disconnect(), data.disconnect(), kill()),
  };
  async function execute([verb = '', ...values]: string[]) {
    const transaction = data.multi().call(verb, values);
    if (WRITES.test(verb)) transaction.hincrby(POSITION, 'end', 1);
    const [error, result] = (await transaction.exec())?.[0] ?? [];
    return error ? { error: error.message } : { result };
  }
  return { ...copy, execute };
}

const isAllowed = (command: unknown): command is string[] =>
  Array.isArray(command) &&
  command.every((word) => typeof word === 'string' && word !== POSITION) &&
  [READS, WRITES].some((verbs) => verbs.test(command[0]));

// The gate takes `POST /stream:kv/3`, which is a shard's id, with a body such as ["INCR", "visits"].
async function pass(request: IncomingMessage, response: ServerResponse) {
  const answer = (status: number, body: object) => void response.writeHead(status).end(JSON.stringify(body));
  const { 'content-type': type, 'content-length': bytes } = request.headers;
  const command = type === 'application/json' && Number(bytes) < 1e6 && (await json(request).catch(() => {}));
  if (!isAllowed(command)) return answer(400, { error: 'send an allowed command as a JSON list of strings' });
  try {
    answer(200, await host.run({ shardId: request.url?.slice(1) ?? '' }, (copy) => copy.execute(command)));
  } catch (error) {
    // After status 421 the router sends the command again, so that status must mean that nothing was done.
    const isElsewhere = error instanceof EvenkeelError && error.code === 'unavailable';
    answer(isElsewhere ? 421 : 503, { error: String(error) });
  }
}
const gate = createServer((request, response) => void pass(request, response));
const addresses = { data: `http://${GATE_HOST}:${await listen(gate, GATE_HOST)}` };
const directory = EVENKEEL_DATA_DIR ?? id;
const host = await manageCopies({ id, clusterId, directory, addresses, open });

if (process.env['EVENKEEL_CHECK'])
  createInterface(process.stdin).on('line', () => {
    console.log('serving', ...host.shards().map(({ shard, epoch }) => `${shard}=${epoch}`));
  });
for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => void host.close());
process.exit((await host.stopped) === null ? 0 : 1);
