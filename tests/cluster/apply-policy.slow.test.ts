import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { Cluster } from '../support/processes/cluster.ts';
import { initSecrets, securedEnv } from '../support/processes/secured-cluster.ts';
import { runCli } from '../support/worlds/cli.ts';

let cluster: Cluster;
let secrets: string;

const as = (who: string, line: string, files = {}) =>
  runCli(
    [...line.split(' '), '--ca', join(secrets, 'ca.crt'), '--token-file', join(secrets, `${who}.token`)],
    {
      files,
      env: { EVENKEEL_ENDPOINTS: cluster.endpoints },
    },
  );

const apply = (who: string, text: string, flags = '') =>
  as(who, `apply -f settings.yaml ${flags}`.trim(), { 'settings.yaml': text });

const policy = async () => JSON.parse((await as('admin', 'placement policy -o json')).out).policy;
const names = async () => (await as('admin', 'resource list -o name')).out;

beforeAll(async () => {
  cluster = new Cluster({ nodes: 1, env: (node) => securedEnv(secrets, node) });
  secrets = join(cluster.directory, 'secrets');
  await initSecrets(secrets);
  await cluster.reservePorts();
  await cluster.startNode(0);
  await as('admin', `security token create ci --role operate --out ${join(secrets, 'ci.token')}`);
});
afterAll(() => cluster.stop());

const FILE = 'policy: { restoreAfter: 10m, zonePolicy: zone }\nresources: [{ name: orders, shards: 2 }]';

it('shows drift to an operator, who changes nothing, and lets an admin apply it', async () => {
  const drift = await apply('ci', FILE, '--dry-run --exit-code');
  expect([drift.code, drift.out]).toEqual([
    11,
    expect.stringContaining('would set the policy: restoreAfter 5m -> 10m\n'),
  ]);
  expect([(await apply('ci', FILE)).code, await names()]).toEqual([77, '']);

  await as('admin', 'placement policy maxConcurrentMoves=7');
  await as('admin', 'placement pause');
  expect((await apply('admin', FILE)).code).toBe(0);
  expect(await policy()).toMatchObject({
    restoreAfterMs: 600_000,
    zonePolicy: 'zone',
    maxConcurrentMoves: 7,
    paused: true,
  });
  expect((await apply('ci', FILE, '--dry-run --exit-code')).code).toBe(0);
  expect((await apply('ci', FILE.replace('orders', 'logs'))).code).toBe(0);
  expect(await names()).toMatch(/logs\n.*orders\n/);
});

it('prints a file that changes nothing, and has no runtime state', async () => {
  await as('admin', 'stream create carts --shards 4 --workers');
  await as('admin', 'placement policy copyBudgetBytes=2GiB');
  for (const format of ['', ' -o json']) {
    const { out } = await as('ci', `export --for-apply${format}`);
    expect([out.includes('carts'), /paused|revision|\bid\b/i.test(out)]).toEqual([true, false]);
    const again = await apply('ci', out, '--dry-run --exit-code --prune');
    expect([again.code, again.out, again.note]).toEqual([0, 'nothing would change\n', '']);
  }
});

it('prints unset leader zones too, since a file finds only the drift of the keys that it names', async () => {
  const { out } = await as('ci', 'export --for-apply');
  expect(out).toMatch(/^ {2}leaderZones: null$/m);
});

it('keeps a key at its stated value if its default follows another key', async () => {
  const file = 'policy: { settle: 100ms, ephemeralSettle: 500ms }';
  expect((await apply('admin', file)).code).toBe(0);
  expect((await apply('ci', file, '--dry-run --exit-code')).code).toBe(0);
});

it.each([
  ['policy: { settle: 1s }', '--prune --yes', 'no file has the key `resources`'],
  ['policy: { paused: false }', '', 'settings.yaml:1: paused does not belong in a file'],
  ['policy:\n  settle: 1s\n  restoreAftr: 5m', '', 'settings.yaml:3: no policy key named restoreAftr'],
  ['policy: { restoreAfter: 300 }', '', 'must be a duration'],
  ['policy: { settle: 1s }\n---\npolicy: { settleMs: 1000 }', '', 'is also set at'],
  ['policy: { settle: 1s }\nresources: [{ name: orders, shards: 1 }]', '', 'orders'],
  ['version: 1', '', 'write `resources:`'],
  ['policy: { settle: 1s }', '--exit-code', 'give --dry-run too'],
])('refuses %j %s, and changes nothing', async (text, flags, message) => {
  const before = [await policy(), await names()];
  const { code, note } = await apply('admin', text, flags);
  expect([code > 0, note]).toEqual([true, expect.stringContaining(message)]);
  expect([await policy(), await names()]).toEqual(before);
});
