import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { rpc, until } from '../support/processes/cluster.ts';
import { clusterFile, skewed } from '../support/plans/layouts.ts';
import { Stage } from '../support/processes/stage.ts';

const FLAGS = ['--expiry-ms', '5000', '--lease-ms', '4000', '--margin-ms', '500'];
/** Longer than a busy machine needs, so that no time limit interferes with what the test holds back. */
const PATIENT = { fenceTimeoutMs: 3_600_000, moveStallMs: 3_600_000, moveTimeoutMs: 7_200_000 };

describe('the plan of a running cluster', () => {
  const stage = new Stage();
  const four = ['b1', 'b2', 'b3', 'b4'];

  const json = async (...args: string[]): Promise<Record<string, unknown>> => {
    const { code, stdout, stderr } = await stage.cluster.cli(...args, '-o', 'json');
    expect(code, stderr).toBe(0);
    // The time until something is due runs on between two plans.
    const answer = JSON.parse(stdout, (key, value) => (key === 'inMs' ? null : value));
    return { ...answer, command: null, revision: null, term: null, leaderId: null };
  };

  /** Returns both plans without the envelope of a cluster's result. */
  async function bothPlans(): Promise<[unknown, unknown]> {
    const live = await json('placement', 'plan');
    const path = join(stage.cluster.directory, 'export.json');
    const { stdout } = await stage.cluster.cli('export');
    writeFileSync(path, stdout);
    // An export has no layout that is finished, so the offline plan makes its own.
    const own = stdout.includes('"layout"') ? {} : { layout: null, objectiveParts: null };
    return [
      { ...live, ...own },
      { ...(await json('plan', '-f', path)), ...own },
    ];
  }

  it('is the one that the binary makes offline from its export: at rest, copying, drained, silent and full', async () => {
    const stream = skewed({ name: 's', brokers: four, leaders: [3, 3, 3, 3], replicationFactor: 2 });
    await stage.set(clusterFile(four, [stream], PATIENT), { flags: FLAGS });
    const same = async (what: string): Promise<void> => {
      const [live, offline] = await bothPlans();
      expect(live, what).toEqual(offline);
    };
    await stage.level();
    await same('at rest');
    const address = stage.cluster.address(0);
    for (const broker of stage.brokers.values()) broker.hold.copy = true;
    await rpc(address, 'broker.drain', { id: 'b4' });
    await until('a copy under way', async () =>
      [...stage.watcher.rows.values()].some(({ move, inSync }) => move !== null && !inSync.includes(move.to)),
    );
    await until('the hand-overs to end', async () =>
      [...stage.watcher.rows.values()].every(({ leader, state }) => leader !== 'b4' && state === 'active'),
    );
    await same('with a copy under way');
    stage.release();
    await until('the drain', async () =>
      [...stage.watcher.rows.values()].every(
        ({ replicas, move }) => !replicas.includes('b4') && move === null,
      ),
    );
    await stage.level();
    await same('drained');
    stage.kill('b3');
    await until('b3 to lead nothing', async () =>
      [...stage.watcher.rows.values()].every(({ leader, state }) => leader !== 'b3' && state === 'active'),
    );
    await stage.level();
    await same('a broker silent');
    // Only b1 and b2 remain, and a set of two never fits three copies.
    await rpc(address, 'resource.create', { kind: 'cache', name: 'new', shards: 2, replicationFactor: 3 });
    await until('its shards', async () => stage.watcher.rows.get('cache:new/1')?.state === 'active');
    await stage.level();
    await same('short of brokers');
    const events = join(stage.cluster.directory, 'events.json');
    writeFileSync(events, JSON.stringify([{ join: { id: 'b5' } }]));
    const simulated = await stage.cluster.cli('simulate', '--live', '--events', events, '-o', 'json');
    expect(simulated.code, simulated.stderr).toBe(0);
    expect(JSON.parse(simulated.stdout)).toMatchObject({ settled: true, phases: [{}, { settled: true }] });
  });
});

describe('a cluster whose brokers come and go while it places shards', () => {
  const stage = new Stage();

  it('refuses outdated decisions, with the same state on every member, and ends level', async () => {
    const three = ['b1', 'b2', 'b3'];
    await stage.set(clusterFile(three, [], { maxConcurrentMoves: 20, maxConcurrentHandovers: 20 }));
    const address = stage.cluster.address(1);
    for (let round = 0; round < 5; round++) {
      const id = three[round % 3] ?? '';
      const created = rpc(address, 'resource.create', {
        ...{ kind: 'stream', name: `s${round}`, shards: 60, replicationFactor: 2 },
      });
      // Another process registers the id, so decisions for the old one are out of date.
      stage.kill(id);
      await stage.join({ id });
      await created;
      await rpc(address, round % 2 === 0 ? 'broker.drain' : 'broker.undrain', { id: 'b3' });
    }
    await rpc(address, 'broker.undrain', { id: 'b3' });
    await stage.level();
    expect(stage.watcher.rows.size).toBe(300);
    for (const { shard, replicas, inSync } of stage.watcher.rows.values()) {
      expect([shard, replicas.length, inSync.length]).toEqual([shard, 2, 2]);
    }
    expect(stage.watcher.faults).toEqual([]);
    await stage.cluster.sameHash();
  });
});
