import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { ShardClient } from '../chaos/client.ts';
import { Ledger } from '../chaos/ledger.ts';
import { Load } from '../chaos/load.ts';
import { Rig } from '../chaos/rig.ts';
import { until } from '../support/processes/cluster.ts';
import { metricsOf } from '../support/processes/sized-cluster.ts';

const flagsOf = (zone: string, disk: string): string[] => ['--zone', zone, '--label', `disk=${disk}`];

describe('resources under load, with every acknowledged record verified', () => {
  const failures: string[] = [];
  const fail = (text: string): void => void failures.push(text);
  let rig: Rig;
  let client: ShardClient;
  let load: Load;

  const cli = async (line: string): Promise<string> => {
    const { code, stdout, stderr } = await rig.cluster.cli(...line.split(' '));
    expect(code, stderr).toBe(0);
    return stderr + stdout;
  };
  const rowsOf = async (name: string) =>
    (await rig.rows()).filter(({ shard }) => shard.startsWith(`stream:${name}/`));
  const holders = async (name: string) =>
    [...new Set((await rowsOf(name)).flatMap(({ replicas }) => replicas))].sort().join();
  const leaders = async (name: string) =>
    (await rowsOf(name))
      .map(({ leader }) => leader)
      .sort()
      .join();
  const rename = async (name: string, to: string): Promise<void> => {
    await rig.rpc('resource.rename', { name, to });
    for (const [id, shard] of client.names) client.names.set(id, shard.replace(`:${name}/`, `:${to}/`));
  };

  beforeAll(async () => {
    rig = await Rig.start({
      b1: flagsOf('a', 'ssd'),
      b2: flagsOf('a', 'hdd'),
      b3: flagsOf('b', 'ssd'),
      b4: flagsOf('c', 'hdd'),
    });
    await rig.rpc('placement.policy.set', { settleMs: 0 });
    client = new ShardClient(rig.cluster);
    for (const shard of rig.shards) client.names.set(shard, shard);
    load = new Load({ client, ledger: new Ledger(fail), shards: rig.shards, seed: 1, fail });
    load.start();
    await load.progress(3);
  });

  afterEach(async () => {
    await load.progress(3);
    await load.stop();
    await load.verify();
    expect(failures).toEqual([]);
    load.start();
  });

  afterAll(async () => {
    await load.stop();
    client.close();
    await rig.stop();
  });

  it('are led in the first leader zone, level within it, at a price that is stated first', async () => {
    expect(await cli('placement policy leaderZones=a,b --wait')).toMatch(/conflict: .*\nset leaderZones/s);
    expect([await leaders('two'), await leaders('three')]).toEqual(['b1,b1,b2,b2', 'b1,b2']);
  });

  it('move to the brokers with a label, and show a conflict before it is made', async () => {
    expect(await cli('stream alter three --require disk=ssd --dry-run')).toMatch(
      /^conflict: stream:three: .* 2 of 4 live brokers/m,
    );
    await cli('stream alter two --require disk=ssd --leader-zones b,a --wait');
    expect([await holders('two'), await leaders('two')]).toEqual(['b1,b3', 'b3,b3,b3,b3']);
  });

  it('swap names without a move or a new epoch', async () => {
    const places = async (name: string) =>
      (await rowsOf(name)).map((row) => ({ ...row, shard: '', generation: 0 }));
    await rig.inSync();
    const before = [await places('two'), await places('three')];
    await rename('two', 'spare');
    await rename('three', 'two');
    await rename('spare', 'three');
    await until('the planner', async () => (await rig.rpc<{ level: boolean }>('placement.status')).level);
    expect([await places('three'), await places('two')]).toEqual(before);
  });

  it('keep their records on brokers that are down while a new resource takes the name', async () => {
    for (const id of ['b1', 'b3']) await rig.broker(id).kill();
    await rename('three', 'old');
    await rig.rpc('resource.create', {
      name: 'three',
      shards: 4,
      replicationFactor: 1,
      constraints: { zones: ['b'] },
    });
    await Promise.all(['b1', 'b3'].map((id) => rig.startBroker(id)));
    const read = (shardId: string, name: string) => {
      client.names.set(shardId, name);
      return until(name, () => client.ask(shardId, { type: 'read' }));
    };
    expect(await read('stream:three@2/0', 'stream:three/0')).toMatchObject({ end: 0 });
  });

  it('follow a change of labels, to the second leader zone', async () => {
    await cli('broker set b4 --label disk=ssd');
    await cli('broker set b3 --label disk=hdd');
    await until(
      'the moves',
      async () => `${await holders('old')} ${await leaders('old')}` === 'b1,b4 b1,b1,b1,b1',
    );
    await until('the metrics', async () => {
      const metrics = await metricsOf(rig.cluster, 0);
      return (
        ['misplaced_copies', 'led_elsewhere']
          .map((name) => metrics.get(`evenkeel_placement_${name}`))
          .join() === '0,8'
      );
    });
    await rig.cluster.sameHash();
  });
});
