import { expect, it } from 'vitest';
import { CliWorld } from '../../../../support/worlds/cli-world.ts';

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

it('apply asks before a file drops copies', async () => {
  const world = await CliWorld.start();
  const files = { 'r.yaml': 'resources: [{ name: orders, shards: 3, replicationFactor: 1 }]' };
  expect((await world.cli('apply -f r.yaml', { files })).note).toContain('would drop 3 copies: add --yes');
  expect((await world.cli('apply -f r.yaml --prune --yes', { files })).code).toBe(0);
  expect((await world.cli('resource list -o name')).out).toBe('stream:orders\n');
});

it('apply asks before it lowers minInSync, and a script needs --yes', async () => {
  const world = await CliWorld.start();
  await world.cli('resource alter orders --min-in-sync 2');
  const files = { 'r.yaml': 'resources: [{ name: orders, shards: 3, replicationFactor: 2, minInSync: 1 }]' };
  const questions = [];
  const ask = async (question) => (questions.push(question), 'n');
  expect((await world.cli('apply -f r.yaml', { files, environment: { ask } })).code).toBe(4);
  expect(questions).toEqual([expect.stringContaining('lower minInSync of orders from 2 to 1')]);
  expect(await world.cli('apply -f r.yaml', { files })).toMatchObject({
    code: 2,
    note: expect.stringMatching(/minInSync 2 -> 1\n.*this would lower minInSync of orders/),
  });
});

it.each(['rename cache:kv other', 'delete cache:kv --yes', 'delete --kind cache --all --yes'])(
  'resource %s --wait returns once every shard is in its place',
  async (line) => {
    const world = await CliWorld.start();
    await world.cli('broker drain b2');
    expect((await world.cli(`resource ${line} --wait`)).code).toBe(0);
    expect((await world.cli('shard list --broker b2 -o name')).out).toBe('');
  },
);
