import { expect, it } from 'vitest';
import { logLease } from '../../../../../src/cli/commands/broker/lease-log.ts';
import { ServerWorld } from '../../../../support/worlds/server-world.ts';

it('a broker logs once that it has no lease, after some patience at its start, and once that it has one', async () => {
  const world = new ServerWorld();
  const broker = { hasLease: false };
  const levels: string[] = [];
  const log = { info: () => void levels.push('info'), warn: () => void levels.push('warn') };
  const { known } = logLease(broker, { clock: world.process('b1').clock, endpoints: ['n1:7401'] }, log);
  await world.advance(1_500);
  expect(levels).toEqual([]);
  await world.outcome(known);
  for (const hasLease of [false, true, true, false]) {
    broker.hasLease = hasLease;
    await world.advance(1_000);
  }
  expect(levels).toEqual(['warn', 'info', 'warn']);
});
