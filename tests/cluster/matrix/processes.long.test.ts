import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, test } from 'vitest';
import { LoadedGroup } from './loaded-group.ts';

/** Long enough that a new leader is elected if the fault calls for one. */
const LASTS_MS = 1_500;

let group: LoadedGroup;
beforeAll(async () => {
  group = await LoadedGroup.start();
});
// After all faults, the history must be linearizable, and every member must have every acknowledged write.
afterAll(async () => {
  try {
    await group.judge();
  } finally {
    await group.stop();
  }
});

async function killed(node: number): Promise<void> {
  await group.cluster.killNode(node);
  await group.progress();
  await group.cluster.startNode(node);
}

async function stopped(node: number): Promise<void> {
  const process = group.cluster.nodes[node];
  process?.child.kill('SIGSTOP');
  await sleep(LASTS_MS);
  process?.child.kill('SIGCONT');
}

/** Restarts every node as an operator does for an upgrade: it hands over, ends, and the next one follows. */
async function restartedInTurn(): Promise<void> {
  for (const node of [0, 1, 2]) {
    await group.cluster.killNode(node, 'SIGTERM');
    await group.cluster.startNode(node);
  }
}

const FAULTS: readonly [name: string, play: () => Promise<void>][] = [
  ['the leader is killed', async () => killed(await group.leader())],
  ['a follower is killed', async () => killed(await group.follower())],
  ['the leader is stopped and continued', async () => stopped(await group.leader())],
  ['a follower is stopped and continued', async () => stopped(await group.follower())],
  ['every node restarts in turn', restartedInTurn],
];

test.each(FAULTS)('if %s, no call of a client that retries fails', (_name, play) => group.endures(play));
