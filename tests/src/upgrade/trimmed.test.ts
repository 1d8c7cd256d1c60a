import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import {
  BROKERS,
  NODES,
  readFixture,
  releasesFrom,
  SETS_OF_NEWEST_FORMATS,
  unpack,
} from '../../support/fixtures.ts';
import { agreed, startBrokers, worldOf } from './fixture-world.ts';
import { runCli } from '../../support/worlds/cli.ts';

const SHARD = 'stream:orders/0';

describe.each(SETS_OF_NEWEST_FORMATS)('the trimmed logs of %s', (set) => {
  const fixture = readFixture(set, 'trimmed');

  test('only the brokers that have had a trimmed log have format 3', () => {
    const formats = BROKERS.map((id) => JSON.parse(atob(fixture.files[`${id}/broker.json`]!)).formatVersion);
    expect(formats).toEqual([3, 3, 2, 2]);
  });

  test('directories of format 3 open with their records at their offsets', async () => {
    const world = await worldOf(set, 'trimmed');
    await agreed(
      world,
      NODES.map((id) => world.begin(id)),
    );
    const [, leader] = await startBrokers(world);
    await world.advance(30_000);
    const { start, records } = await world.outcome(leader!.read(SHARD));
    const found = records.map(({ payload, ...rest }) => ({
      ...rest,
      value: Buffer.from(payload).toString(),
    }));
    expect([start, found]).toEqual([40, fixture.records[SHARD]]);
  });

  test('doctor counts only the records that a trimmed copy still has', async () => {
    const directory = mkdtempSync(join(tmpdir(), 'evenkeel-test-'));
    onTestFinished(() => rmSync(directory, { recursive: true }));
    unpack(fixture, directory);
    expect((await runCli(['doctor', join(directory, 'b1')])).out).toContain('dropped copies: 1, records: 20');
    expect((await runCli(['doctor', join(directory, 'b2')])).out).toContain('shards: 1, records: 20');
  });
});

test.each(releasesFrom('0.6.0'))(
  'a directory that %s has compacted opens with the records that are left, and takes more',
  async (release) => {
    const fixture = readFixture(release, 'compacted');
    const world = await worldOf(release, 'compacted');
    await agreed(
      world,
      NODES.map((id) => world.begin(id)),
    );
    const [leader] = await startBrokers(world);
    await world.advance(30_000);
    const { start, records } = await world.outcome(leader!.read(SHARD));
    const found = records.map(({ payload, ...rest }) => ({
      ...rest,
      value: Buffer.from(payload).toString(),
    }));
    expect([start, found]).toEqual([40, fixture.records[SHARD]]);
    expect(await world.outcome(leader!.append(SHARD, [Buffer.from('more')]))).toMatchObject({ offset: 60 });
  },
);
