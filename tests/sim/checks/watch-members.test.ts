import { expect, test } from 'vitest';
import { watchMembers } from '../../../sim/checks/watch-members.ts';
import { VirtualCluster } from '../../../sim/cluster.ts';
import { drawPlan, RAFT_TARGET } from '../../../sim/index.ts';
import type { SimNetwork } from '../../../sim/world/net.ts';
import { SimWorld } from '../../../sim/world/world.ts';

const MIB = 1024 * 1024;

/** Runs a healthy group, in which n1 sends `mib` MiB a second to a listener over a link of `bytesPerMs`. */
async function flood({ mib, bytesPerMs }: { mib: number; bytesPerMs: number }): Promise<void> {
  const world = new SimWorld(1);
  const cluster = new VirtualCluster(world, drawPlan(1, { brokers: false, only: [] }), RAFT_TARGET);
  cluster.startAll();
  watchMembers(cluster);
  const netOf = (id: string): ReturnType<SimNetwork['netOf']> => cluster.network.netOf(cluster.process(id)!);
  const lane = { subprotocol: 'flood', maxPayloadBytes: 16 * MIB };
  const send = async (): Promise<void> => {
    const route = {
      subprotocols: [lane.subprotocol],
      maxPayloadBytes: lane.maxPayloadBytes,
      onConnection: () => {},
    };
    await netOf('n2').listen('n2:9', { routes: { '/': route } });
    const connection = await netOf('n1').connect('n2:9', { ...lane, path: '/', timeoutMs: 1_000 });
    cluster.network.link('n1', 'n2').bytesPerMs = bytesPerMs;
    for (;;) {
      connection.send(new Uint8Array(mib * MIB));
      await world.pause(1_000);
    }
  };
  world.guard(send());
  await world.run({ untilMs: 4_500 });
}

test('a run fails if a host sends too many bytes a second', async () => {
  await expect(flood({ mib: 9, bytesPerMs: 0 })).rejects.toThrow(/^bound: n1 sends \d+ bytes a second/);
});

test('a run fails if too many bytes wait in the sockets of a host, and not while they arrive', async () => {
  await expect(flood({ mib: 3, bytesPerMs: 100 })).rejects.toThrow(
    /^bound: \d+ bytes wait in the sockets of n1/,
  );
  await flood({ mib: 3, bytesPerMs: 0 });
});
