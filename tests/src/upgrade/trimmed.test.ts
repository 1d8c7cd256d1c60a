import { expect, test } from 'vitest';
import { BROKERS, NODES, readFixture } from '../../support/fixtures.ts';
import { agreed, startBrokers, worldOf } from './fixture-world.ts';

const SHARD = 'stream:orders/0';
const fixture = readFixture('unreleased', 'trimmed');

test('only the brokers that have had a trimmed log have format 3', () => {
  const formats = BROKERS.map((id) => JSON.parse(atob(fixture.files[`${id}/broker.json`]!)).formatVersion);
  expect(formats).toEqual([3, 3, 2, 2]);
});

test('directories of format 3 open with their records at their offsets', async () => {
  const world = await worldOf('unreleased', 'trimmed');
  await agreed(
    world,
    NODES.map((id) => world.begin(id)),
  );
  const [, leader] = await startBrokers(world);
  await world.advance(30_000);
  const { start, records } = await world.outcome(leader!.read(SHARD));
  const found = records.map(({ payload, ...rest }) => ({ ...rest, value: Buffer.from(payload).toString() }));
  expect([start, found]).toEqual([40, fixture.records[SHARD]]);
});
