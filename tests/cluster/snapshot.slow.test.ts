import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { Cluster, rpc } from '../support/processes/cluster.ts';
import { memberDisk } from '../support/processes/member-log.ts';

/** Together they take several chunks of a snapshot. */
const RESOURCES = 300;
const LABEL_BYTES = 4_000;

describe('a member that the log has left behind', () => {
  let cluster: Cluster;

  beforeAll(async () => {
    cluster = await Cluster.start();
  });

  afterAll(() => cluster.stop());

  async function create(from: number, to: number): Promise<void> {
    const address = cluster.address(await cluster.leader());
    for (let at = from; at < to; at += 1) {
      const labels = { text: String(at % 10).repeat(LABEL_BYTES) };
      await rpc(address, 'resource.create', { kind: 'stream', name: `s${at}`, shards: 1, labels });
    }
  }

  it('hazard 23: fetches the snapshot of the leader, and continues from there', async () => {
    await create(0, 1);
    const behind = ((await cluster.leader()) + 1) % 3;
    const others = [0, 1, 2].filter((node) => node !== behind);
    await cluster.killNode(behind);
    await create(1, RESOURCES);
    const taken = await Promise.all(
      others.map((node) =>
        rpc<{ index: number }>(cluster.address(node), 'raft.snapshot', { member: `n${node + 1}` }),
      ),
    );
    // After a restart the log in memory begins behind the snapshot.
    for (const node of others) await cluster.killNode(node);
    await Promise.all(others.map((node) => cluster.startNode(node)));
    await create(RESOURCES, RESOURCES + 1);
    await cluster.startNode(behind);
    await cluster.sameHash();
    await cluster.killNode(behind);
    const { snapshot } = await memberDisk(cluster, `n${behind + 1}`);
    expect(snapshot?.bytes).toBeGreaterThan(RESOURCES * LABEL_BYTES);
    expect(taken.map(({ index }) => index)).toContain(snapshot?.meta.index);
  });
});
