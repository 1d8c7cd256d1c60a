import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { CopyDirectory } from '../../../src/client/copies/directory.ts';
import { SYSTEM_FILES } from '../../../src/client/copies/files.ts';
import { createSystemClock, createSystemRandom } from '../../../src/client/index.ts';
import { temporaryDirectory } from '../../support/data-directories.ts';
import { readFixture, SETS_WITH_MANAGED_COPIES, unpack } from '../../support/fixtures.ts';

it.each(SETS_WITH_MANAGED_COPIES)('the directory of manageCopies of %s opens with its copy', async (set) => {
  const { path, remove } = await temporaryDirectory();
  onTestFinished(remove);
  unpack(readFixture(set, 'managed-copies'), path);
  const owner = { id: 'h1', clusterId: 'test', random: createSystemRandom(), clock: createSystemClock() };
  const directory = await CopyDirectory.open(SYSTEM_FILES, join(path, 'h1'), owner);
  const entry = directory.entries.get('stream:kv/0')!;
  expect({
    shards: [...directory.entries.keys()],
    end: entry.position.end,
    data: readFileSync(join(await directory.prepare(entry), 'data'), 'utf8'),
    stoppedCleanly: directory.identity.stoppedCleanly,
  }).toEqual({ shards: ['stream:kv/0'], end: 40, data: '40', stoppedCleanly: true });
  await directory.close(false);
});
