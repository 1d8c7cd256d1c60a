import { resourceKey, splitShard } from '../../../placement/model/index.ts';
import type { BrokerWorld } from '../worlds/broker-world.ts';
import { decided, resource } from '../rows.ts';

export async function createStream(w: BrokerWorld, name: string, shards: number): Promise<void> {
  await w.write({ type: 'createResource', resource: resource(name, shards) });
}

/** Places a shard as the planner would: the first broker leads, and all copies are in sync. */
export async function assign(w: BrokerWorld, shard: string, replicas: readonly string[]): Promise<void> {
  const [leader = ''] = replicas;
  const state = w.quorum.machine.view;
  const row = state.resources.get(splitShard(shard).resource);
  if (row === undefined) throw new Error(`no resource of ${shard}`);
  const requires = replicas.map((broker) => ({
    broker,
    incarnation: state.brokers.get(broker)?.incarnation ?? 0,
    allowDraining: false,
  }));
  const { value } = (await w.write({
    type: 'placement',
    rows: [
      {
        step: 'place',
        shard,
        role: 'leader',
        from: null,
        to: leader,
        drops: null,
        reason: 'new',
        copies: false,
        expect: 0,
        requires,
        opensEpoch: true,
        next: decided(replicas),
        resourceRevision: row.createdRevision,
        rule: 'test',
        detail: resourceKey(row),
      },
    ],
  })) as { value: { result: string; detail: string }[] };
  if (value[0]?.result !== 'accepted') throw new Error(`${shard}: ${value[0]?.detail}`);
}
