import { expect, test } from 'vitest';
import {
  MAX_CONNECTIONS,
  MAX_SPARE,
  MAX_SPARE_PER_ADDRESS,
  SocketShares,
} from '../../../../../src/platform/net/limits/socket-shares.ts';

function open(shares: SocketShares, count: number, hostOf: (i: number) => string) {
  return Array.from({ length: count }, (_, i) => {
    const socket = {
      isOpen: true,
      limit: null as string | null,
      destroy: () => void (socket.isOpen = false),
    };
    socket.limit = shares.add(socket, hostOf(i));
    return socket;
  });
}

test('one address keeps its share and its newest spare sockets, and takes nothing from others', () => {
  const shares = new SocketShares(3);
  const others = open(shares, 4, () => 'b');
  const flood = open(shares, 1_000, () => 'a');
  const kept = flood.flatMap(({ isOpen }, i) => (isOpen ? [i] : []));
  expect(kept.slice(0, 4)).toEqual([0, 1, 2, 1_000 - MAX_SPARE_PER_ADDRESS]);
  expect(others.every(({ isOpen }) => isOpen)).toBe(true);
  expect(open(shares, 1, () => 'c')[0]?.limit).toBeNull();
  shares.delete(flood[0]!);
  shares.delete(flood[0]!);
  expect(open(shares, 2, () => 'a').map(({ limit }) => limit === null)).toEqual([true, false]);
});

test('many addresses together stay within the limit of the port, and the newest socket stays open', () => {
  const flood = open(new SocketShares(), MAX_CONNECTIONS + 2 * MAX_SPARE, String);
  expect(flood.filter(({ isOpen }) => isOpen).length).toBe(MAX_CONNECTIONS + MAX_SPARE);
  expect(flood.at(-1)).toMatchObject({ isOpen: true, limit: expect.stringContaining('this port has') });
});
