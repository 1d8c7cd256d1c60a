import { beforeEach, describe, expect, it } from 'vitest';
import { mintToken, OPEN_ACCESS } from '../../../src/access/index.ts';
import { MAX_IDS } from '../../../src/access/id-prefix.ts';
import { REGISTRATIONS } from '../../../src/access/quota.ts';
import { REQUEST_BURST } from '../../../src/access/throttle.ts';
import { LAST_USE_STEP_MS } from '../../../src/access/token-keeper.ts';
import type { Command } from '../../../src/command/index.ts';
import { createSystemRandom } from '../../../src/platform/random.ts';
import { JSON_SUBPROTOCOL } from '../../../src/protocol/index.ts';
import { LOGIN_TIMEOUT_MS } from '../../../src/wire/guarded-connection.ts';
import { CLUSTER_VERSIONS } from '../../../src/version.ts';
import { registration, verdictOf, type Said } from '../../support/clients/raw-clients.ts';
import type { ServerLife } from '../../support/worlds/server-life.ts';
import { ServerWorld } from '../../support/worlds/server-world.ts';

// Whole nodes in virtual time, for what depends on a clock.
const random = createSystemRandom();
const bootstrap = mintToken(random);
const access = { ...OPEN_ACCESS, mode: 'require', adminVerifierFile: 'etc/admin.verifier' } as const;
const OWN = { broker: 'b1', storeId: 's' };
let servers: ServerWorld;
let lives: ServerLife[];
let leader: ServerLife;
let follower: string;

beforeEach(async () => {
  servers = new ServerWorld();
  lives = [];
  for (const id of ['n1', 'n2', 'n3']) {
    const disk = servers.disk(id).diskOf(servers.process(id));
    await servers.outcome(disk.makeDirectory('etc'));
    await servers.outcome(disk.replaceFile(access.adminVerifierFile, Buffer.from(bootstrap.verifier)));
    lives.push(servers.begin(id, { access }));
  }
  await servers.until('the first token', () => lives.every(({ node }) => node?.node.state.tokens.size === 1));
  leader = servers.leader(lives)!;
  await servers.until('the rise', () => leader.running.node.state.clusterVersion === CLUSTER_VERSIONS.max);
  follower = lives.find((life) => life !== leader)!.process.host;
});

const propose = (command: Command): Promise<unknown> =>
  servers.outcome(leader.running.node.propose(command, { deadlineMs: 5_000 }));

async function create(name: string, role: string): Promise<{ id: string; token: string }> {
  const { id, token, verifier } = mintToken(random);
  await propose({
    type: 'createToken',
    token: {
      id,
      name,
      role,
      verifier,
      bootstrap: false,
      createdBy: 'test',
      createdAtMs: 0,
      expiresAtMs: null,
    },
  });
  return { id, token };
}

/** Opens a connection that keeps the verdicts of its answers, and its close code. */
async function dial(node: string, token?: string, path = '/broker') {
  const options = {
    path,
    maxPayloadBytes: 2 ** 20,
    timeoutMs: 1_000,
    ...(path === '/broker' && { subprotocol: JSON_SUBPROTOCOL }),
  };
  const connection = await servers.outcome(
    servers.network.netOf(servers.process('client')).connect(`${node}:7401`, options),
  );
  const verdicts: string[] = [];
  const line = {
    verdicts,
    closed: 0,
    send: (type: string, fields: object = {}) =>
      connection.send(JSON.stringify({ id: 1, type, token, ...fields })),
    async ask(type: string, fields: object = {}): Promise<string | undefined> {
      line.send(type, fields);
      await servers.until('an answer', () => verdicts.length > 0 || line.closed !== 0);
      return verdicts.shift();
    },
  };
  connection.onClose = (code) => (line.closed = code);
  connection.onMessage = (frame) => {
    const said = JSON.parse(String(frame)) as Said;
    if ('id' in said) verdicts.push(verdictOf(said));
  };
  return line;
}

function isolate(node: string, cut: boolean): void {
  for (const { process } of lives) {
    servers.network.setCut(node, process.host, cut);
    servers.network.setCut(process.host, node, cut);
  }
}

describe('a token', () => {
  it('for a prefix serves a stated number of ids at once', async () => {
    const { token } = await create('carts', 'broker:carts-*@carts');
    const ask = async (n: number) =>
      (await dial(follower, token)).ask('lastStart', { broker: `carts-${n}`, storeId: 's' });
    const verdicts = new Set<unknown>();
    for (let n = 0; n < MAX_IDS; n++) verdicts.add(await ask(n));
    expect([...verdicts, await ask(MAX_IDS), await ask(0)]).toEqual(['ok', 'overloaded', 'ok']);
  });

  it('loses its connections on every node within a second of its revocation', async () => {
    const { token } = await create('ann', 'view');
    const lines = [await dial('n1', token), await dial('n2', token), await dial('n3', token)];
    for (const line of lines) expect(await line.ask('watch')).toBe('ok');
    const fromMs = servers.world.nowMs;
    await propose({ type: 'revokeToken', name: 'ann' });
    await servers.until('their end', () => lines.every(({ closed }) => closed === 1008));
    expect(servers.world.nowMs - fromMs).toBeLessThan(1_000);
  });

  it('that a node has not heard of yet is not called wrong', async () => {
    isolate(follower, true);
    const { token } = await create('ann', 'view');
    expect(await (await dial(follower, token)).ask('watch')).toBe('unavailable');
  });

  it('that was revoked while a node was cut off writes nothing through it when it returns', async () => {
    const line = await dial(follower, (await create('b1', 'broker:b1')).token);
    expect(await line.ask('lastStart', OWN)).toBe('ok');
    isolate(follower, true);
    await propose({ type: 'revokeToken', name: 'b1' });
    await servers.advance(2_500);
    line.send('register', registration('b1'));
    await servers.advance(100);
    isolate(follower, false);
    await servers.until('its end', () => line.closed !== 0);
    expect([line.verdicts, leader.running.node.state.brokers.size]).toEqual([['unauthenticated'], 0]);
  });

  it('has its last use in the state, for one entry a minute', async () => {
    const { id, token } = await create('b1', 'broker:b1');
    const { state } = leader.running.node;
    const [line, before] = [await dial(follower, token), leader.running.raft.status().lastIndex];
    for (let n = 0; n < 8; n++) {
      await line.ask('lastStart', OWN);
      await servers.advance(10_000);
    }
    expect(leader.process.clock.wallNow() - state.tokens.get(id)!.lastUsedAtMs!).toBeLessThan(
      LAST_USE_STEP_MS,
    );
    expect(state.appliedIndex - before).toBe(2);
  });

  it('of the options stays revoked when its node restarts', async () => {
    expect(await (await dial(follower, bootstrap.token)).ask('watch')).toBe('ok');
    await propose({ type: 'revokeToken', name: `bootstrap-${bootstrap.id}` });
    servers.kill(lives.find(({ process }) => process.host === follower)!);
    servers.begin(follower, { access });
    await servers.advance(12_000);
    expect(await (await dial(follower, bootstrap.token)).ask('watch')).toBe('unauthenticated');
  });
});

it('a silent connection is closed unless it has a principal', async () => {
  const lines = [await dial('n1'), await dial('n1', undefined, '/rpc'), await dial('n1', bootstrap.token)];
  await lines[2]!.ask('watch');
  await servers.advance(LOGIN_TIMEOUT_MS + 100);
  expect(lines.map(({ closed }) => closed)).toEqual([1008, 1008, 0]);
});

it("a flood runs at its principal's pace over all its connections, and others do not wait", async () => {
  const { token } = await create('b1', 'broker:b1');
  const floods = [await dial(follower, token), await dial(follower, token)];
  for (const line of floods) for (let n = 0; n < 1_000; n++) line.send('unwatch', { watchId: 1 });
  const answered = (): number => floods.flatMap(({ verdicts }) => verdicts).length;
  await servers.advance(1_000);
  expect(answered()).toBeGreaterThan(1_000);
  expect(answered()).toBeLessThanOrEqual(REQUEST_BURST + 1_000);
  expect(await (await dial(follower, bootstrap.token)).ask('watch')).toBe('ok');
  expect(answered()).toBeLessThan(1_400);
  await servers.until('the rest', () => answered() === 2_000);
});

it('watches that start in the past use up the pace faster', async () => {
  const { node } = leader.running;
  await servers.outcome(
    Promise.all(
      Array.from({ length: 1_000 }, (_, n) =>
        node.propose(
          { type: 'setPolicy', expectedRevision: null, patch: { restoreAfterMs: n } },
          { deadlineMs: 5_000 },
        ),
      ),
    ),
  );
  const line = await dial(leader.process.host, bootstrap.token);
  for (let n = 0; n < 16; n++) line.send('watch', { fromRevision: 0 });
  await servers.advance(500);
  expect(line.verdicts).toHaveLength(8);
});

it('a broker that registers again and again is refused for a while', async () => {
  const line = await dial(follower, (await create('b1', 'broker:b1')).token);
  for (let n = 0; n < REGISTRATIONS.burst; n++)
    expect(await line.ask('register', registration('b1'))).toBe('ok');
  expect(await line.ask('register', registration('b1'))).toBe('overloaded');
  expect(await line.ask('register', { ...registration('b1'), incarnation: REGISTRATIONS.burst })).toBe('ok');
  await servers.advance(2_000);
  expect(await line.ask('register', registration('b1'))).toBe('ok');
});

it('a node takes over a new first admin token without a restart, and outlasts a damaged file', async () => {
  const disk = servers.disk(follower).diskOf(servers.process(follower));
  const write = (text: string) =>
    servers.outcome(disk.replaceFile(access.adminVerifierFile, Buffer.from(text)));
  const { tokens } = leader.running.node.state;
  await write('half written');
  await servers.advance(11_000);
  expect(tokens.size).toBe(1);
  const next = mintToken(random);
  await write(next.verifier);
  await servers.advance(11_000);
  expect(tokens.get(next.id)).toMatchObject({ role: 'admin', verifier: next.verifier });
});
