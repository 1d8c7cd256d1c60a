import { rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { until } from '../support/processes/cluster.ts';
import { BROKERS, StoppingRig } from '../support/processes/stopping-rig.ts';

const FLAGS = ['--heartbeat-ms', '500', '--lease-ms', '3500', '--expiry-ms', '4000', '--margin-ms', '300'];

describe('reference brokers under load', () => {
  let rig: StoppingRig;
  let firstExport: object;
  beforeAll(async () => {
    rig = await StoppingRig.start(4, { nodes: 1, flags: FLAGS });
    await rig.rpc('placement.policy.set', { settleMs: 0, evictUnresponsive: false });
    firstExport = (await rig.rpc<{ cluster: object }>('export')).cluster;
  }, 120_000);
  afterAll(() => rig.stop());

  const ledBy = async (id: string) => (await rig.rows()).filter(({ leader }) => leader === id);
  const health = async () => JSON.stringify(await rig.rpc('cluster.health'));
  const metric = (line: RegExp) =>
    until(String(line), async () =>
      line.test(await (await fetch(`http://${rig.cluster.address(0)}/metrics`)).text()),
    );

  it('restart one after the other without a lost record, a new copy or a wait for a lease', async () => {
    const copies = await rig.copiesMadeBy(async () => {
      for (const id of BROKERS) {
        expect(await rig.process(id).kill('SIGTERM')).toEqual({ code: 0, signal: null });
        expect(await ledBy(id)).toEqual([]);
        expect(await rig.rpc('broker.show', { id })).toMatchObject({ broker: { shutdown: 'stopped' } });
        await rig.load.progress(2);
        await rig.startBroker(id);
      }
      await rig.inSync();
    });
    expect([copies, rig.unknownAppends, await rig.verify()]).toEqual([0, 0, []]);
  });

  it('refuse appends below minInSync, and take them again once the copy is back', async () => {
    await rig.rpc('resource.alter', { name: 's', minInSync: 3 });
    await rig.process('b1').kill('SIGTERM');
    const { shard } = (await rig.rows()).find(({ replicas }) => replicas.includes('b1'))!;
    const { code, stderr } = await rig.cluster.cli('broker', 'append', shard, 'x');
    expect([code, stderr]).toEqual([5, expect.stringContaining('too_few_in_sync')]);
    expect(await health()).toContain('like 2 more: fewer copies are in sync than minInSync');
    await metric(/^evenkeel_placement_below_min_in_sync\S* 3$/m);
    await rig.startBroker('b1');
    expect(await rig.verify()).toEqual([]);
    await rig.rpc('resource.alter', { name: 's', minInSync: 2 });
  });

  it('lose no record when an operator evicts and readmits a broker that runs', async () => {
    await rig.inSync();
    const { leader: id } = (await rig.rows())[0]!;
    expect(await rig.cluster.cli('broker', 'evict', id, '--yes', '--wait')).toMatchObject({ code: 0 });
    expect([await ledBy(id), await rig.verify()]).toEqual([[], []]);
    expect(await health()).toContain(`evenkeel broker readmit ${id}`);
    await metric(/^evenkeel_broker_evicted\S* 1$/m);
    await until('its refusal', async () => rig.process(id).stderr.includes('was evicted by an operator'));
    expect(await rig.cluster.cli('broker', 'readmit', id, '--wait')).toMatchObject({ code: 0 });
    expect(await rig.verify()).toEqual([]);
  });

  it('report a disk that hangs, and lose no record when the cluster evicts its broker', async () => {
    await rig.inSync();
    await rig.rpc('placement.policy.set', { fenceTimeoutMs: 2_000 });
    const { leader: id } = (await rig.rows())[0]!;
    rig.hangDisk(id);
    await until('the report', async () => /reports a (slow|failed) disk/.test(await health()));
    await metric(/^evenkeel_broker_disk_health\S* [12]$/m);
    // An earlier eviction could end the report before the test has seen it.
    await rig.rpc('placement.policy.set', { evictUnresponsive: true });
    expect([await rig.verify(), await ledBy(id)]).toEqual([[], []]);
    expect(await rig.rpc('broker.show', { id })).toMatchObject({ broker: { evicted: 'unresponsive' } });
    await rig.process(id).kill();
    rig.spawn(id);
  });

  it('keep every record when the quorum is lost, and a new one recovers from an export older than all this', async () => {
    const { cluster } = rig;
    const path = (name: string): string => join(cluster.directory, name);
    await cluster.killNode(0);
    await rig.load.stop();
    await rm(path('n1'), { recursive: true });
    await cluster.startNode(0);
    const reports = await Promise.all(
      BROKERS.map(async (id) => {
        await rig.process(id).exited;
        expect(rig.process(id).stderr).toContain('import --stores');
        await writeFile(path(`${id}.json`), (await cluster.cli('doctor', path(id), '-o', 'json')).stdout);
        return path(`${id}.json`);
      }),
    );
    await writeFile(path('export.json'), JSON.stringify(firstExport));
    const imported = await cluster.cli('import', '-f', path('export.json'), '--stores', ...reports);
    expect(imported).toMatchObject({ code: 0, stderr: expect.stringContaining('4 assignments') });
    await Promise.all(BROKERS.map((id) => rig.startBroker(id)));
    rig.load.start();
    expect(await rig.verify()).toEqual([]);
  });
});
