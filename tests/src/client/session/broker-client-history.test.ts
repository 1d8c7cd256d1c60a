import { describe, expect, it } from 'vitest';
import { clientRig, CountedStore } from '../client-rig.ts';

function storeAt(revision: number, lineage = 7) {
  const stored: object[] = [];
  const store = Object.assign(new CountedStore(), {
    lineage,
    seen: { revision },
    see: (at: object) => stored.push(at),
  });
  return { store, stored };
}

describe('a broker client', () => {
  it('stores the position of each newer row, and names the newest when it registers', async () => {
    const { store, stored } = storeAt(5);
    const { node, net, start, reconnect } = clientRig({ store });
    await start();
    net.last.say({
      type: 'watch.snapshot',
      watchId: 1,
      revision: 4,
      assignments: [],
      brokers: [],
      done: true,
    });
    net.last.say({ type: 'watch.changes', watchId: 1, revision: 9, stamp: '1-2-3', changes: [], more: true });
    await reconnect();
    const sent = node.requests.filter(({ type }) => type === 'register').map(({ seen }) => seen);
    expect(sent).toEqual([{ revision: 5 }, { revision: 9, stamp: '1-2-3' }]);
    expect(stored).toEqual([{ revision: 9, stamp: '1-2-3' }]);
  });

  it('stops without a watch if a node that is behind it accepts its registration', async () => {
    const { node, clock, events, start } = clientRig({ store: storeAt(11).store });
    await start();
    await clock.advance(10_000);
    expect(events).toEqual(['refused wrong_cluster']);
    expect(node.requests.map(({ type }) => type)).toEqual(['lastStart', 'register']);
  });

  it('forgets its position when a recovery of another lineage takes it over', async () => {
    const { node, events, start, reconnect } = clientRig({ store: storeAt(11, 6).store });
    await start();
    await reconnect();
    expect(events).toEqual(['registered 1', 'resumed 1']);
    expect(node.requests.findLast(({ type }) => type === 'register')).not.toHaveProperty('seen');
  });
});
