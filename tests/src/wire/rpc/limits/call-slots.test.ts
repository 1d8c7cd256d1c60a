import { expect, it } from 'vitest';
import { noQuota } from '../../../../../src/access/quota.ts';
import {
  CallSlots,
  FEW_CALLS,
  MAX_CALLS_PER_CLIENT,
  RESERVE_FOR_HEALTH,
  RESERVE_FOR_QUIET,
  type Client,
} from '../../../../../src/wire/rpc/limits/call-slots.ts';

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

it('a full node runs a few calls of each quiet client from one reserve, and calls about the cluster from another', () => {
  const slots = new CallSlots();
  const ofOneClient = (client: Client): number => fill(slots, () => client).length;
  expect([newClient(), newClient(), newClient()].map(ofOneClient)).toEqual([
    MAX_CALLS_PER_CLIENT,
    MAX_CALLS_PER_CLIENT,
    FEW_CALLS,
  ]);
  expect(fill(slots, newClient)).toHaveLength(RESERVE_FOR_QUIET - FEW_CALLS);
  expect(fill(slots, newClient, 'my.cluster.status')).toHaveLength(0);
  slots.take(newClient(), 'raft.transfer');
  expect(fill(slots, newClient, 'cluster.health')).toHaveLength(RESERVE_FOR_HEALTH - 1);
});

it('a call that the quota of its principal refuses takes no slot', () => {
  const [slots, client] = [new CallSlots(), newClient()];
  const { quota } = client.authorization;
  quota.take = () => expect.unreachable('over its quota');
  expect(() => slots.take(client, 'broker.list')).toThrow('over its quota');
  quota.take = () => () => {};
  expect(fill(slots, () => client)).toHaveLength(1_024);
});
