import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { RPC_METHODS } from '../../../src/wire/index.ts';
import { TestAuthority, writeKeys } from '../../support/certificates.ts';
import { allCommands, runCli } from '../../support/worlds/cli.ts';
import { createIssuer, ISSUED } from '../../support/fakes/issuer.ts';
import {
  http,
  Line,
  registration,
  verdictOf,
  type Login,
  type Said,
} from '../../support/clients/raw-clients.ts';
import { SecuredNodes } from '../../support/worlds/secured-nodes.ts';
import { assignment, importedBroker, replicated } from '../../support/rows.ts';
import { importOf } from '../apply/harness.ts';

/** Which rows of the page each role may use. Written down here, so that the test does not ask the code. */
const MAY: Readonly<Record<string, readonly string[]>> = {
  stranger: ['open'],
  none: ['open'],
  view: ['open', 'any', 'view'],
  operate: ['open', 'any', 'view', 'operate'],
  admin: ['open', 'any', 'view', 'operate', 'admin'],
  'broker:b1': ['open', 'any', 'broker'],
};

const read = (path: string): string => readFileSync(join(import.meta.dirname, '../../..', path), 'utf8');

/** Returns the rows of the table of docs/reference/api.md whose first column has this head. */
function rowsOf(head: string): string[][] {
  const found = read('docs/reference/api.md')
    .split('\n\n')
    .find((block) => block.startsWith(`| ${head} | role |`));
  return found!
    .split('\n')
    .slice(2)
    .map((row) =>
      row
        .replaceAll(/`|\[(?=`)|\]\(#\w+\)/g, '')
        .slice(2, -2)
        .split(' | '),
    );
}

const BROKER_FIELDS: Readonly<Record<string, object>> = {
  register: { ...registration('b1'), incarnation: 9 },
  lastStart: { broker: 'b1', storeId: 's' },
  replaced: { broker: 'b1', storeId: 's', copies: [] },
  inventory: { broker: 'b1', storeId: 's', brokers: [], resources: [], copies: [] },
  'watch (own shards)': { filter: { broker: 'b1' } },
  'watch (routes of services)': { filter: { resources: ['stream:jobs'] } },
  extendWatch: { watchId: 99, resources: ['stream:s'] },
  'extendWatch (routes of services)': { watchId: 99, resources: ['stream:jobs'] },
  unwatch: { watchId: 99 },
  shutdown: { incarnation: 1, step: 'stopping' },
  resolve: { resource: 'stream:s', shard: 0 },
};

type Open = (path: '/rpc' | '/broker') => Line;
interface Probe {
  readonly what: string;
  readonly need: string;
  /** The verdicts of a request that gets past the guard. None of the requests changes the state. */
  readonly passed: readonly string[];
  send(login: Login, open: Open): Promise<Said>;
}

function probes(address: string): Probe[] {
  const params = { deadlineMs: 0 };
  const methods = rowsOf('method').flatMap(([method = '', need = '', route = '']): Probe[] => {
    const row = { need, passed: ['invalid_argument'] };
    const line = `${route.replaceAll(/\{\w+\}/g, '1')}?deadlineMs=0`;
    return [
      { ...row, what: `socket ${method}`, send: (_, open) => open('/rpc').call(method, params) },
      {
        ...row,
        what: `post ${method}`,
        send: (login) => http(address, 'POST /rpc', login, { jsonrpc: '2.0', id: 1, method, params }),
      },
      ...(route.includes(' /v1')
        ? [{ ...row, what: route, send: (login: Login) => http(address, line, login) }]
        : []),
    ];
  });
  const paths = rowsOf('path').map(([what = '', need = '']): Probe => ({
    what,
    need,
    passed: ['ok'],
    send: (login) => http(address, `GET ${what}`, login),
  }));
  const requests = rowsOf("broker's request").map(([what = '', need = '']): Probe => ({
    what,
    need,
    passed: ['ok', 'must_register', 'not_found', 'wrong_cluster'],
    send: (_, open) =>
      open('/broker').request(what.split(' ')[0]!, BROKER_FIELDS[what] ?? { incarnation: 9, shards: [] }),
  }));
  return [...methods, ...paths, ...requests];
}

const cluster = new SecuredNodes();
const callers: [who: string, role: string, login: Login][] = [];

beforeAll(async () => {
  const [authority, issuer, forger] = await Promise.all([
    TestAuthority.create(),
    createIssuer(),
    createIssuer(),
  ]);
  const [tlsDir, jwtKeys] = [join(cluster.directory, 'tls'), join(cluster.directory, 'keys.json')];
  const member = await authority.issue('member/n1');
  writeKeys(tlsDir, member);
  writeFileSync(jwtKeys, issuer.keys);
  await cluster.start(1, {
    tlsDir,
    clientTls: 'accept',
    jwtKeys,
    jwtIssuer: ISSUED.iss,
    jwtAudience: ISSUED.aud,
    maxRequestsPerSecond: '0',
  });
  for (const role of ['view', 'operate', 'admin', 'broker:b1']) {
    const name = role === 'broker:b1' ? 'broker/b1' : `${role}/ann`;
    callers.push(
      ['token', role, await cluster.token(name.replace('/', '-'), role)],
      ['certificate', role, { keys: await authority.issue(name) }],
      ['JWT', role, { token: await issuer.sign({ sub: name, roles: [role] }) }],
    );
  }
  callers.push(
    ['JWT', 'none', { token: await issuer.sign({ roles: ['root'] }) }],
    ['no credentials', 'stranger', {}],
    ['wrong secret', 'stranger', { token: `evk_${cluster.bootstrap.id}_${'0'.repeat(64)}` }],
    ['revoked token', 'stranger', await cluster.token('revoked', 'admin')],
    ['expired token', 'stranger', await cluster.token('expired', 'admin', 1_000)],
    ['forged JWT', 'stranger', { token: await forger.sign({ roles: ['admin'] }) }],
    ["member's certificate", 'stranger', { keys: member }],
  );
  await cluster.admin.call('security.token.revoke', { name: 'revoked' });
  const constraints = { brokers: { 'evenkeel/worker/stream:jobs': '1' } };
  await cluster.admin.call('resource.create', { name: 'jobs', shards: 1, durable: false, constraints });
  cluster.aheadMs = 1_000;
}, 60_000);
afterAll(() => cluster.stop());

/** Returns what is wrong with one cell, or `null`. */
function problemOf({ what, need, passed }: Probe, role: string, said: Said): string | null {
  const verdict = verdictOf(said);
  // For everybody but b1, a watch of b1's shards is an ordinary watch.
  const needed = what === 'watch (own shards)' && role !== 'broker:b1' ? 'view' : need;
  if (MAY[role]!.includes(needed)) return passed.includes(verdict) ? null : `${verdict}, but it may`;
  if (role === 'stranger') return verdict === 'unauthenticated' ? null : verdict;
  const missing = (said.error?.data?.role ?? said.error?.role)?.replace(':b1', '');
  return verdict === 'permission_denied' && missing === needed ? null : `${verdict}, missing ${missing}`;
}

it('every principal gets for every request on every surface what docs/reference/api.md says', async ({
  annotate,
}) => {
  const all = probes(cluster.address());
  expect(rowsOf('method')).toHaveLength(RPC_METHODS.length);
  const wrong: string[] = [];
  const walkRow = async ([who, role, login]: (typeof callers)[number]): Promise<void> => {
    const lines = new Map<string, Line>();
    const open: Open = (path) => {
      if (role === 'stranger' || !lines.has(path)) lines.set(path, new Line(cluster.address(), path, login));
      return lines.get(path)!;
    };
    const walk = async (probe: Probe): Promise<void> => {
      const problem = problemOf(probe, role, await probe.send(login, open));
      if (problem !== null) wrong.push(`${who} (${role}), ${probe.what}: ${problem}`);
    };
    // Each refusal of a stranger is delayed.
    if (role === 'stranger') await Promise.all(all.map(walk));
    else for (const probe of all) await walk(probe);
  };
  const lanes = [0, 1, 2].map((lane) => callers.filter((_, n) => n % 3 === lane));
  await Promise.all(
    lanes.map(async (lane) => {
      for (const caller of lane) await walkRow(caller);
    }),
  );
  expect(wrong).toEqual([]);
  await annotate(`${callers.length} principals, ${all.length} requests`);
}, 180_000);

it('every command of the CLI is denied to the role below its own, and names the missing one', async () => {
  const [methods, lines] = [rowsOf('method'), rowsOf('command')];
  for (const [path, { options, examples }] of await allCommands()) {
    const has = (flag: string): boolean => options.some(({ long }) => long === flag);
    if (
      !has('--endpoints') ||
      /^(?:broker run|sidecar|profile )/.test(path) ||
      lines.some(([line]) => `${line} `.startsWith(`${path} `))
    )
      continue;
    const method = path
      .replace(/^(?:stream|cache) /, 'resource ')
      .replace(/ (un)?protect$/, ' alter')
      .replace('can-stop', 'canStop')
      .replace('discard-unsaved', 'discardUnsaved')
      .replaceAll(' ', '.');
    const role = methods.find(([name]) => name === method)?.[1] ?? 'missing in docs/reference/api.md';
    lines.push([`${examples[0]?.split(/ >| --endpoints| --watch/)[0]}${has('--yes') ? ' --yes' : ''}`, role]);
  }
  const below: Record<string, string> = { operate: 'view', admin: 'operate' };
  const files = { 'cluster.json': read('examples/lopsided.json'), 'resources.yaml': 'resources: []' };
  // An import needs an empty cluster.
  await cluster.admin.call('resource.delete', { name: 'jobs' });
  // Some commands look up what their example names before they write.
  const rows = {
    brokers: [importedBroker('b2')],
    resources: [replicated('orders', 4), replicated('orders', 1, { kind: 'cache' })],
    assignments: [assignment('stream:orders/3', ['b2'], { leader: 'b2' })],
  };
  for (const command of importOf(rows)) await cluster.nodes[0]!.node.propose(command, { deadlineMs: 30_000 });
  for (const [line = '', role = ''] of lines) {
    const [, , { token = '' }] = callers.find(([, has]) => has === (below[role] ?? 'broker:b1'))!;
    const env = { EVENKEEL_ENDPOINTS: cluster.address(), EVENKEEL_TOKEN: token };
    const { code, note } = await runCli(line.split(' '), { env, files });
    expect.soft(`${code} ${note}`, line).toMatch(new RegExp(`^77 .*needs the role ${role},`, 's'));
  }
});

it('no write is open to view, and what destroys or grants needs admin', () => {
  const writes = RPC_METHODS.filter(({ kind }) => kind === 'write');
  expect(writes.filter(({ role }) => role === 'view')).toEqual([]);
  const grave = writes.filter(({ name }) =>
    /delete|remove|abandon|adopt|import|member|policy|security|restore/.test(name),
  );
  expect(new Set(grave.map(({ role }) => role))).toEqual(new Set(['admin']));
});
