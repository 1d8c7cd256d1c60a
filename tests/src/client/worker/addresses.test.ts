import { createServer } from 'node:http';
import { expect, it } from 'vitest';
import { ServiceWorld } from '../../../support/worlds/service-world.ts';

const address = 'http://10.0.0.7:8080';
const served = { resource: 'jobs', key: () => 'a' };
const checkOf = async (world: ServiceWorld) =>
  (await world.call('cluster.health', {})).checks.find(({ name }) => name === 'addresses');

it('a malformed URL is refused, and other forms are left to routers', async () => {
  const world = await ServiceWorld.start();
  for (const [given, advice] of [
    ['http://fd00::7:8080', 'in brackets'],
    ['http://::1:8080', 'in brackets'],
    ['http://10.0.0.7:undefined', 'a valid port'],
    ['https://:8080', 'a host'],
  ])
    await expect(world.worker('w1', { address: given })).rejects.toThrow(advice);
  for (const [n, given] of ['http://[fd00::7]:8080', 'unix:///run/w.sock'].entries())
    expect((await world.worker(`w${n}`, { address: given })).errors).toEqual([]);
  const unset = await world.worker('w3', { address: 'http://undefined:8080' });
  expect(() => unset.serve(createServer(), served)).toThrow('nobody can reach');
});

it('an address that two workers share is reported at the join, refused by serve, and fails health', async () => {
  const world = await ServiceWorld.start();
  const [w1, w2] = await world.workers(['w1', 'w2'], { address });
  expect([w1.errors, w2.errors]).toMatchObject([[], [{ code: 'conflict', data: { broker: 'w1' } }]]);
  expect(() => w2.serve(createServer(), served)).toThrow('w1 has the same address');
  await world.advance(1_500);
  expect(await checkOf(world)).toMatchObject({
    ok: false,
    findings: [{ fields: { broker: 'w1', address } }, {}],
  });
  await world.outcome(w2.close());
  expect(await checkOf(world)).toBeUndefined();
});

it('the address of a killed worker is free, and so is that of another resource', async () => {
  const world = await ServiceWorld.start();
  (await world.worker('w1', { address })).process.kill();
  await world.advance(100);
  const w2 = await world.worker('w2', { address });
  const w3 = await world.worker('w3', { address, resources: { mail: { shards: 1 } } });
  for (let looks = 0; looks < 10; looks++, await world.advance(400))
    expect([w2.errors, w3.errors, await checkOf(world)]).toEqual([[], [], undefined]);
});
