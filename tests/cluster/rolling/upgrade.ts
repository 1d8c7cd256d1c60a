import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { pathToFileURL } from 'node:url';
import { expect } from 'vitest';
import { buildRelease, hasRelease } from '../../../scripts/build-release.mjs';
import { AdminClient } from '../../../src/client/index.ts';
import { createSystemClock, createWebSocketNet } from '../../../src/index.ts';
import { CLUSTER_VERSIONS } from '../../../src/version.ts';
import { ShardClient } from '../../chaos/client.ts';
import { Ledger } from '../../chaos/ledger.ts';
import { LIGHT, Load } from '../../chaos/load.ts';
import type { Rig } from '../../chaos/rig.ts';
import { COMMITS, type Release } from '../../support/fixtures.ts';
import { Process, until } from '../../support/processes/cluster.ts';

export const { min: FLOOR, max: NEWEST } = CLUSTER_VERSIONS;
/** The release whose processes work beside those of this one. */
export const PREVIOUS: Release = '0.12.0';

/** Builds an earlier release from git history. Call it outside a test, whose time limit should not include an install and a build. */
export function earlier(release: Release) {
  const isMissing = !hasRelease(COMMITS[release]);
  const folder = isMissing ? '' : buildRelease(COMMITS[release]);
  const built = (path: string): string => join(folder, 'dist', path);
  return {
    isMissing,
    title: isMissing ? `${release} (skipped: a shallow clone lacks its commit)` : release,
    /** Imports a source file of the release, or one of its tests' helpers. */
    source: <Module>(path: string) => import(pathToFileURL(join(folder, path)).href) as Promise<Module>,
    main: () => built('src/main.js'),
    import: <Module>(path: string) => import(pathToFileURL(built(path)).href) as Promise<Module>,
  };
}

/** A cluster under load, whose processes are replaced one at a time. */
export class Upgrade {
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
      ...LIGHT,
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
      await sleep(200);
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

  /** Ends the load, and checks that no call has failed and no record is lost. Returns the longest waits, in words. */
  async verify(): Promise<string> {
    await this.#stopCalls();
    await this.load.verify();
    await this.rig.cluster.sameHash();
    expect(this.failures).toEqual([]);
    const [appendMs, callMs] = [this.load.longestGapMs, this.longestCallMs].map(Math.round);
    return `longest gap: ${appendMs} ms between appends, ${callMs} ms for an admin call`;
  }

  async #stopCalls(): Promise<void> {
    this.#ending.abort();
    await Promise.all([this.#calling, this.load.stop()]);
  }

  async stop(): Promise<void> {
    await this.#stopCalls();
    this.admin.close();
    this.#shards.close();
    await this.rig.stop();
  }
}

/** Drains a broker while an old and a new member take turns to lead. No copy or leadership returns to where it was. */
export async function expectNoMoveUndone(upgrade: Upgrade): Promise<void> {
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

/** Starts n3 with the old binary after the version has risen, on its directory and on an empty one. */
export async function expectShutOut({ rig }: Upgrade, old: string): Promise<void> {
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
}
