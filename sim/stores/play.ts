import { AdminClient } from '../../src/client/index.ts';
import { Machines } from '../mistakes/machines.ts';
import { Nodes } from '../mistakes/nodes.ts';
import type { SimRandom } from '../world/random.ts';
import type { SimWorld } from '../world/world.ts';
import { Callers, type Call } from './callers.ts';
import { HttpNetwork } from './http.ts';
import type { StoreScene } from './scene.ts';
import { GIVEN_UP_MS, SHARDS, startPod, type Pod, type Site } from './service.ts';
import { Store } from './store.ts';

export const BAD_KEY = 'k0';
const NODES = ['n1', 'n2', 'n3'];
const WARM_UP_MS = 20_000;
/** A rollout stops an old worker once the new one has been ready for this long, as `minReadySeconds` of the guide does. */
const MIN_READY_MS = 15_000;
const POLL_MS = 500;
/** After the trouble, the moves have this long to end. It covers a back-off and the wait of a canary, ms. */
const RECOVERY_MS = 300_000;
/** The calls of this last part of a play must all succeed, ms. */
export const CALM_MS = 15_000;

/** What has happened in a play. Times are those of the world, ms. */
export interface StoreOutcome {
  readonly beganAtMs: number;
  readonly calmFromMs: number;
  readonly calls: readonly Call[];
  /** The acknowledged calls whose change the store lacks at the end. */
  readonly lost: readonly Call[];
  /** The pods that a rollout has stopped while the trouble lasted, each with the time that it took to close. */
  readonly stoppedInTrouble: readonly { readonly pod: Pod; readonly tookMs: number }[];
  /** The calls of one key that have run beside each other on a worker. */
  readonly collisions: readonly string[];
  /** Whether any shard got a new epoch while the trouble lasted. */
  readonly hasMoved: boolean;
  /** What the checks of health have said while the trouble lasted. */
  readonly said: readonly { readonly ok: boolean; readonly detail: string }[];
}

/** Plays a scene on a cluster of its own. Without containment, `dampForMs` is 0 and all workers name one release. */
export class StorePlay {
  readonly #world: SimWorld;
  readonly #site: Site;
  readonly #contains: boolean;
  readonly #admin: AdminClient;
  readonly #nodes: Nodes;
  readonly #callers: Callers;
  readonly #pods: Pod[] = [];
  readonly #stoppedInTrouble: StoreOutcome['stoppedInTrouble'][number][] = [];
  readonly #collisions: string[] = [];
  #started = 0;
  #isTroubled = false;

  constructor(world: SimWorld, scene: StoreScene, options: { contains: boolean; random: SimRandom }) {
    const [machines, http] = [new Machines(world), new HttpNetwork(world)];
    const endpoints = NODES.map((id) => `${id}:7401`);
    const { net, clock } = machines.begin('operator');
    this.#world = world;
    this.#contains = options.contains;
    this.#site = { scene, machines, http, endpoints, store: new Store(scene), isHit: this.#isHit };
    this.#admin = new AdminClient({ endpoints, net, clock });
    this.#nodes = new Nodes(machines, NODES, this.#admin);
    this.#callers = new Callers(world, options.random, http, this.#pods);
  }

  async run(): Promise<StoreOutcome> {
    const [world, { scene, store, machines }] = [this.#world, this.#site];
    await this.#nodes.formEmpty();
    if (!this.#contains) await this.#admin.call('placement.policy.set', { dampForMs: 0 });
    await Promise.all(Array.from({ length: scene.workers }, () => this.#start('old')));
    await this.#untilBalanced();
    world.guard(this.#callers.run());
    await world.pause(WARM_UP_MS);
    const beganAtMs = world.nowMs;
    const [seen] = await Promise.all([this.#trouble(), this.#move(), this.#elect()]);
    // A call that hangs is given up after at most as long as the trouble has lasted, and one more wait.
    const hangsMs = scene.effect === 'hangs' ? scene.lastsMs + GIVEN_UP_MS.usual : 0;
    await world.pause(hangsMs);
    await this.#untilBalanced();
    await world.pause(['late', 'timesOut'].includes(scene.effect) ? GIVEN_UP_MS.usual : CALM_MS);
    const calmFromMs = world.nowMs;
    await world.pause(CALM_MS);
    await this.#callers.stop();
    await Promise.all([...this.#pods].map((pod) => this.#stop(pod)));
    for (const host of [...NODES, 'operator']) machines.kill(host);
    const { calls } = this.#callers;
    const lost = calls.filter(({ id, key, isAcknowledged }) => isAcknowledged && !store.has(key, id));
    const [stoppedInTrouble, collisions] = [this.#stoppedInTrouble, this.#collisions];
    return { ...seen, beganAtMs, calmFromMs, calls, lost, stoppedInTrouble, collisions };
  }

  readonly #isHit: Site['isHit'] = ({ id, release }, key) => {
    const { scope, workers } = this.#site.scene;
    const hits = {
      key: key === BAD_KEY,
      tenant: Number(key.slice(1)) % 3 === 0,
      worker: id === 'w1',
      newcomer: id === `w${workers + 1}`,
      release: release === 'new',
      all: true,
    };
    return this.#isTroubled && hits[scope];
  };

  async #trouble(): Promise<Pick<StoreOutcome, 'hasMoved' | 'said'>> {
    const epochs = (): string =>
      [...this.#nodes.node.state.assignments.list()].map((row) => row.epoch).join();
    const before = epochs();
    const said: StoreOutcome['said'][number][] = [];
    const listen = async (): Promise<void> => {
      for (; this.#isTroubled; await this.#world.pause(4 * POLL_MS))
        said.push(...(await this.#admin.call('cluster.health', {}).catch(() => ({ checks: [] }))).checks);
    };
    this.#isTroubled = true;
    this.#world.guard(listen());
    await this.#world.pause(this.#site.scene.lastsMs);
    this.#isTroubled = false;
    return { hasMoved: epochs() !== before, said };
  }

  async #move(): Promise<void> {
    const { move } = this.#site.scene;
    if (move === 'join') await this.#start('old');
    for (const old of move === 'deploy' ? [...this.#pods] : []) {
      const { worker } = await this.#start('new');
      for (let readyMs = 0; readyMs < MIN_READY_MS; readyMs = worker.ready ? readyMs + POLL_MS : 0)
        await this.#world.pause(POLL_MS);
      await this.#stop(old);
    }
  }

  async #elect(): Promise<void> {
    const { electionAtMs } = this.#site.scene;
    if (electionAtMs === null) return;
    await this.#world.pause(electionAtMs);
    await this.#nodes.restart([this.#nodes.node.raftStatus().leaderId ?? 'n1']);
  }

  async #start(release: string): Promise<Pod> {
    const pod = await startPod(this.#site, `w${++this.#started}`, release, this.#contains ? release : 'any');
    this.#pods.push(pod);
    return pod;
  }

  async #stop(pod: Pod): Promise<void> {
    const [atMs, isTroubled] = [this.#world.nowMs, this.#isTroubled];
    pod.referee.givenUpMs = GIVEN_UP_MS.stopping;
    await pod.worker.close();
    this.#collisions.push(...pod.referee.collisions);
    if (isTroubled) this.#stoppedInTrouble.push({ pod, tookMs: this.#world.nowMs - atMs });
    // The pod still passes requests on, as under `exitOnSignal`.
    await this.#world.pause(1_000);
    this.#site.machines.kill(pod.id);
    this.#pods.splice(this.#pods.indexOf(pod), 1);
  }

  async #untilBalanced(): Promise<void> {
    const endMs = this.#world.nowMs + RECOVERY_MS;
    const counts = (): number[] => this.#pods.map(({ worker }) => worker.shards().length);
    const isBalanced = (): boolean =>
      counts().every((count) => Math.abs(count - SHARDS / this.#pods.length) < 1) &&
      counts().reduce((sum, count) => sum + count) === SHARDS;
    for (; !isBalanced(); await this.#world.pause(POLL_MS))
      if (this.#world.nowMs > endMs)
        throw new Error(`no progress: the workers have ${counts().join()} shards`);
  }
}
