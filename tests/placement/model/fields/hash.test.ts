import { describe, expect, it } from 'vitest';
import { hashText, scoreOf } from '../../../../placement/model/index.ts';

/** Frozen for ever, because nodes of different versions must agree. */
const TEXTS = [
  ['', 'ab3e7c0b'],
  ['a', '1a80b1b3'],
  ['b1', '415fbc4f'],
  ['b2', '3799f850'],
  ['b10', '22587691'],
  ['stream:orders/0', '74c9344b'],
  ['stream:orders/10', '75fb4d58'],
  ['cache:kv/0', '5e443b9a'],
] as const;

const PAIRS = [
  ['stream:orders/0', 'b1', 'fbb792de'],
  ['stream:orders/0', 'b2', 'c1bdfd80'],
  ['stream:orders/1', 'b1', '8774e335'],
  ['cache:kv/0', 'broker-7', '2c990be7'],
] as const;

const ORDERS = [
  ['stream:orders/0', 'b1 b2 b3 b5 b4'],
  ['stream:orders/1', 'b5 b2 b1 b3 b4'],
  ['stream:orders/2', 'b1 b2 b4 b3 b5'],
  ['cache:kv/0', 'b2 b3 b1 b5 b4'],
] as const;

const hex = (lane: number): string => (lane >>> 0).toString(16).padStart(8, '0');

const score = (key: string, broker: string): number => scoreOf(hashText(key), hashText(broker));
const ranked = (key: string, ids: readonly string[]): string[] =>
  ids.toSorted((a, b) => score(key, b) - score(key, a));

describe('rendezvous scores', () => {
  it.each(TEXTS)('hash %j as in every version', (text, hash) => {
    expect(hex(hashText(text))).toBe(hash);
  });

  it.each(PAIRS)('score %j on %j as in every version', (key, broker, wanted) => {
    expect(hex(score(key, broker))).toBe(wanted);
  });

  it.each(ORDERS)('order brokers for %j as in every version', (key, order) => {
    expect(ranked(key, ['b1', 'b2', 'b3', 'b4', 'b5']).join(' ')).toBe(order);
  });

  it('spread first places evenly: over 20,000 shards, each of ten brokers is within 5 %', () => {
    const ids = Array.from({ length: 10 }, (_, i) => `b${i}`);
    const winners = Array.from({ length: 20_000 }, (_, s) => ranked(`stream:orders/${s}`, ids)[0]);
    for (const id of ids)
      expect(Math.abs(winners.filter((winner) => winner === id).length - 2_000)).toBeLessThan(100);
  });
});
