import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { ShardClient } from '../chaos/client.ts';
import { Ledger } from '../chaos/ledger.ts';
import { Load } from '../chaos/load.ts';
import { Rig } from '../chaos/rig.ts';
import { blocksOf, commandsOf } from '../docs/blocks.ts';
import { readPage } from '../../scripts/reference/pages.ts';
import { rpc, until } from '../support/processes/cluster.ts';

const GUIDE = blocksOf(readPage('docs/guides/backup.md')).flatMap(commandsOf);

let rig: Rig;
let client: ShardClient;
const failures: string[] = [];
const fail = (text: string) => void failures.push(text);
const ledger = new Ledger(fail);
const loads: Load[] = [];

beforeAll(async () => {
  rig = await Rig.start();
  client = new ShardClient(rig.cluster);
  startLoad([...rig.shards]);
});

afterAll(async () => {
  await Promise.all(loads.map((load) => load.stop()));
  client.close();
  await rig.stop();
});

const path = (name: string) => join(rig.cluster.directory, name);
const progress = () => Promise.all(loads.map((load) => load.progress(3)));

function startLoad(shards: string[]): void {
  // The gap in a restore includes the starts of several processes, which take as long as the machine needs. So this file
  // asserts that appends go on by themselves, and `tests/src/backup/new-group.slow.test.ts` bounds the gap in virtual time.
  const load = new Load({
    client,
    ledger,
    shards,
    seed: 100 * loads.length,
    unservedBoundMs: Infinity,
    fail,
  });
  loads.push(load);
  load.start();
}

/** Runs the guide's command that begins so, with the paths of this cluster. */
function guide(start: string) {
  const { line } = GUIDE.find((command) => command.line.startsWith(`evenkeel ${start}`))!;
  const words = line.split(' ').slice(1);
  return rig.cluster.cli(
    ...words.map((word) =>
      /^\/var\/lib\/|\.backup$/.test(word) ? path(word.replace('/var/lib/', '')) : word,
    ),
  );
}

async function succeeds(start: string): Promise<void> {
  const { code, stderr } = await guide(start);
  expect(code, stderr).toBe(0);
}

async function moveAndCreate(broker: string, name: string): Promise<void> {
  await rig.rpc('broker.drain', { id: broker });
  await rig.rpc('resource.create', { kind: 'stream', name, shards: 2, replicationFactor: 2 });
  const shards = [0, 1].map((n) => `stream:${name}/${n}`);
  rig.shards.push(...shards);
  startLoad(shards);
  await until('the moves', async () =>
    (await rig.rows()).every(({ replicas }) => !replicas.includes(broker)),
  );
  await progress();
}

async function loseDisks(...nodes: number[]): Promise<void> {
  await Promise.all(nodes.map((node) => rig.cluster.killNode(node)));
  for (const node of nodes) rmSync(path(`n${node + 1}`), { recursive: true });
}

/** Starts a node on an empty directory, and runs the command that lets it in. */
async function letIn(node: number, command: string): Promise<void> {
  const started = rig.cluster.startNode(node);
  await until('an applicant', async () => {
    const answer = await rpc(rig.cluster.address(0), 'member.list', {});
    return (answer['applicants'] as { id: string }[]).some(({ id }) => id === `n${node + 1}`);
  });
  await succeeds(command);
  await started;
}

async function formQuorumAndVerify(what: string): Promise<void> {
  await rig.cluster.startNode(0);
  await letIn(1, 'member add n2');
  await letIn(2, 'member add n3');
  await progress();
  await Promise.all(loads.map((load) => load.stop()));
  await Promise.all(loads.map((load) => load.verify()));
  await rig.cluster.sameHash();
  expect(failures).toEqual([]);
  const gapMs = Math.max(...loads.map((load) => load.longestGapMs));
  console.info(`${what}: ${ledger.total} records, longest gap ${Math.round(gapMs)} ms`);
}

it('loses no record when all nodes are restored from a backup before moves and a new stream', async () => {
  await progress();
  await succeeds('backup cluster.backup');
  await succeeds('backup verify');
  writeFileSync(path('cut'), readFileSync(path('cluster.backup')).subarray(0, -1));
  const cut = await rig.cluster.cli('restore', path('cut'), '--data-dir', path('unused'));
  expect([cut.stderr, existsSync(path('unused'))]).toEqual([expect.stringContaining('cut short'), false]);
  await moveAndCreate('b1', 'after-backup');
  await loseDisks(0, 1, 2);
  await succeeds('restore');
  await formQuorumAndVerify('restore');
});

it('refuses to recover while a quorum lives', async () => {
  await rig.cluster.killNode(0);
  const before = readFileSync(path('n1/group.json'));
  expect(await guide('recover')).toMatchObject({ code: 4, stderr: expect.stringContaining('still run: n2') });
  expect(readFileSync(path('n1/group.json'))).toEqual(before);
});

it('loses no record when a node that missed moves and a new stream is recovered', async () => {
  for (const load of loads) {
    load.longestGapMs = 0;
    load.start();
  }
  await moveAndCreate('b2', 'after-n1');
  await loseDisks(1, 2);
  await succeeds('recover');
  await formQuorumAndVerify('recover');
});

it('takes back a node that has lost its disk', async () => {
  await loseDisks(1);
  await letIn(1, 'member replace n2');
  expect(await rig.cluster.sameHash()).toMatch(/^[\da-f]{16}$/);
});
