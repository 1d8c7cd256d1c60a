import { expect, it } from 'vitest';
import { noQuota } from '../../../../../src/access/quota.ts';
import { CallSlots, type Client } from '../../../../../src/wire/rpc/limits/call-slots.ts';

const newClient = (): Client => ({ authorization: { quota: noQuota() }, subscriber: null }) as Client;

/** Takes slots until one is refused. Returns the functions that free them. */
function fill(slots: CallSlots, client: () => Client, method = 'broker.list'): (() => void)[] {
  const taken: (() => void)[] = [];
  expect(() => {
    while (taken.length < 5_000) taken.push(slots.take(client(), method));
  }).toThrow(expect.objectContaining({ code: 'overloaded' }));
  return taken;
}

it('a connection runs 1,024 calls at once, each time', () => {
  const [slots, client] = [new CallSlots(), newClient()];
  for (let times = 0; times < 4; times++) {
    const taken = fill(slots, () => client);
    expect(taken).toHaveLength(1_024);
    for (const free of taken) free();
  }
});

it('a full node runs four calls of each quiet client up to 256, and then 64 that ask about the cluster', () => {
  const slots = new CallSlots();
  const ofOneClient = (client: Client): number => fill(slots, () => client).length;
  expect([newClient(), newClient(), newClient()].map(ofOneClient)).toEqual([1_024, 1_024, 4]);
  expect(fill(slots, newClient)).toHaveLength(252);
  expect(fill(slots, newClient, 'my.cluster.status')).toHaveLength(0);
  slots.take(newClient(), 'raft.transfer');
  expect(fill(slots, newClient, 'cluster.health')).toHaveLength(63);
});

it('a call that the quota of its principal refuses takes no slot', () => {
  const [slots, client] = [new CallSlots(), newClient()];
  const { quota } = client.authorization;
  quota.take = () => expect.unreachable('over its quota');
  expect(() => slots.take(client, 'broker.list')).toThrow('over its quota');
  quota.take = () => () => {};
  expect(fill(slots, () => client)).toHaveLength(1_024);
});
