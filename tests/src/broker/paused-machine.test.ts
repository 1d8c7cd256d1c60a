import { expect, it } from 'vitest';
import type { SimClock } from '../../../sim/world/world.ts';
import { BrokerWorld } from '../../support/worlds/broker-world.ts';
import { DataClient } from '../../support/worlds/data-client.ts';
import { replicated } from '../../support/rows.ts';

/** Sets both clocks of a machine back by the given time, from now on. */
function setBack(clock: SimClock): (ms: number) => void {
  let stoodMs = 0;
  const [now, wallNow] = [clock.now.bind(clock), clock.wallNow.bind(clock)];
  clock.now = () => now() - stoodMs;
  clock.wallNow = () => wallNow() - stoodMs;
  return (ms) => void (stoodMs = ms);
}

it('a leader on a machine whose clocks stood still acknowledges nothing once another leads, and soon follows it', async () => {
  const w = new BrokerWorld({ plans: true });
  for (const id of ['n1', 'n2', 'n3']) await w.node(id);
  w.quorum.elect('n1');
  const brokers = new Map(['b1', 'b2', 'b3'].map((id) => [id, w.broker(id)]));
  await w.write({ type: 'createResource', resource: replicated('s', 1, { replicationFactor: 3 }) });
  const shard = 'stream:s/0';
  const row = () => w.quorum.machine.view.assignments.get(shard);
  const of = (id: string) => {
    const found = brokers.get(id);
    if (found === undefined) throw new Error(`no broker ${id}`);
    return found;
  };
  await w.until(
    'a broker serves the shard',
    () => brokers.get(row()?.leader ?? '')?.broker.serving.length === 1,
  );
  await w.until('all copies are in sync', () => row()?.inSync.length === 3);
  const old = row()?.leader ?? '';
  const [client, other] = [new DataClient(w, `${old}:1`), new DataClient(w, `${old}:1`)];
  await w.outcome(client.request('append', { shard, records: ['before'] }));

  const { process, broker } = of(old);
  const cut = (isCut: boolean): void => {
    for (const node of ['n1', 'n2', 'n3']) {
      w.network.setCut(old, node, isCut);
      w.network.setCut(node, old, isCut);
    }
  };
  const stand = setBack(process.clock);
  process.stall();
  // After the pause the control plane cannot reach it for a while.
  cut(true);
  const stalledAtMs = w.world.nowMs;
  await w.until('another broker serves the shard', () => {
    const heir = row()?.leader ?? '';
    return heir !== old && of(heir).broker.serving.includes(shard);
  });
  const heir = new DataClient(w, `${row()?.leader}:1`);
  await w.outcome(heir.request('append', { shard, records: ['by the heir'] }));
  // These requests are the first thing it finds.
  const read = other.request('read', { shard, from: 0 });
  const append = client.request('append', { shard, records: ['too late'] });
  await w.advance(10);
  stand(w.world.nowMs - stalledAtMs);
  expect(broker.serving).toContain(shard);
  process.resume(false);

  // Its lease seems valid, but its copies no longer confirm its epoch.
  expect(await w.outcome(read)).toMatchObject({ error: { code: 'unavailable' } });
  await w.until('the old leader stops serving', () => !broker.serving.includes(shard), 4_000);
  cut(false);
  expect(await w.outcome(append)).toMatchObject({ type: 'error' });
  await w.until('the old leader is in sync again', () => row()?.inSync.length === 3);
  const all = await w.outcome(heir.request('read', { shard, from: 0 }));
  expect(all).toMatchObject({ records: [{ value: 'before' }, { value: 'by the heir' }], end: 2 });
  expect(broker.offsets(shard)?.end).toBe(2);
});
