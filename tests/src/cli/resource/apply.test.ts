import { expect, it } from 'vitest';
import { CliWorld } from '../../../support/cli-world.ts';

it('apply names the line of a resource that the cluster refuses, and refuses a list that is too long', async () => {
  const world = await CliWorld.start();
  const apply = async (lines: string[]) =>
    (await world.cli('apply -f r.yaml', { files: { 'r.yaml': ['resources:', ...lines].join('\n') } })).note;
  expect(await apply(['- { name: a, shards: 1 }', '- { name: orders, shards: 1 }'])).toContain(
    'r.yaml:3: stream:orders has 3 shards',
  );
  expect(
    await apply(
      Array.from(
        { length: 300 },
        (_, i) => `- { name: s${i}, shards: 1, labels: { a: ${'x'.repeat(4_000)} } }`,
      ),
    ),
  ).toContain('apply them in parts');
  expect((await world.cli('stream list -o name')).out).toBe('stream:orders\n');
});

it.each(['stream delete orders', 'stream delete --all'])(
  '%s spares a resource that takes the name while it asks',
  async (line) => {
    const world = await CliWorld.start();
    const ask = async (): Promise<string> => {
      await world.cli('stream rename orders old');
      await world.cli('stream create orders --shards 1');
      return 'y';
    };
    expect((await world.cli(line, { environment: { ask } })).code).toBe(4);
    expect((await world.cli('stream list -o name')).out).toBe('stream:old\nstream:orders\n');
  },
);
