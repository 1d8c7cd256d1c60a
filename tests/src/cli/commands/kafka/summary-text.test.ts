import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { runCli } from '../../../../support/worlds/cli.ts';

const example = (name: string) =>
  readFileSync(new URL(`../../../../../examples/kafka/${name}`, import.meta.url), 'utf8');

async function planWith(flag: string, text: string) {
  const files = { topics: example('topics.txt'), brokers: example('brokers.txt'), extra: text };
  const args = ['kafka', 'plan', '--topics', 'topics', '--brokers', 'brokers', flag, 'extra'];
  return (await runCli(args, { files })).out;
}

it('a plan for load says that its minimum of leader changes is one for counts alone', async () => {
  expect(await planWith('--load', example('load.csv'))).toMatch(
    /^leader changes: \d+ \(for load and counts; counts alone need at least 10\)$/m,
  );
});

it('the bytes are a lower bound if a copied partition has no size', async () => {
  const sizes = example('log-dirs.txt');
  expect(await planWith('--log-dirs', sizes)).toMatch(/^new copies: .*\), [\d.]+ GiB$/m);
  expect(await planWith('--log-dirs', sizes.replaceAll('"payments-', '"other-'))).toMatch(
    /^new copies: .*\), at least [\d.]+ GiB$/m,
  );
});
