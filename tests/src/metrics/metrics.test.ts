import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { METRICS } from '../../../src/metrics/index.ts';
import { AdminNode } from '../../support/fakes/admin-node.ts';
import { needs } from '../../support/processes/installed.ts';
import { assignment, importedBroker, replicated } from '../../support/rows.ts';
import { importOf } from '../apply/harness.ts';
import { RpcSocket } from '../../support/clients/rpc-socket.ts';

const DEPLOY = join(import.meta.dirname, '../../../deploy/prometheus');

/** The gauges of prom-client whose names break the conventions of Prometheus. */
const BADLY_NAMED = /^.*nodejs_active_\w+_total.*\n/gm;

let admin: AdminNode;
beforeEach(async () => {
  admin = await AdminNode.start();
  admin.node.harness.register('b1');
  admin.node.members = [...admin.node.members, { id: 'n2', address: 'n2:1', directory: 'd2', voter: true }];
});
afterEach(() => admin.stop());

const text = async (): Promise<string> => (await fetch(`${admin.url}/metrics`)).text();

async function series(): Promise<Record<string, number>> {
  const lines = (await text()).replaceAll(/node="n1",|,?node="n1"/g, '').matchAll(/^evenkeel_(\S+) (\S+)$/gm);
  return Object.fromEntries(Array.from(lines, ([, name = '', value]) => [name, Number(value)]));
}

function promtool(args: readonly string[], input = ''): void {
  const { status, stdout, stderr } = spawnSync('promtool', args, { input, cwd: DEPLOY, encoding: 'utf8' });
  expect(status, stdout + stderr).toBe(0);
}

describe('the metrics of a node', () => {
  it('pass promtool', async (context) => {
    needs(context, 'promtool');
    promtool(['check', 'metrics'], (await text()).replaceAll(BADLY_NAMED, ''));
  });

  it('are all there from the start, and none is NaN', async () => {
    admin.node.harness.register('b2', { zone: 'a' });
    const texts = await Promise.all([text(), text()]);
    expect(texts.join('')).not.toMatch(/^evenkeel_.* nan$/im);
    const names = Object.values(METRICS)
      .flat()
      .map(({ name, type }) => (type === 'histogram' ? `${name}_count` : name));
    expect(names.filter((name) => !texts[0].includes(`\nevenkeel_${name}{`))).toEqual([]);
  });

  it('say what the loss of each zone would cost', async () => {
    const rows = {
      brokers: ['a1', 'a2', 'b1'].map((id) => ({ ...importedBroker(id), zone: id[0]! })),
      resources: [{ ...replicated('s', 2), replicationFactor: 2, minInSync: 2 }],
      assignments: [assignment('stream:s/0', ['a1', 'a2']), assignment('stream:s/1', ['a1', 'b1'])],
    };
    for (const command of importOf(rows, { overwrite: true })) admin.node.harness.ok(command);
    expect(await series()).toMatchObject({
      'zone_loss_shards{zone="a",effect="no_appends"}': 2,
      'zone_loss_shards{zone="a",effect="no_copy"}': 1,
      'zone_loss_shards{zone="b",effect="no_appends"}': 1,
      'zone_loss_shards{zone="b",effect="no_copy"}': 0,
    });
  });

  it('include the spread of leaderships, and the metrics of the process', async () => {
    const rows = {
      brokers: [importedBroker('b1'), importedBroker('b2')],
      resources: [replicated('s', 2)],
      assignments: [assignment('stream:s/0', ['b1']), assignment('stream:s/1', ['b1'])],
    };
    for (const command of importOf(rows, { overwrite: true })) admin.node.harness.ok(command);
    const found = await series();
    expect(found['placement_leader_spread{}']).toBe(2);
    expect(found['event_loop_delay_seconds{percentile="99"}']).toBeGreaterThanOrEqual(0);
    const all = await text();
    for (const name of ['eventloop_lag_seconds', 'eventloop_lag_p99_seconds', 'active_handles_total'])
      expect(all).toContain(`\nnodejs_${name}{`);
  });

  it('count calls by method and code in series that were at 0', async () => {
    const before = await series();
    for (const id of ['b1', 'b1', 'b9']) await admin.call('broker.show', { id });
    await admin.call('no.such.method');
    const after = await series();
    expect(Object.keys(after)).toEqual(Object.keys(before));
    expect(after['rpc_calls_total{method="broker.show",code="ok"}']).toBe(2);
    expect(after['rpc_calls_total{method="broker.show",code="not_found"}']).toBe(1);
    expect(after['rpc_call_seconds_count{method="broker.show"}']).toBe(3);
  });

  it('count watches until they end, and show the lag of the slowest', async () => {
    const socket = await RpcSocket.open(admin.address);
    const { watchId } = await socket.call('watch');
    const { activity, harness, state } = admin.node;
    for (const id of ['b2', 'b3']) {
      activity.watches.add({ surface: 'broker', sentRevision: state.revision });
      harness.register(id);
    }
    expect(await series()).toMatchObject({
      'watches{surface="admin"}': 1,
      'watch_lag_revisions{surface="admin"}': 0,
      'watch_lag_revisions{surface="broker"}': 2,
    });
    await socket.call('unwatch', { watchId });
    expect((await series())['watches{surface="admin"}']).toBe(0);
    socket.close();
  });

  it('show whether a peer replies', async () => {
    expect((await series())['raft_peer_up{peer="n2"}']).toBe(0);
    admin.node.onAskMember = async () => ({});
    expect((await series())['raft_peer_up{peer="n2"}']).toBe(1);
  });

  it.each(['/metrics', '/livez', '/readyz', '/v1/brokers'])('HEAD %s has no body', async (path) => {
    const response = await fetch(admin.url + path, { method: 'HEAD' });
    expect([response.status, await response.text()]).toEqual([200, '']);
  });
});

describe('the alert rules', () => {
  it('name only series that a node has', async () => {
    const known = Object.keys(await series());
    const rules = readFileSync(join(DEPLOY, 'alerts.yml'), 'utf8');
    for (const [all, name, labels = ''] of rules.matchAll(/evenkeel_(\w+)(?:\{(.*?)\})?/g)) {
      const [label, choices] = labels.split('=~');
      const wanted = choices
        ?.slice(1, -1)
        .split('|')
        .map((value) => `${label}="${value}"`) ?? [labels];
      for (const each of wanted)
        expect(
          known.some((one) => one.startsWith(`${name}{`) && one.includes(each)),
          all,
        ).toBe(true);
    }
  });
});
