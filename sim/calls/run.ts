import { AdminClient } from '../../src/client/index.ts';
import { unawaited } from '../../src/platform/unawaited.ts';
import { Machines } from '../mistakes/machines.ts';
import { Nodes } from '../mistakes/nodes.ts';
import { Store } from '../stores/store.ts';
import { playOut } from '../world/play.ts';
import { SimRandom } from '../world/random.ts';
import type { SimWorld } from '../world/world.ts';
import { Ledger, type Entry } from './ledger.ts';
import { WorkerNetwork } from './network.ts';
import { drawCallScene, type Trouble } from './scene.ts';
import { startPod, type Pod, type Site } from './service.ts';

const NODES = ['n1', 'n2', 'n3'];
const LONGEST_MS = 1_200_000;
const POLL_MS = 250;
/** How many calls are under way on average. Fewer if they take turns, so that no key's queue grows for ever. */
const IN_FLIGHT = { concurrent: 12, ordered: 3 };
/** A pod makes no more calls at once, as behind a pool of connections. A backlog of turns could otherwise outlast the play. */
const MOST_OPEN = 40;
const FAULT_MS = 12_000;
/** After the last fault, the cluster has this long to serve all keys again. It covers the time limit of a call, ms. */
const RECOVERY_MS = 25_000;
const CALM_MS = 3_000;
/** The signals of a stop of all workers arrive within one of these times, ms. */
const SIGNALS_WITHIN_MS = [1, 20, 200, 1_000];
/** No call may take longer, even if its caller is stalled meanwhile, ms. */
const LONGEST_CALL_MS = 20_000 + 2 * FAULT_MS;

/** Plays moves and faults under a service whose keys call each other. */
export async function playCalls(world: SimWorld, seed: number): Promise<void> {
  const play = new CallPlay(world, new SimRandom(seed, 'calls'));
  try {
    await playOut(world, play.run(), world.nowMs + LONGEST_MS);
  } catch (error) {
    if (error instanceof Error) error.message += `\n  ${JSON.stringify(play.site.scene)}`;
    throw error;
  }
}

class CallPlay {
  readonly site: Site;
  readonly #world: SimWorld;
  readonly #nodes: Nodes;
  /** The pods that run, and are not being stopped. */
  readonly #pods: Pod[] = [];
  /** The workers that a fault has killed. Their calls have no end. */
  readonly #killed = new Set<string>();
  #started = 0;
  #release = 1;
  #isCalling = true;

  constructor(world: SimWorld, random: SimRandom) {
    const machines = new Machines(world);
    const endpoints = NODES.map((id) => `${id}:7401`);
    const { net, clock } = machines.begin('operator');
    this.#world = world;
    this.#nodes = new Nodes(machines, NODES, new AdminClient({ endpoints, net, clock }));
    this.site = {
      ...{ random, machines, endpoints, errors: [], scene: drawCallScene(random) },
      network: new WorkerNetwork(world),
      store: new Store({ pool: 1_000, heedsSignals: false }),
      ledger: new Ledger(() => world.nowMs),
    };
  }

  async run(): Promise<void> {
    const [world, { scene, random, machines }] = [this.#world, this.site];
    await this.#nodes.formEmpty();
    await Promise.all(Array.from({ length: scene.workers }, () => this.#start()));
    while (this.#pods.flatMap(({ worker }) => worker.shards()).length < scene.shards)
      await world.pause(POLL_MS);
    await world.pause(CALM_MS);
    const fromMs = world.nowMs;
    world.guard(this.#keepCalling());
    const troubles: Promise<void>[] = [];
    for (const trouble of scene.troubles) {
      await world.pause(1_000 + random.below(4_000));
      troubles.push(this.#cause(trouble));
      if (scene.isPlanned) await troubles.at(-1);
    }
    await Promise.all(troubles);
    await world.pause(scene.isPlanned ? CALM_MS : RECOVERY_MS);
    const calmFromMs = scene.isPlanned ? fromMs : world.nowMs;
    await world.pause(CALM_MS);
    this.#isCalling = false;
    const untilMs = world.nowMs;
    await world.pause(CALM_MS);
    this.#checkProgress(calmFromMs, untilMs);
    await this.#stopAll();
    for (const host of [...NODES, 'operator']) machines.kill(host);
    this.site.ledger.check(this.site.store);
  }

  #checkProgress(calmFromMs: number, untilMs: number): void {
    const { scene, ledger, errors } = this.site;
    const entries = ledger.entries.filter(({ caller }) => !this.#killed.has(caller));
    const tookMs = ({ atMs, end }: Entry): number => (end?.atMs ?? this.#world.nowMs) - atMs;
    const hung = entries.find((entry) => tookMs(entry) > LONGEST_CALL_MS);
    if (hung !== undefined) throw new Error(`no progress: call ${hung.id} has taken ${tookMs(hung)} ms`);
    if (scene.isPlanned && errors.length > 0) throw new Error(`unserved: in a planned move, ${errors[0]}`);
    const calm = entries.filter(({ atMs }) => atMs >= calmFromMs && atMs < untilMs);
    const failed = calm.find(({ end }) => end?.code !== 'answered');
    if (failed !== undefined || calm.length === 0)
      throw new Error(`unserved: a call has failed without a fault: ${JSON.stringify(failed)}`);
  }

  /** Stops all workers under traffic. Each handler that has begun must finish its calls. */
  async #stopAll(): Promise<void> {
    const [world, { random, ledger }] = [this.#world, this.site];
    const [first, withinMs] = [ledger.entries.length, random.pick(SIGNALS_WITHIN_MS)];
    this.#isCalling = true;
    world.guard(this.#keepCalling());
    await world.pause(CALM_MS);
    await Promise.all(
      this.#pods.map(({ worker }) => world.pause(random.below(withinMs)).then(() => worker.close())),
    );
    this.#isCalling = false;
    await world.pause(CALM_MS);
    const cut = ledger.entries.slice(first).find(({ begun, end }) => begun > 0 && end?.code !== 'answered');
    if (cut !== undefined)
      throw new Error(`unserved: the stop of all workers has cut a call off: ${JSON.stringify(cut)}`);
  }

  async #keepCalling(): Promise<void> {
    const { scene, random, machines } = this.site;
    const everyMs =
      (scene.depth * scene.handlerMs) / 2 / IN_FLIGHT[scene.isOrdered ? 'ordered' : 'concurrent'];
    for (; this.#isCalling; await this.#world.pause(Math.max(5, everyMs))) {
      const awake = this.#pods.filter(({ worker }) => !machines.processOf(worker.id).stalled);
      const pod = awake.length > 0 ? random.pick(awake) : undefined;
      if (pod !== undefined && pod.open < MOST_OPEN) unawaited(pod.call());
    }
  }

  async #cause(trouble: Trouble): Promise<void> {
    const { random, machines, network } = this.site;
    const pod = random.pick(this.#pods);
    const { id } = pod.worker;
    const lasts = (): Promise<void> => this.#world.pause(random.below(FAULT_MS));
    const cut = (isCut: boolean): void => NODES.forEach((node) => machines.network.setCut(id, node, isCut));
    switch (trouble) {
      case 'deploy':
        this.#release++;
        for (const old of [...this.#pods]) await this.#start().then(() => this.#stop(old));
        return;
      case 'join':
        return this.#start();
      case 'stop':
        return this.#stop(pod);
      case 'kill':
        return this.#kill(pod);
      case 'stall':
        machines.processOf(id).stall();
        return lasts().then(() => machines.processOf(id).resume(random.chance(0.5)));
      case 'cutOff':
        cut(true);
        return lasts().then(() => cut(false));
      case 'heldLinks':
        network.held = id;
        return lasts().then(() => void (network.held = null));
      case 'resetLinks':
        return network.reset();
      case 'election':
        return this.#nodes.restart([this.#nodes.node.raftStatus().leaderId ?? 'n1']);
    }
  }

  async #start(): Promise<void> {
    const pod = await startPod(this.site, `w${++this.#started}`, `r${this.#release}`);
    this.#pods.push(pod);
    const { worker } = pod;
    while (!worker.ready && this.#pods.includes(pod)) await this.#world.pause(POLL_MS);
  }

  /** Takes a pod out of service, unless it is the last one. Returns whether it has. */
  #retire(pod: Pod): boolean {
    const mayGo = this.#pods.length > 1 && this.#pods.includes(pod);
    if (mayGo) this.#pods.splice(this.#pods.indexOf(pod), 1);
    return mayGo;
  }

  /** Stops a pod, and ends its process once its own calls have ended. */
  async #stop(pod: Pod): Promise<void> {
    const { id } = pod.worker;
    if (!this.#retire(pod)) return;
    await pod.worker.close();
    const isCalling = (): boolean =>
      this.site.ledger.entries.some(({ caller, end }) => caller === id && end === null);
    while (isCalling()) await this.#world.pause(POLL_MS);
    await this.#world.pause(POLL_MS);
    this.site.machines.kill(id);
  }

  async #kill(pod: Pod): Promise<void> {
    if (!this.#retire(pod)) return;
    this.#killed.add(pod.worker.id);
    this.site.machines.kill(pod.worker.id);
    await this.#start();
  }
}
