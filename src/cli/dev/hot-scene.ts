// Sends most of the traffic of examples/hot.json to the shards of one broker.
import { listShards } from '../commands/shard/command.ts';
import { waitFor, type Dev, type Scene } from './start.ts';
import { startWriter } from './writer.ts';

/** Bytes a second for the twelve shards of `orders`. The four that the hot broker leads have two thirds of the load. */
const RATES = [700, 600, 400, 300, 200, 200, 100, 100, 100, 100, 100, 100];

export function hotScene(dev: Dev): Scene {
  const hot = dev.topology.brokers[0]?.id;
  const rates = new Map<string, number>();
  return async () => {
    const { items } = await listShards(dev.client, {});
    const shards = items
      .filter(({ shard }) => shard.startsWith('stream:orders/'))
      .sort((a, b) => Number(b.leader === hot) - Number(a.leader === hot));
    if (rates.size > 0) dev.display.step(`the traffic shifts to the shards of ${hot} again`);
    for (const [place, { shard }] of shards.slice(0, RATES.length).entries()) {
      const isNew = !rates.has(shard);
      rates.set(shard, RATES[place]!);
      if (isNew) startWriter(dev, { shard, rate: () => rates.get(shard)! });
    }
    await waitFor(dev, 'writing skewed traffic, and measuring', async () => {
      const { load } = await dev.client.call('placement.levels', { by: 'load' });
      return load?.busiest ? [] : ['the load of orders'];
    });
    return [];
  };
}
