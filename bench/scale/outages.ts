/**
 * The seconds until every shard is served after brokers die or start, in clusters of several sizes.
 *   npm run bench -- outages [--shards 200,20000,100000] [--rounds 1] [--beside BUILT_CHECKOUT]…
 * Three nodes serve 30 brokers in three zones, with three copies of each shard. The brokers use `BrokerClient`, keep no records, and
 * confirm at once. Moves for balance wait for an approval, so the last rows count the hand-overs that would follow.
 * The CPU is that of the nodes and the brokers together. Nodes that restart need one election.
 */
import { join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import type * as Client from '../../src/client/index.ts';
import { Cluster, until } from '../../tests/support/processes/cluster.ts';
import { built, THIS_BUILD } from '../support/built.ts';
import { EmptyBrokers, stripedCluster } from '../support/empty-brokers.ts';
import { cpuSeconds, median } from '../support/load.ts';

const LIMIT_MS = 300_000;

const { values } = parseArgs({
  options: {
    shards: { type: 'string', default: '200,20000,100000' },
    rounds: { type: 'string', default: '1' },
    beside: { type: 'string', multiple: true, default: [] },
  },
});

async function measure(build: string, shards: number): Promise<Map<string, number>> {
  const library = await built<typeof Client>('src/client/index.js', build);
  const cluster = await Cluster.start({ main: join(build, 'dist', 'src', 'main.js') });
  const endpoints = cluster.endpoints.split(',');
  const admin = new library.AdminClient({ endpoints, timeoutMs: LIMIT_MS });
  const file = stripedCluster(shards);
  const brokers = new EmptyBrokers(library, { endpoints, clusterId: cluster.clusterId });
  const figures = new Map<string, number>();
  const cpuByProcess = (): Map<number, number> => {
    const pids = [process.pid, ...cluster.nodes.flatMap((node) => node?.child.pid ?? [])];
    return new Map(pids.map((pid) => [pid, cpuSeconds(pid)]));
  };
  let term = 0;
  const time = async (scene: string, act: () => unknown): Promise<void> => {
    const cpuBefore = cpuByProcess();
    const beganMs = performance.now();
    await act();
    await until(scene, async () => brokers.served === file.assignments.length, LIMIT_MS);
    figures.set(`${scene}, s`, (performance.now() - beganMs) / 1_000);
    const cpu = [...cpuByProcess()].reduce(
      (sum, [pid, seconds]) => sum + seconds - (cpuBefore.get(pid) ?? 0),
      0,
    );
    figures.set(`${scene}, CPU s`, cpu);
    const termBefore = term;
    ({ term } = await admin.call('raft.status'));
    figures.set(`${scene}, elections`, term - termBefore);
  };
  /** Each scene begins at rest. Returns the hand-overs that the layout wants. */
  const rest = async (): Promise<number> => {
    const { leaderMoves } = await until(
      'the layout',
      () => admin.call('placement.status').then((status) => status.pending === null && status),
      LIMIT_MS,
    );
    await sleep(2_000);
    return leaderMoves.total;
  };
  try {
    await cluster.import({ ...file, policy: { approval: 'rebalance', settleMs: 1_000 } });
    ({ term } = await admin.call('raft.status'));
    await time('first start', () => brokers.start(file.brokers));
    figures.set('shards with another leader after it', brokers.countLedByOthers(file.assignments));
    await rest();
    brokers.stop(file.brokers);
    await time('all brokers restart', () => brokers.start(file.brokers));
    await rest();
    brokers.stop(file.brokers);
    await Promise.all([0, 1, 2].map((node) => cluster.killNode(node)));
    await time('the nodes too', () => {
      brokers.start(file.brokers);
      return Promise.all([0, 1, 2].map((node) => cluster.startNode(node)));
    });
    await rest();
    await time('one broker dies', () => brokers.stop(file.brokers.slice(0, 1)));
    figures.set('hand-overs after that death', await rest());
    await time('its zone dies', () => brokers.stop(file.brokers.filter(({ zone }) => zone === 'z0')));
    figures.set('hand-overs after that zone', await rest());
  } catch (error) {
    // The scenes that a build has finished are still worth their figures.
    console.error(`${build}, ${shards} shards: ${String(error)}`);
    process.exitCode = 1;
  } finally {
    brokers.stop(file.brokers);
    admin.close();
    await cluster.stop();
  }
  return figures;
}

/** Returns the median, with the range if the rounds differ. */
function spread(rounds: readonly number[]): string {
  const [middle, least, most] = [median(rounds), Math.min(...rounds), Math.max(...rounds)].map((figure) =>
    Number(figure.toFixed(1)),
  );
  return least === most ? `${middle}` : `${middle} (${least} to ${most})`;
}

const builds = {
  this: THIS_BUILD,
  ...Object.fromEntries(values.beside.map((path) => [path, resolve(path)])),
};
for (const shards of values.shards.split(',').map(Number)) {
  const runs = new Map(Object.keys(builds).map((name) => [name, [] as Map<string, number>[]]));
  const order = Object.entries(builds);
  for (let round = 0; round < Number(values.rounds); round++) {
    for (const [name, build] of order) runs.get(name)?.push(await measure(build, shards));
    // The first run also compiles this process's own code, so the builds take turns at being first.
    order.push(...order.splice(0, 1));
  }
  const rowOf = (scene: string): object =>
    Object.fromEntries(
      [...runs].map(([name, all]) => [name, spread(all.map((run) => run.get(scene) ?? NaN))]),
    );
  console.log(`${shards} shards`);
  console.table(
    Object.fromEntries([...(runs.get('this')?.[0]?.keys() ?? [])].map((scene) => [scene, rowOf(scene)])),
  );
}
