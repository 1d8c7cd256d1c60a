// Runs the agent of examples/valkey with real nodes and servers. `VALKEY_SERVER` chooses the server.
import { spawn, spawnSync } from 'node:child_process';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Valkey } from 'iovalkey';
import { beforeEach, expect, it, onTestFinished } from 'vitest';
import { freePorts, Process, until } from '../support/processes/cluster.ts';
import { needs, lacksProgram } from '../support/processes/installed.ts';
import { Link, throughLinks } from '../support/processes/link.ts';
import { isRunning } from '../support/processes/sidecars.ts';
import { EXAMPLE, PASSWORD, SERVER, Traffic, ValkeyHosts } from '../support/processes/valkey.ts';

const PYTHON = '/usr/bin/python3';

beforeEach((context) => {
  if (SERVER === undefined) lacksProgram(context, 'neither valkey-server nor redis-server is installed');
  needs(context, 'setpriv');
});

async function start(ids: readonly string[], how = {}): Promise<ValkeyHosts> {
  const hosts = await ValkeyHosts.start();
  onTestFinished(() => hosts.stop());
  await hosts.cli('placement policy settle=1s');
  await hosts.join(ids, how);
  return hosts;
}

it('loses and doubles no acknowledged write, whatever happens to the hosts', async () => {
  const hosts = await start(['h1', 'h2', 'h3']);
  const { cluster } = hosts;
  await hosts.create('kv', 4);
  const traffic = new Traffic(hosts, 4);
  onTestFinished(() => traffic.stop());
  const figures: string[] = [];
  const leader = async (): Promise<string> => (await hosts.shards())[0]?.leader ?? '';

  async function step(name: string, act: () => Promise<unknown>): Promise<void> {
    await act();
    await hosts.settled(name);
    await traffic.flows();
    figures.push(`${name}: ${traffic.takeFigures()}`);
    expect(await traffic.faults(), name).toEqual([]);
  }

  await step('no fault', () => sleep(3_000));
  await step('hand-overs', async () => {
    for (let round = 0; round < 6; round++) {
      const { shard = '', leader: from, inSync = [] } = (await hosts.shards())[round % 4] ?? {};
      await hosts.cli(`move start ${shard} --to ${inSync.find((id) => id !== from)} --replace --wait`);
      await hosts.settled('a hand-over');
    }
  });
  await step('a deploy', async () => {
    for (const id of ['h1', 'h2', 'h3']) {
      expect(await hosts.agent(id).kill('SIGTERM')).toEqual({ code: 0, signal: null });
      hosts.startAgent(id);
      await traffic.flows();
      await hosts.settled(`the restart of ${id}`);
    }
  });
  // A client that sent these again would double them.
  expect(await traffic.takeUnanswered(), 'writes that a planned hand-over has left unanswered').toEqual([]);
  await step('a join', async () => {
    hosts.startAgent('h4');
    await until(
      'a shard on h4',
      async () => (await hosts.shards()).some((row) => row.leader === 'h4'),
      120_000,
    );
  });
  await step('a drain', async () => {
    await hosts.cli('broker drain h1 --wait');
    await until('the servers of h1 to end', async () => hosts.serversOf('h1').length === 0);
    expect(await hosts.agent('h1').kill('SIGTERM')).toEqual({ code: 0, signal: null });
  });
  await step('kill -9 of a server', async () => {
    const pid = await hosts.leadingServer('kv', 4);
    process.kill(pid, 'SIGKILL');
    await until('the server to end', async () => !isRunning(pid));
    await traffic.flows();
  });
  await step('kill -9 of a host', async () => {
    const id = await leader();
    const servers = hosts.serversOf(id);
    expect(servers).not.toEqual([]);
    await hosts.agent(id).kill('SIGKILL');
    await until('its servers to end with it', async () => !servers.some(isRunning));
    await traffic.flows();
    hosts.startAgent(id);
  });
  await step('a frozen agent', async () => {
    const id = await leader();
    hosts.agent(id).child.kill('SIGSTOP');
    await until('another leader', async () => (await leader()) !== id);
    await traffic.flows();
    hosts.agent(id).child.kill('SIGCONT');
  });
  await step('an agent that is cut off from the nodes', async () => {
    const id = await leader();
    const links = await Promise.all(
      [0, 1, 2].map((n) => Link.open(Number(cluster.address(n).split(':')[1]))),
    );
    onTestFinished(() => links.forEach((link) => link.close()));
    const through = throughLinks(links);
    await hosts.agent(id).kill('SIGTERM');
    hosts.startAgent(id, through);
    const leads = async () =>
      (await hosts.shards()).some((row) => row.leader === id && row.state === 'active');
    await until('its leaderships to return', leads, 120_000);
    await traffic.flows();
    for (const link of links) link.cut();
    await until('other leaders', async () => !(await leads()));
    await traffic.flows();
    for (const link of links) link.mend();
  });
  await step('an empty disk', async () => {
    const id = await leader();
    await hosts.agent(id).kill('SIGKILL');
    rmSync(join(cluster.directory, id), { recursive: true, maxRetries: 10 });
    hosts.startAgent(id);
    await traffic.flows();
  });
  await step('a restart of everything', async () => {
    const ids = ['h2', 'h3', 'h4'];
    await Promise.all([
      ...ids.map((id) => hosts.agent(id).kill()),
      ...[0, 1, 2].map((n) => cluster.killNode(n)),
    ]);
    await Promise.all([0, 1, 2].map((node) => cluster.startNode(node)));
    for (const id of ids) hosts.startAgent(id);
    await traffic.flows();
  });
  console.log([SERVER, ...figures].join('\n'));
});

it('loses no acknowledged write, and goes on, if links between the hosts are cut', async () => {
  const hosts = await start(['h1', 'h2', 'h3'], { throughRelays: true });
  await hosts.create('kv', 1);
  const traffic = new Traffic(hosts, 1);
  onTestFinished(() => traffic.stop());
  const row = async () => (await hosts.shards())[0]!;
  const { leader, replicas } = await row();
  const followers = replicas.filter((id) => id !== leader);
  const figures: string[] = [];

  /** Cuts the leader from these hosts until the row shows a reaction. Valkey itself would give a link up only after 60 s. */
  async function cut(name: string, others: readonly string[], hasReacted: () => Promise<boolean>) {
    await traffic.flows();
    traffic.takeFigures();
    for (const other of others) hosts.links.cut(leader, other);
    await until(`a reaction to ${name}`, hasReacted, 45_000);
    await traffic.flows();
    await sleep(5_000);
    await traffic.flows();
    const outcome = { pauseMs: traffic.longestPauseMs, leader: (await row()).leader };
    figures.push(`${name}: ${traffic.takeFigures()}`);
    hosts.links.heal();
    await hosts.settled(name);
    expect(await traffic.faults(), name).toEqual([]);
    return outcome;
  }

  const one = await cut(
    'a silent follower',
    followers.slice(0, 1),
    async () => (await row()).inSync.length === 2,
  );
  expect(one.leader).toBe(leader);
  expect(one.pauseMs).toBeLessThan(5_000);
  const both = await cut(
    'a leader cut from both followers',
    followers,
    async () => (await row()).leader !== leader,
  );
  expect(followers).toContain(both.leader);
  expect(both.pauseMs).toBeLessThan(30_000);
  console.log([SERVER, ...figures].join('\n'));
});

it('acknowledges no write while a follower has its snapshot only in memory', async () => {
  const hosts = await start(['h1', 'h2']);
  await hosts.create('kv', 1, '--replication-factor 2 --min-in-sync 2');
  await hosts.call(['SET', 'key', 'old']);
  const [{ copyAddress = '' } = {}] = hosts.router.route('kv', 'key')?.followers ?? [];
  const follower = hosts.connect('kv', copyAddress);
  const { copyAddress: leaderAddress = '' } = hosts.router.route('kv', 'key') ?? {};

  // The follower's rewrite of its append-only file now takes a quarter of an hour for each key.
  await follower.config('SET', 'rdb-key-save-delay', 1e9);
  // Valkey 9.1 would otherwise take the snapshot's file for its append-only file, and rewrite nothing.
  await follower.config('SET', 'aof-use-rdb-preamble', 'no');
  try {
    // As a primary it begins a history of its own, so it needs a snapshot when it follows again.
    await follower.multi().replicaof('NO', 'ONE').call('REPLICAOF', leaderAddress.split(':')).exec();
    await until('the rewrite', async () => (await follower.info()).includes('aof_rewrite_in_progress:1'));
    let outcome = 'waits';
    hosts.call(['SET', 'key', 'new']).then(
      () => (outcome = 'acknowledged'),
      () => (outcome = 'refused'),
    );
    // On a slow machine the follower is out of sync by now, and the write is refused.
    await until(
      'the write to be copied',
      async () => outcome !== 'waits' || (await follower.get('key')) === 'new',
    );
    await sleep(2_000);
    expect(outcome).not.toBe('acknowledged');
  } finally {
    // Switching the file off ends the process that rewrites it.
    await follower.config('SET', 'rdb-key-save-delay', 0, 'appendonly', 'no');
  }
  await follower.config('SET', 'appendonly', 'yes');
  await until('writes again', async () => (await hosts.call(['SET', 'key', 'newer'])) === 'OK');
});

it('runs no write of an open connection once too few copies are in sync', async () => {
  const hosts = await start(['h1', 'h2', 'h3']);
  await hosts.create('kv', 1);
  const { leader, copyAddress } = hosts.router.route('kv', 'key')!;
  const client = hosts.client(hosts.gateOf('key'));
  onTestFinished(() => client.disconnect());
  expect(await client.incr('key')).toBe(1);
  for (const id of ['h1', 'h2', 'h3']) if (id !== leader) await hosts.agent(id).kill('SIGTERM');
  await until('a refusal', () =>
    hosts.call(['GET', 'key']).then(
      () => false,
      () => true,
    ),
  );
  await expect(client.incr('key')).rejects.toThrow('Connection is closed');
  expect(await hosts.connect('kv', copyAddress!).get('key')).toBe('1');
});

it('keeps clients from what could harm a copy, and from the servers of other shards', async () => {
  const hosts = await start(['h1', 'h2']);
  for (const name of ['kv', 'other']) await hosts.create(name, 1, '--replication-factor 2');
  for (const key of ['name', '', 'e', 'evenkeel:', 'evenkeel:positions', 'evenkeel:positioN'])
    expect(await hosts.call(['SET', key, 'kv']), key).toBe('OK');
  for (const command of [
    ['REPLICAOF', 'NO', 'ONE'],
    ['FAILOVER'],
    ['CONFIG', 'SET', 'appendonly', 'no'],
    ['CLIENT', 'PAUSE', '1000'],
    ['FLUSHALL', 'SYNC'],
    ['SWAPDB', '0', '1'],
    ['HSET', 'evenkeel:position', 'end', '0'],
    ['DEL', 'name', 'evenkeel:position'],
    ['RENAME', 'name', 'evenkeel:position'],
    ['EVAL', 'return redis.call("DEL", "evenkeel:position")', '0'],
  ])
    await expect(hosts.call(command), String(command)).rejects.toThrow(/NOPERM|can't access|no permissions/i);
  expect(await hosts.call(['GET', 'name'])).toBe('kv');

  const stranger = new Valkey(hosts.gateOf('name'), { enableReadyCheck: false, retryStrategy: () => null });
  onTestFinished(() => stranger.disconnect());
  await expect(stranger.set('name', 'x')).rejects.toThrow('NOAUTH');
  await expect(stranger.auth('agent', PASSWORD)).rejects.toThrow('WRONGPASS');
  await expect(stranger.auth('agent', hosts.passwordOf('other'))).rejects.toThrow('WRONGPASS');
  expect(await stranger.auth(PASSWORD)).toBe('OK');
});

it('raises the position with every acknowledged write, and with no read', async () => {
  const hosts = await start(['h1', 'h2']);
  await hosts.create('kv', 1, '--replication-factor 2');
  const [{ copyAddress = '' } = {}] = hosts.router.route('kv', 'key')?.followers ?? [];
  const follower = hosts.connect('kv', copyAddress);
  const positionAfter = async (...command: string[]) => {
    await hosts.call(command);
    return Number(await follower.hget('evenkeel:position', 'end'));
  };
  const first = await positionAfter('INCR', 'key');
  const second = await positionAfter('INCR', 'key');
  expect(second).toBeGreaterThan(first);
  expect(await positionAfter('GET', 'key')).toBe(second);
});

it('loads a file whose transactions change the position, which clients may not', async () => {
  const ids = ['h1', 'h2'];
  const hosts = await start(ids);
  await hosts.create('kv', 1, '--replication-factor 2');
  const server = hosts.connect('kv', hosts.router.route('kv', 'key')?.copyAddress ?? '');
  await server.multi().set('key', 'kept').hincrby('evenkeel:position', 'end', 1).exec();
  await Promise.all(ids.map((id) => hosts.agent(id).kill('SIGKILL')));
  for (const id of ids) hosts.startAgent(id);
  expect(await until('a read', async () => [await hosts.call(['GET', 'key'])])).toEqual(['kept']);
});

it('passes broker check', async () => {
  const agent = [process.execPath, join(EXAMPLE, 'agent.ts')];
  const env = { VALKEY_SERVER: SERVER ?? '', VALKEY_SECRET: 'for the check', VALKEY_PASSWORD: PASSWORD };
  const check = new Process(['broker', 'check', '--step-timeout', '60s', '--', ...agent], env);
  await check.exited;
  expect(check.stdout + check.stderr).toContain('no rule was broken');
});

it('starts a cluster with one command, on which the stock clients count', async (context) => {
  if (spawnSync(PYTHON, ['-c', 'import redis']).status !== 0)
    lacksProgram(context, 'redis-py is not installed');
  const [NODE_PORT = '', PEER_PORT = ''] = (await freePorts(2)).map(String);
  const ports = { NODE_PORT, PEER_PORT, GATE_PORT: '9700' };
  const cluster = new Process([], ports, join(EXAMPLE, 'cluster.ts'));
  onTestFinished(async () => void (await cluster.kill('SIGTERM')));
  await cluster.line(/^ready/);
  expect(cluster.stderr).not.toContain('warning');
  const advice = (await cluster.line(/^try: /)).slice('try: '.length);
  expect(spawnSync(advice, { shell: true, encoding: 'utf8' }).stdout).toBe('1\n');

  const env = { ...process.env, EVENKEEL_ENDPOINTS: `127.0.0.1:${NODE_PORT}`, VALKEY_PASSWORD: 'example' };
  const client = spawn(PYTHON, [join(EXAMPLE, 'client.py')], { env, stdio: ['ignore', 'pipe', 'inherit'] });
  onTestFinished(() => void client.kill());
  let output = '';
  client.stdout.on('data', (text) => (output += text));
  const allReach = (count: number) => async () =>
    output.match(new RegExp(`^visitor-\\d ${count}$`, 'gm'))?.length === 10;
  await until('a count of every key', allReach(1));
  process.kill(Number(/h1 is process (\d+)/.exec(cluster.stdout)?.[1]), 'SIGTERM');
  await until('further counts without h1', allReach(4));
});
