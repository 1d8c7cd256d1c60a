import { cpSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { Process } from '../../support/processes/cluster.ts';
import { SmallDisk } from '../../support/processes/small-disk.ts';
import { LoadedGroup } from './loaded-group.ts';

const DISK_MEBIBYTES = 256;

let group: LoadedGroup;
/** The disk of the first node; null if this user may not mount one. */
let small: SmallDisk | null = null;
beforeAll(async () => {
  group = await LoadedGroup.start(async ({ directory }) => {
    small = SmallDisk.mount(join(directory, 'n1'), DISK_MEBIBYTES);
  });
});
// After all faults, the history must be linearizable, and every member must have every acknowledged write.
afterAll(async () => {
  try {
    await group.judge();
  } finally {
    small?.unmount();
    await group.stop();
  }
});

const directoryOf = (node: number): string => join(group.cluster.directory, `n${node + 1}`);

function empty(directory: string): void {
  for (const name of readdirSync(directory)) rmSync(join(directory, name), { recursive: true });
}

/** The same command line brings a node back after its disk was exchanged; an operator has to agree. */
async function replaced(node: number): Promise<void> {
  const { cluster } = group;
  await cluster.killNode(node);
  empty(directoryOf(node));
  const ready = cluster.startNode(node);
  const endpoints = [0, 1, 2].filter((other) => other !== node).map((other) => cluster.address(other));
  const command = ['member', 'replace', `n${node + 1}`, '--wait', '--endpoints', endpoints.join(',')];
  const { code, stderr } = await cluster.cli(...command, '--timeout', '60s');
  expect(code, stderr).toBe(0);
  await ready;
}

/** The node must refuse the directory that it has now, and say why. */
async function refuses(node: number, why: RegExp): Promise<void> {
  const started = new Process(group.cluster.serveArguments(node));
  expect(await started.exited, started.stderr).toEqual({ code: 70, signal: null });
  expect(started.stderr).toMatch(why);
}

async function restored(node: number): Promise<void> {
  const { cluster } = group;
  const copy = `${directoryOf(node)}-yesterday`;
  await cluster.killNode(node);
  cpSync(directoryOf(node), copy, { recursive: true });
  await cluster.startNode(node);
  await group.progress();
  await cluster.killNode(node);
  empty(directoryOf(node));
  cpSync(copy, directoryOf(node), { recursive: true });
  await refuses(node, /member replace/);
  await replaced(node);
}

async function flipped(node: number): Promise<void> {
  await group.cluster.killNode(node);
  const store = join(directoryOf(node), 'store');
  const [log = ''] = readdirSync(store).filter((name) => name.endsWith('.log'));
  const bytes = readFileSync(join(store, log));
  const at = Math.floor(bytes.byteLength / 2);
  bytes[at] = (bytes[at] ?? 0) ^ 1;
  writeFileSync(join(store, log), bytes);
  await refuses(node, /"code":"corrupt"/);
  await replaced(node);
}

async function full(disk: SmallDisk): Promise<void> {
  const [first] = group.cluster.nodes;
  disk.fill();
  expect(await first?.exited).toEqual({ code: 70, signal: null });
  await group.progress();
  disk.makeRoom();
  await group.cluster.startNode(0);
}

const FAULTS: readonly [name: string, play: () => Promise<void>][] = [
  ['the leader loses its disk and is replaced', async () => replaced(await group.leader())],
  ['a follower loses its disk and is replaced', async () => replaced(await group.follower())],
  ["a follower gets yesterday's directory", async () => restored(await group.follower())],
  ['a bit on the disk of the leader flips while it is down', async () => flipped(await group.leader())],
];

test.each(FAULTS)('if %s, no call of a client that retries fails', (_name, play) => group.endures(play));

test('if the disk of a node is full for a while, no call of a client that retries fails', async ({
  skip,
}) => {
  const disk = small;
  if (disk === null) return skip('only a user that may mount a file system can test a full disk');
  await group.endures(() => full(disk));
});
