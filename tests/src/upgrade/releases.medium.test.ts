import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { parseClusterFile } from '../../../src/cluster-file/index.ts';
import { runCli } from '../../support/worlds/cli.ts';
import { temporaryDirectory } from '../../support/data-directories.ts';
import {
  BROKERS,
  fixturePath,
  NODES,
  readFixture,
  RELEASES,
  SCENES,
  unpack,
} from '../../support/fixtures.ts';
import { agreed, expectRecords, expectRows, startBrokers, worldOf } from './fixture-world.ts';

function filesOf(directory: string): Record<string, string> {
  const paths = readdirSync(directory, { recursive: true, encoding: 'utf8' }).map((name) =>
    join(directory, name),
  );
  return Object.fromEntries(
    paths.map((path) => [path, statSync(path).isFile() ? readFileSync(path, 'base64') : '']),
  );
}

describe.each(RELEASES)('what %s stored', (release) => {
  test.each(SCENES)(
    '%s: the nodes open with every row, and the brokers serve every record',
    async (scene) => {
      const fixture = readFixture(release, scene);
      const world = await worldOf(release, scene);
      const lives = NODES.map((id) => world.begin(id));
      const state = await agreed(world, lives);
      expectRows(state, fixture);

      await startBrokers(world);
      for (const { shard, inSync, move } of fixture.assignments) {
        const row = state.assignments.get(shard)!;
        // A move that has ended meanwhile has put its destination in the place of a copy.
        const expected = inSync.map((id) => (move === null || row.replicas.includes(id) ? id : move.to));
        expect(row.inSync).toEqual(expect.arrayContaining(expected));
      }
      await world.advance(30_000);
      expect(state.layout).not.toBeNull();
      expect(state.moving.size).toBe(0);
      await expectRecords(world, state, fixture);
      await agreed(world, lives);
    },
  );

  test.each(NODES)('any two members keep what was committed, and %s agrees when it follows', async (late) => {
    const world = await worldOf(release, 'snapshot');
    const first = NODES.filter((id) => id !== late).map((id) => world.begin(id));
    expectRows(await agreed(world, first), readFixture(release, 'snapshot'));
    const lives = [...first, world.begin(late)];
    await agreed(world, lives);
    for (const life of lives) world.kill(life);
    const state = await agreed(
      world,
      NODES.map((id) => world.begin(id)),
    );
    expect([...state.resources.keys()].sort()).toEqual(['cache:web/carts', 'stream:late', 'stream:orders']);
  });

  test.each(SCENES)('%s: doctor finds no damage, and changes nothing', async (scene) => {
    const { path, remove } = await temporaryDirectory();
    onTestFinished(remove);
    unpack(readFixture(release, scene), path);
    const before = filesOf(path);
    for (const id of [...NODES, ...BROKERS]) {
      const { code, out, note } = await runCli(['doctor', join(path, id)]);
      expect([code, note]).toEqual([0, '']);
      expect(out.includes('the next start migrates it')).toBe(release === '0.0.0');
    }
    expect(filesOf(path)).toEqual(before);
  });

  test('its export is read whole', () => {
    const text = readFileSync(fixturePath(release, 'export.json'), 'utf8');
    const exported = JSON.parse(text, (key, value: unknown) =>
      /^(moved|phase|phaseOf)$/.test(key) ? undefined : value,
    );
    expect(parseClusterFile(text)).toMatchObject(exported);
  });
});
