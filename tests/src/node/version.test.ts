import { expect, it } from 'vitest';
import { AdminClient } from '../../../src/client/index.ts';
import { EvenkeelError } from '../../../src/errors.ts';
import { CLUSTER_VERSIONS } from '../../../src/version.ts';
import type { ServerLife } from '../../support/worlds/server-life.ts';
import { ServerWorld } from '../../support/worlds/server-world.ts';

const { min: FLOOR, max: NEWEST } = CLUSTER_VERSIONS;
const IDS = ['n1', 'n2', 'n3'];

const versionOf = (life: ServerLife) => life.node?.node.state.clusterVersion;

/** Three nodes. Only n1 is started with a hold. */
async function held() {
  const w = new ServerWorld();
  const lives = IDS.map((id) => w.begin(id, id === 'n1' ? { holdClusterVersion: FLOOR } : {}));
  await w.until('a leader', () => w.leader(lives) !== undefined);
  await w.advance(5_000);
  const process = w.process('client');
  const client = new AdminClient({
    net: w.network.netOf(process),
    clock: process.clock,
    endpoints: IDS.map((id) => `${id}:7401`),
  });
  const call: AdminClient['call'] = (method, ...params) => w.outcome(client.call(method, ...params));
  return { w, lives, call };
}

it('a new cluster starts at the version of this release, with no revision', async () => {
  const w = new ServerWorld();
  const lives = await w.quorum();
  await w.until('the rise', () => lives.every((life) => versionOf(life) === NEWEST), 500);
  expect(lives[0].running.node.state.revision).toBe(0);
});

it('an operator raises the version in spite of a hold', async () => {
  const { call } = await held();
  await call('resource.create', { name: 's', shards: 1 });
  expect(await call('cluster.version')).toMatchObject({ version: FLOOR, held: true });
  expect(await call('cluster.version.raise')).toMatchObject({ version: NEWEST, held: false });
  expect(JSON.stringify(await call('history.list'))).toContain('version_raised');
});

it('a hold spreads, and outlives restarts and the member that was given it', async () => {
  const { w, lives, call } = await held();
  await call('member.remove', { id: 'n1' });
  for (const life of lives) w.kill(life);
  const rest = [w.begin('n2'), w.begin('n3')];
  await w.advance(10_000);
  expect(await call('cluster.version')).toMatchObject({ version: FLOOR, held: true, possible: NEWEST });
  await call('cluster.version.release');
  await w.until('the rise', () => rest.every((life) => versionOf(life) === NEWEST));
});

it('with a member down, raising is refused and a release waits for it', async () => {
  const { w, lives, call } = await held();
  w.kill(lives[2]!);
  await w.advance(5_000);
  await expect(call('cluster.version.raise')).rejects.toMatchObject({
    code: 'refused',
    message: `the cluster stays at version ${FLOOR}: n3 does not answer: start it, or remove it`,
  });
  expect(await call('cluster.version')).toMatchObject({ version: FLOOR, held: true, possible: null });
  await call('cluster.version.release');
  await w.advance(5_000);
  expect(await call('cluster.version')).toMatchObject({ version: FLOOR, held: false });
  const back = w.begin('n3');
  await w.until('the rise', () => versionOf(back) === NEWEST);
});

it('a learner that is down keeps the version from rising', async () => {
  const { w, call } = await held();
  const learner = w.begin('n4', { initialClusterState: 'existing' }, [...IDS, 'n4']);
  await w.advance(2_000);
  await call('member.add', { id: 'n4', promote: false });
  await w.until('the learner', () => learner.node !== null);
  w.kill(learner);
  await call('cluster.version.release');
  await w.advance(5_000);
  await expect(call('cluster.version.raise')).rejects.toThrow(EvenkeelError);
  expect(await call('cluster.version')).toMatchObject({ version: FLOOR });
});

it('the version comes back from a snapshot, and health shows a hold', async () => {
  const { w, lives, call } = await held();
  const { checks } = await call('cluster.health');
  expect(checks).toContainEqual({
    severity: 'planned',
    guide: 'health',
    section: 'versions',
    title: 'An upgrade is not finished',
    level: 'note',
    consoleView: 'nodes',
    command: 'evenkeel cluster version',
    name: 'versions',
    ok: true,
    note: true,
    detail: expect.stringContaining(`on hold at version ${FLOOR}`),
    findings: [{ code: 'upgrade_unfinished', fields: { version: FLOOR } }],
  });
  await call('cluster.version.raise');
  await call('raft.snapshot', { member: 'n1' });
  for (const life of lives) w.kill(life);
  const alone = w.begin('n1', { holdClusterVersion: FLOOR });
  await w.until('its start', () => alone.node !== null);
  expect(versionOf(alone)).toBe(NEWEST);
});
