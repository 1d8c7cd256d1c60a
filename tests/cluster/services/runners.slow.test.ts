import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { startTestCluster } from '../../../src/testing/index.ts';
import { blocksOf } from '../../docs/blocks.ts';
import { readPage, ROOT } from '../../../scripts/reference/pages.ts';
import { Process } from '../../support/processes/cluster.ts';

it('a test cluster runs under Jest, with the settings of the guide', async () => {
  const block = blocksOf(readPage('docs/guides/testing.md')).find(({ text }) => text.includes('"jest"'));
  const { jest, scripts } = JSON.parse(block!.text) as { jest: object; scripts: { test: string } };
  const config = { ...jest, rootDir: ROOT, roots: ['tests/support/jest'], testRegex: 'service\\.mjs$' };
  const env = { NODE_OPTIONS: /--\S+/.exec(scripts.test)![0] };
  const run = new Process(
    ['--config', JSON.stringify(config), '--no-cache'],
    env,
    join(ROOT, 'node_modules/jest/bin/jest.js'),
  );
  expect((await run.exited).code, run.stderr).toBe(0);
  expect(run.stderr).toContain('1 passed');
});

it("a test cluster refuses Vitest's fake timers, but not a fake date", async () => {
  onTestFinished(() => void vi.useRealTimers());
  vi.useFakeTimers();
  await expect(startTestCluster()).rejects.toMatchObject({ code: 'refused' });
  vi.useRealTimers().useFakeTimers({ toFake: ['Date'] });
  await (await startTestCluster()).close();
});
