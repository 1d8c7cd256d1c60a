import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import * as placement from '../../placement/index.ts';
import { buildRelease, hasRelease } from '../../scripts/build-release.mjs';
import { AdminClient } from '../../src/client/index.ts';
import { parseClusterFile, parseEvents } from '../../src/cluster-file/library.ts';
import { createSystemClock, createWebSocketNet } from '../../src/index.ts';
import { CLUSTER_VERSIONS } from '../../src/version.ts';
import { ShardClient } from '../chaos/client.ts';
import { Ledger } from '../chaos/ledger.ts';
import { Load } from '../chaos/load.ts';
import { BROKERS, Rig } from '../chaos/rig.ts';
import { Dice } from '../support/fuzz/dice.ts';
import { MAIN, Process, until } from '../support/processes/cluster.ts';

const RELEASE = '5ce08ca';
const NEWEST = CLUSTER_VERSIONS.max;
const NODES = [0, 1, 2];
const TITLE = hasRelease(RELEASE) ? RELEASE : `${RELEASE} (skipped: a shallow clone lacks this commit)`;

/** A cluster under load, whose processes are replaced one at a time. */
class Upgrade {
  readonly failures: string[] = [];
  readonly rig: Rig;
  readonly admin: AdminClient;
  readonly load: Load;
  /** The longest call of the admin client, ms. */
  longestCallMs = 0;
  readonly #shards: ShardClient;
  readonly #calling: Promise<void>;
  readonly #ending = new AbortController();

  constructor(rig: Rig) {
    const fail = (text: string): void => void this.failures.push(text);
    const endpoints = rig.cluster.endpoints.split(',');
    this.rig = rig;
    this.admin = new AdminClient({ net: createWebSocketNet(), clock: createSystemClock(), endpoints });
    this.#shards = new ShardClient(rig.cluster);
    this.load = new Load({
      client: this.#shards,
      ledger: new Ledger(fail),
      shards: rig.shards,
      seed: 1,
      fail,
    });
    this.load.start();
    this.#calling = this.#keepCalling();
  }

  async #keepCalling(): Promise<void> {
    for (let n = 0; !this.#ending.signal.aborted; n++) {
      const beganAtMs = performance.now();
      await this.admin
        .call('resource.alter', { name: 'two', labels: { n: `büro ${n}` } })
        .catch((error: unknown) => this.failures.push(String(error)));
      this.longestCallMs = Math.max(this.longestCallMs, performance.now() - beganAtMs);
      await sleep(100);
    }
  }

  async restartNodes(main: string, nodes: readonly number[]): Promise<void> {
    const { cluster } = this.rig;
    cluster.main = main;
    for (const node of nodes) {
      await cluster.killNode(node, 'SIGTERM');
      await cluster.startNode(node);
      await until('every member', async () => (await cluster.status()).members.every(({ ready }) => ready));
      await cluster.sameHash();
    }
  }

  async restartBrokers(main: string, ids: readonly string[]): Promise<void> {
    this.rig.cluster.main = main;
    for (const id of ids) {
      await this.rig.broker(id).kill('SIGTERM');
      await this.rig.startBroker(id);
      await this.rig.inSync();
      await this.load.progress(1);
    }
  }

  async lead(to: string): Promise<void> {
    await until(`${to} to lead`, async () => {
      if ((await this.admin.call('raft.status')).leaderId === to) return true;
      await this.admin.call('raft.transfer', { to });
      return false;
    });
  }

  async isLevel(): Promise<boolean> {
    const { level, movesInFlight } = (await this.admin.call('cluster.status')).placement;
    return level === true && movesInFlight === 0;
  }

  /** Runs today's CLI, and returns all that it prints. */
  async cli(line: string): Promise<string> {
    const run = new Process(line.split(' '), { EVENKEEL_ENDPOINTS: this.rig.cluster.endpoints });
    await run.exited;
    return run.stdout + run.stderr;
  }

  async stopCalls(): Promise<void> {
    this.#ending.abort();
    await Promise.all([this.#calling, this.load.stop()]);
  }

  async stop(): Promise<void> {
    await this.stopCalls();
    this.admin.close();
    this.#shards.close();
    await this.rig.stop();
  }
}

/** Drains a broker while an old and a new member take turns to lead. No copy or leadership returns to where it was. */
async function expectNoMoveUndone(upgrade: Upgrade): Promise<void> {
  const { admin } = upgrade;
  await admin.call('placement.policy.set', { maxConcurrentMoves: 1, settleMs: 0 });
  const { revision } = await admin.call('broker.drain', { id: 'b4' });
  const finished = async (): Promise<string[]> => {
    const { items } = await admin.call('history.list', { event: 'move_finished', limit: 1_000 });
    return items
      .filter((event) => event.revision > revision)
      .flatMap(({ resource, shards, detail }) =>
        shards.map((n) => `${resource}/${n} ${detail.split(',')[0]}`),
      );
  };
  for (const [turn, leader] of ['n1', 'n2', 'n1', 'n2'].entries()) {
    await upgrade.lead(leader);
    await admin.call('placement.rebalance');
    const before = (await finished()).length;
    const isFarEnough = async () => (turn < 2 && (await finished()).length > before) || upgrade.isLevel();
    await until(`the moves of ${leader}`, isFarEnough);
  }
  const moves = await finished();
  expect(moves).not.toEqual([]);
  expect(
    moves.filter((move) => move.includes('->') && moves.includes(move.replace(/(\S+) -> (\S+)/, '$2 -> $1'))),
  ).toEqual([]);
  await admin.call('placement.policy.set', { maxConcurrentMoves: 8 });
  await admin.call('broker.undrain', { id: 'b4' });
  await until('a level cluster', () => upgrade.isLevel());
}

function randomCluster(dice: Dice): placement.ClusterFile {
  const zones = dice.below(4);
  const brokers = Array.from({ length: 3 + dice.below(6) }, (_, i) => ({
    id: `b${i}`,
    weight: 1 + dice.below(2),
    zone: zones > 1 ? `z${dice.below(zones)}` : null,
    maxShards: dice.below(3) === 0 ? 1 + dice.below(12) : null,
  }));
  const resources = Array.from({ length: 1 + dice.below(4) }, (_, i) => ({
    name: `r${i}`,
    shards: 1 + dice.below(9),
    replicationFactor: 1 + dice.below(3),
  }));
  return parseClusterFile(JSON.stringify({ version: 1, brokers, resources }), 'cluster');
}

describe.skipIf(!hasRelease(RELEASE))(`a rolling upgrade from ${TITLE}`, () => {
  let dist = '';
  beforeAll(() => void (dist = join(buildRelease(RELEASE), 'dist')), 600_000);

  test('fails no call and loses no record, can be undone, and ends with a rise that shuts the old release out', async ({
    annotate,
  }) => {
    const old = join(dist, 'src', 'main.js');
    const upgrade = new Upgrade(await Rig.start({}, old));
    onTestFinished(() => upgrade.stop());
    const { admin, load, rig } = upgrade;
    expect(await upgrade.cli('cluster version')).toMatch(/needs nodes of release \d/);
    expect(await upgrade.cli('broker maintenance b1 on --wait')).toContain('only nodes of release 0.2.0');
    await admin.call('broker.endMaintenance', { id: 'b1' });

    await upgrade.restartNodes(MAIN, [1]);
    expect(await upgrade.cli('cluster version hold')).toContain('cluster version 1, on hold');
    expect(await upgrade.cli('cluster version raise')).toContain('n1 runs 0.1.0, which speaks version 1');
    await expectNoMoveUndone(upgrade);
    await upgrade.restartNodes(MAIN, [0, 2]);
    await upgrade.restartBrokers(MAIN, BROKERS);
    expect(await admin.call('cluster.version')).toMatchObject({ version: 1, held: true, possible: NEWEST });

    // The old release must read a snapshot of the new one, and the entries of the other members.
    await admin.call('raft.snapshot', { member: 'n1' });
    await upgrade.restartBrokers(old, ['b1', 'b2']);
    await upgrade.restartNodes(old, NODES);
    await load.progress(1);

    await upgrade.restartNodes(MAIN, NODES);
    await upgrade.restartBrokers(MAIN, ['b1', 'b2']);
    expect(await admin.call('cluster.version')).toMatchObject({ version: 1, held: true });
    await rig.cluster.killNode(2, 'SIGTERM');
    expect(await upgrade.cli('cluster version raise')).toContain('n3 does not answer');
    await rig.cluster.startNode(2);
    await upgrade.cli('cluster version release');
    await until('the rise', async () => (await admin.call('cluster.version')).version === NEWEST);
    await upgrade.stopCalls();
    await load.verify();
    await rig.cluster.sameHash();
    expect(upgrade.failures).toEqual([]);
    await annotate(
      `longest gap: ${Math.round(load.longestGapMs)} ms between appends, ${Math.round(upgrade.longestCallMs)} ms for an admin call`,
    );

    await rig.cluster.killNode(2, 'SIGTERM');
    rig.cluster.main = old;
    const returning = rig.cluster.run(rig.cluster.serveArguments(2));
    // It ends at the entry of the rise if it has stored that this is committed. Otherwise the others refuse it.
    const refused = `has risen to ${NEWEST} and cannot go back: upgrade n3`;
    await until('the end or the refusal', async () =>
      ['upgrade this member', refused].some((text) => returning.stderr.includes(text)),
    );
    await returning.kill('SIGKILL');
    const empty = rig.cluster.run([...rig.cluster.serveArguments(2), '--data-dir', rig.directory('empty')]);
    await until('the refusal', async () => empty.stderr.includes(refused));
  }, 600_000);

  // Members of both releases may lead in turn, so a change of what is optimal has to wait for the cluster's version.
  test('has planners that leave alone what the other has arranged', async () => {
    const old = await import(pathToFileURL(join(dist, 'placement', 'index.js')).href);
    const after = (planner: typeof placement, file: placement.ClusterFile, events: object[]) =>
      planner.simulate(file, { events: parseEvents(JSON.stringify(events), 'events'), maxPasses: 3_000 })
        .phases;
    const rebalance = { placement: 'rebalance' };
    const changes = [{ down: 'b0' }, { drain: 'b1' }, { join: { id: 'more' } }, { maintenance: 'b2' }];
    for (let seed = 0; seed < 60; seed++) {
      const [first, second] = seed % 2 === 0 ? [placement, old] : [old, placement];
      const dice = new Dice(seed);
      const arranged = after(first, randomCluster(dice), [changes[dice.below(changes.length)]!, rebalance]);
      const moves = after(second, arranged.at(-1)!.cluster, [rebalance]).flatMap((phase) => phase.moves);
      expect(moves, `seed ${seed}`).toEqual([]);
    }
  });
});
