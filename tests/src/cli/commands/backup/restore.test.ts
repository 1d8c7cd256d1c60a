import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { temporaryDirectory } from '../../../../support/data-directories.ts';
import { readFixture, RELEASES, SCENES, unpack } from '../../../../support/fixtures.ts';
import { runCli } from '../../../../support/worlds/cli.ts';

it('restore warns of revoked tokens, and recommends recover only for a directory that has more', async () => {
  const { path, remove } = await temporaryDirectory();
  onTestFinished(remove);
  unpack(readFixture(RELEASES.at(-1)!, SCENES[0]), path);
  const [file, used, fresh] = ['backup', 'n1', 'fresh'].map((name) => join(path, name)) as [
    string,
    string,
    string,
  ];
  await runCli(['backup', file, '--data-dir', used]);
  const restore = async (directory: string) =>
    (await runCli(['restore', file, '--data-dir', directory, '--force'])).note;

  expect(await restore(used)).toMatch(/is not empty.*not newer than the backup/);
  expect(await restore(fresh)).toContain('warning: revoked tokens work again');
  await rm(join(fresh, 'group.json'));
  const afterInterruption = await restore(fresh);
  expect(afterInterruption).toMatch(/interrupted.*repeat the command/);
  expect(afterInterruption).not.toContain('evenkeel recover');
});
