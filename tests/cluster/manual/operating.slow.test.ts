import { afterAll, beforeAll, expect, it } from 'vitest';
import { freePorts } from '../../support/processes/cluster.ts';
import { blocksOf, commandsOf } from '../../docs/blocks.ts';
import { readPage } from '../../../scripts/reference/pages.ts';
import { Shell } from '../../docs/shell.ts';

/** Returns the lines of a block that needs more than the one cluster of `commands.slow.test.ts`. */
function linesOf(page: string, words: string): string[] {
  const block = blocksOf(readPage(page)).find(({ mayRun, text }) => !mayRun && text.includes(words));
  return commandsOf(block!).map(({ line }) => line);
}

const [serve = ''] = linesOf('docs/guides/deploy.md', 'evenkeel serve --node-id n1 --cluster-id prod');
const [drain = '', remove = ''] = linesOf('docs/guides/brokers.md', 'broker remove');
const copy = linesOf('docs/guides/recovery.md', 'old:7401');
const ports = await freePorts(8);
const client = (n: number): string => `127.0.0.1:${ports[n - 1]}`;
const peer = (n: number): string => `127.0.0.1:${ports[n + 3]}`;
const shell = new Shell({
  EVENKEEL_ENDPOINTS: client(1),
  EVENKEEL_CA: 'secrets/ca.crt',
  EVENKEEL_TOKEN_FILE: 'secrets/admin.token',
});
afterAll(() => shell.close());

async function run(line: string, staysRunning = false): Promise<string> {
  const { output, exitCode } = await shell.run({ line, output: null, exitCode: 0, staysRunning });
  expect(exitCode, `$ ${line}\n${output}`).toBe(0);
  return output;
}

/** The page's command line for n1, as it would be for another node, on this machine. */
function serveOf(n: number, members: readonly number[]): string {
  return serve
    .replaceAll('n1', `n${n}`)
    .replace(/(?<=--members )\S+/, members.map((m) => `n${m}=${peer(m)}`).join(','))
    .replace(/(?<=--listen )\S+/, client(n))
    .replace(/(?<=--peer-listen )\S+/, peer(n))
    .replace(/(?<=--data-dir )\S+/, `data${n}`);
}

beforeAll(async () => {
  const members = [1, 2, 3, 4].map((n) => `n${n}=127.0.0.1`).join(',');
  await run(`evenkeel security init --dir secrets --cluster-id prod --members ${members}`);
  for (const n of [2, 3]) await run(`${serveOf(n, [1, 2, 3])} &>/dev/null &`);
  await run(serveOf(1, [1, 2, 3]), true);
  await run(serveOf(4, [4]), true);
  for (const n of [1, 4]) await run(`evenkeel cluster health --wait --endpoints ${client(n)}`);
});

it('the commands of docs/guides/brokers.md remove a broker from a secured cluster', async () => {
  await run('certificate=$(evenkeel security issue broker/b2 --dir secrets)');
  await run('exec evenkeel broker run --id b2 --cluster-id prod --data-dir b2 $certificate', true);
  await run('until evenkeel broker show b2; do :; done');
  await run(drain);
  await run('kill $!; wait $! || true');
  await run(`${remove} --yes`);
  expect(await run('evenkeel broker list')).not.toContain('b2');
});

it('the commands of docs/guides/recovery.md copy a secured cluster to another', async () => {
  await run('evenkeel stream create orders --shards 2 --replication-factor 1');
  for (const line of copy) await run(line.replace('old:7401', client(1)).replace('new:7401', client(4)));
  expect(await run(`evenkeel resource list --endpoints ${client(4)}`)).toContain('orders');
});
