import { describe, expect, it } from 'vitest';
import { SendQueue } from '../../../../src/client/kit/send-queue.ts';
import type { BrokerClient } from '../../../../src/client/index.ts';
import { VirtualClock } from '../../../support/fakes/virtual-clock.ts';

function queue(reply: (shards: readonly string[]) => Promise<void> | null) {
  const [clock, client] = [new VirtualClock({ thorough: true }), { isReady: true }];
  const requests: (readonly string[])[] = [];
  const queue = new SendQueue(client as BrokerClient, clock, (shards) => {
    requests.push(shards);
    return reply(shards);
  });
  const add = (...shards: string[]): Promise<void> => {
    for (const shard of shards) queue.add(shard);
    return clock.settle();
  };
  return { client, requests, add };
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

  it('are not delayed by any number of others that turn out to have nothing to say', async () => {
    const { requests, add } = queue(() => null);
    await add(...shards(9_001));
    expect(requests).toHaveLength(10);
  });
});
