import { describe, expect, it } from 'vitest';
import { SendQueue } from '../../../../src/client/session/send-queue.ts';
import { VirtualClock } from '../../../support/fakes/virtual-clock.ts';

function queue(reply: (shards: readonly string[]) => Promise<void> | null) {
  const [clock, client] = [new VirtualClock({ thorough: true }), { isReady: true }];
  const requests: (readonly string[])[] = [];
  const queue = new SendQueue(client, clock, (shards) => {
    requests.push(shards);
    return reply(shards);
  });
  const add = (...shards: string[]): Promise<void> => {
    for (const shard of shards) queue.add(shard);
    return clock.settle();
  };
  return { clock, client, queue, requests, add };
}

const never = (): Promise<void> => new Promise(() => {});
const shards = (count: number): string[] => Array.from({ length: count }, (_, i) => `s/${i}`);

describe('the shards that a broker has something to say about', () => {
  it('share requests of 1,000 within a turn, each shard once', async () => {
    const { requests, add } = queue(never);
    await add('s/0', ...shards(2_001));
    expect(requests.map(({ length }) => length)).toEqual([1_000, 1_000, 1]);
  });

  it('wait while there is no connection, and go with the next one that is added', async () => {
    const { client, requests, add } = queue(never);
    client.isReady = false;
    await add('s/0');
    client.isReady = true;
    await add('s/1');
    expect(requests).toEqual([['s/0', 's/1']]);
  });

  it('are sent again after a pause if their request fails', async () => {
    const { clock, requests, add } = queue(async () => {
      if (requests.length === 1) throw new Error('no leader');
    });
    await add('s/0');
    await add('s/1');
    expect(requests).toEqual([['s/0']]);
    await clock.advance(100);
    expect([requests[1], clock.timers]).toEqual([['s/0', 's/1'], 0]);
  });

  it('outlast a connection that ends during their request', async () => {
    const rig = queue(async () => {
      rig.client.isReady = false;
      throw new Error('closed');
    });
    await rig.add('s/0');
    expect(rig.clock.timers).toBe(0);
    rig.client.isReady = true;
    rig.queue.flushSoon();
    await rig.clock.settle();
    expect(rig.requests).toEqual([['s/0'], ['s/0']]);
  });

  it('are not delayed by any number of others that turn out to have nothing to say', async () => {
    const { requests, add } = queue(() => null);
    await add(...shards(9_001));
    expect(requests).toHaveLength(10);
  });
});
