import { expect, it } from 'vitest';
import { runCli } from '../../../../support/worlds/cli.ts';
import { describeText, topic, type TestPartition } from '../../../kafka/support/clusters.ts';

async function levels(partitions: TestPartition[], load?: string) {
  const files = { topics: describeText(partitions), load: load ?? '' };
  const args = ['kafka', 'levels', '--topics', 'topics', ...(load === undefined ? [] : ['--load', 'load'])];
  return (await runCli(args, { files })).out;
}

const LED_BY_ONE = topic('t', '1,2 2,1 1,2 2,1').map((each) => ({ ...each, leader: 1 }));

it('a topic is uneven if one broker leads it now, although the preferred leaders are even', async () => {
  const text = await levels(LED_BY_ONE);
  expect(text).toContain('topics with uneven leaders: 1 of 1');
  expect(text).toMatch(/2 of 4 partitions are not led by their preferred leader.*: t-1, t-3/);
});

it('small topics that one broker leads are uneven together', async () => {
  expect(await levels(['a', 'b', 'c'].flatMap((name) => topic(name, '1,2')))).toContain(
    'topics with uneven leaders: none by itself, but of all partitions broker 1 leads 3 and broker 2 leads 0',
  );
});

it('offline partitions and replicas out of sync are named', async () => {
  const [first, second, third] = topic('t', '1,2 2,1 1,2');
  const text = await levels([{ ...first!, leader: null }, { ...second!, isr: [2] }, third!]);
  expect(text).toMatch(/are offline.*: t-0\nnote: .* out of sync: t-1\n/);
});

it('--load shows the load of the preferred leaders and of the present ones', async () => {
  const text = await levels(LED_BY_ONE, 't,0,10\nt,1,20\nt,2,30\nt,3,40\n');
  expect(text).toMatch(/PREFERRED LOAD +LOAD NOW\n1 .* 40 +100\n2 .* 60 +0\n/);
  expect(text).toContain('highest load divided by the bound: 1.20');
});

it('a partition in flight counts at its target, while a plan refuses it', async () => {
  const moving = { ...topic('t', '3,2,1')[0]!, leader: 1, isr: [1, 2] };
  const files = {
    topics: describeText([moving]).replace('\tElr:', '\tAdding Replicas: 3\tRemoving Replicas: 1\tElr:'),
  };
  const kafka = (verb: string) =>
    runCli(`kafka ${verb} --topics topics --racks 1=a,2=b,3=a`.split(' '), { files });
  const { out } = await kafka('levels');
  expect(out).toMatch(/0\/0 +0\/1 +1\/1\n[^]*being reassigned.*: t-0\n$/);
  expect(out.match(/^note: .*/gm)).toHaveLength(1);
  expect((await kafka('plan')).note).toContain('a reassignment of t-0 is in flight');
});
