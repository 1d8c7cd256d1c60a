import { expect, onTestFinished, test } from 'vitest';
import { temporaryDirectory } from '../support/data-directories.ts';
import { Cluster, until } from '../support/processes/cluster.ts';

test('the CLI reaches the leader of a non-exclusive stream while the nodes have no quorum', async () => {
  const { path, remove } = await temporaryDirectory();
  const cluster = await Cluster.start();
  onTestFinished(() => cluster.stop().then(remove));
  const cli = (line: string) => cluster.cli(...line.split(' '));
  const broker = `broker run --id b1 --cluster-id test --listen 127.0.0.1:0 --endpoints ${cluster.endpoints}`;
  cluster.run([...broker.split(' '), '--data-dir', path]);
  await cli('resource create clicks --shards 1 --replication-factor 1 --no-exclusive');
  await until('an append', async () => (await cli('broker append clicks/0 one')).code === 0);
  await cluster.sameHash();
  for (const node of [1, 2]) await cluster.killNode(node);

  const answers = await Promise.all(
    ['append clicks/0 two', 'append clicks --key k three', 'read clicks/0'].map((verb) =>
      cli(`broker ${verb}`),
    ),
  );
  expect(answers).toMatchObject([{ code: 0 }, { code: 0 }, { stdout: expect.stringContaining('one') }]);
});
