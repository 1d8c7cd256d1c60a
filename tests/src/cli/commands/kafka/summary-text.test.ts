import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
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

it('a plan says how many of its leader changes serve load alone', async () => {
  const text = await planWith('--load', example('load.csv'));
  expect(text.match(/^leader changes: (\d+) .*\n {2}(\d+) only to balance the load/m)?.slice(1)).toEqual([
    '17',
    '7',
  ]);
  expect(await planWith('--log-dirs', example('log-dirs.txt'))).not.toContain('the load');
});

it('the bytes are a lower bound if a copied partition has no size', async () => {
  const sizes = example('log-dirs.txt');
  expect(await planWith('--log-dirs', sizes)).toMatch(/^new copies: .*\), [\d.]+ GiB$/m);
  expect(await planWith('--log-dirs', sizes.replaceAll('"payments-', '"other-'))).toMatch(
    /^new copies: .*\), at least [\d.]+ GiB$/m,
  );
});

it('names the fullest broker also if its bytes stay the same, or says that it is unknown', async () => {
  expect(
    await planWith('--log-dirs', example('log-dirs.txt').replaceAll(/"size":\d+/g, '"size":0')),
  ).toContain('fullest broker: broker 1 with 0 B before, broker 1 with 0 B after');
  const { out } = await runCli('kafka plan --topics t --no-racks'.split(' '), {
    files: { t: example('topics.txt') },
  });
  expect(out).toContain('fullest broker: unknown without --log-dirs');
});

describe('the summary of a drain', () => {
  const plan = async (flags: string) => {
    const files = { t: example('topics.txt'), b: example('brokers.txt'), d: example('log-dirs.txt') };
    const line = `kafka plan --topics t --brokers b --log-dirs d --remove 4 --capacity 1TB${flags}`;
    return (await runCli(line.split(' '), { files })).out;
  };

  it('begins with what it does, and has what gets worse, but no table', async () => {
    const text = await plan('');
    expect(text).toMatch(/^This plan empties broker 4, and changes 18 of 30 partitions\.\n/);
    expect(text).toMatch(/^worse: +copy spread of the worst topic: 2 -> 6$/m);
    expect(text).toContain('fullest broker: broker 3 with 39.6 GiB before, broker 1 with 48.5 GiB after');
    expect(text).toContain('bytes on the fullest broker: 39.6 GiB -> 48.5 GiB');
    expect(text).toContain('partitions with one copy left after the loss of rack eu-1b: 2 -> 4');
    expect(text).not.toMatch(/BROKER|BEFORE|LOSS OF RACK|note:/);
  });

  it('warns of unfinished work, and does not call the broker emptied', async () => {
    const text = await plan(' --include orders');
    expect(text).toMatch(/^This plan changes/);
    expect(text).toContain('note: do not retire broker 4 yet');
  });

  it('has the tables with -o wide', async () => {
    expect(await plan(' -o wide')).toMatch(/^This plan.*BEFORE.*BROKER.*LOSS OF RACK.*--zone-policy.*note:/s);
  });
});
