import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, type TestContext } from 'vitest';
import { RPC_METHODS } from '../../../src/wire/index.ts';
import { needs } from '../../support/processes/installed.ts';
import { Cluster, freePorts, until } from '../../support/processes/cluster.ts';
import {
  blocksOf,
  commandsOf,
  isAsShown,
  isProjectTask,
  type Block,
  type Command,
} from '../../docs/blocks.ts';
import { DevCluster } from '../../docs/dev-cluster.ts';
import { PAGES, readPage } from '../../../scripts/reference/pages.ts';
import { Shell } from '../../docs/shell.ts';

const TOOLS = /\b(?:curl|jq|openssl|promtool|python3)(?= )/g;

const runnable = (block: Block): Command[] =>
  block.mayRun ? commandsOf(block).filter((command) => !isProjectTask(command)) : [];

/** These need a cluster without credentials. */
const FIRST_SERVICES = ['docs/tutorial-service.md', 'docs/tutorial-sidecar.md', 'docs/guides/calls.md'];

/** The tutorial comes last, because it kills a broker. */
const WITH_COMMANDS = PAGES.filter(
  (page) => !FIRST_SERVICES.includes(page) && blocksOf(readPage(page)).flatMap(runnable).length > 0,
).sort((a, b) => Number(a === 'docs/tutorial.md') - Number(b === 'docs/tutorial.md'));

let cluster: DevCluster;
beforeAll(() => (cluster = new DevCluster()).start(), 120_000);
afterAll(() => cluster.stop());

it('the reads of a real cluster return exactly the documented fields', async () => {
  const examples = [
    {},
    { id: 'b1' },
    { name: 'orders', key: 'k' },
    { name: 'orders' },
    { shard: 'perf-quorum/4' },
  ];
  for (const { name, kind, http, isDocument, params, answer } of RPC_METHODS) {
    // The chunks of a backup have tests of their own.
    if (kind !== 'read' || http === null || isDocument || /^backup\.(read|confirm)/.test(name)) continue;
    const given = examples.find((example) => params.safeParse(example).success);
    const result = await cluster.client.call(name as 'raft.status', given as never);
    const { revision, term, leaderId } = result;
    expect.soft(result, name).toEqual({ revision, term, leaderId, ...answer.parse(result) });
  }
});

it.for(WITH_COMMANDS)('the commands of %s work, and print what it shows', async (page, context) => {
  await cluster.reset();
  await follow(cluster.localize(readPage(page)), cluster.env, context);
});

it.for(FIRST_SERVICES)('the service of %s runs as pasted', async (page, context) => {
  const plain = await Cluster.start({ nodes: 1 });
  context.onTestFinished(() => plain.stop());
  const ports = await freePorts(2);
  const text = readPage(page).replaceAll(/\b870([12])\b/g, (_, n) => String(ports[n - 1]));
  expect(text).toContain('# runs until Ctrl-C');
  await follow(text, { EVENKEEL_ENDPOINTS: plain.endpoints }, context);
});

async function follow(text: string, env: Record<string, string>, context: TestContext): Promise<void> {
  const blocks = blocksOf(text);
  needs(context, 'bash', ...blocks.flatMap(runnable).flatMap(({ line }) => line.match(TOOLS) ?? []));
  const shell = new Shell(env);
  context.onTestFinished(() => shell.close());
  for (const { file, text } of blocks) if (file !== null) writeFileSync(join(shell.directory, file), text);
  for (const command of blocks.flatMap(runnable)) {
    const { output, exitCode } = await shell.run(command);
    expect.soft(exitCode, `$ ${command.line}\n${output}`).toBe(command.exitCode);
    if (command.output !== null && !isAsShown(output, command.output)) {
      expect.soft(output, command.line).toBe(command.output);
    }
    // A reader is slower than a broker that starts in the background.
    const id = /broker run --id (\w+) .*&$/.exec(command.line)?.[1];
    if (id !== undefined) await until(`${id} to register`, () => cluster.client.call('broker.show', { id }));
  }
}
