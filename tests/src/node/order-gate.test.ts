import { expect, it } from 'vitest';
import { OrderGate } from '../../../src/node/order-gate.ts';

it('a step waits for the open orders, and goes ahead of later ones', async () => {
  const [gate, log] = [new OrderGate(), [] as string[]];
  const ends: ((error: Error) => void)[] = [];
  const order = (name: string) =>
    gate.order(() => new Promise((_, reject) => [log.push(name), ends.push(reject)])).catch(() => {});
  gate.betweenOrders(() => log.push('step at rest'));
  const first = order('first');
  gate.betweenOrders(() => log.push('step'));
  const second = order('second');
  expect(log).toEqual(['step at rest', 'first']);
  ends[0]!(new Error('refused'));
  await first;
  gate.betweenOrders(() => log.push('next step'));
  expect(log).toEqual(['step at rest', 'first', 'step', 'second']);
  ends[1]!(new Error('refused'));
  await second;
  expect(log.at(-1)).toBe('next step');
});
