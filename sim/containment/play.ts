import { AdminClient } from '../../src/client/index.ts';
import type { HistoryRow } from '../../src/state/index.ts';
import { askStatements } from '../checks/statements.ts';
import { TruthChecks } from '../checks/truth.ts';
import { Machines } from '../mistakes/machines.ts';
import { Nodes } from '../mistakes/nodes.ts';
import { Fleet } from '../services/fleet.ts';
import type { SimRandom } from '../world/random.ts';
import type { SimWorld } from '../world/world.ts';
import type { Scene } from './scene.ts';
import { TroubledService, WORK_EVERY_MS } from './service.ts';

const NODES = ['n1', 'n2', 'n3'];
const WARM_UP_MS = 20_000;
const ASK_EVERY_MS = 4_000;
const HOTFIX_MS = 120_000;
/** A play goes on for this long after all shards have been served again, to count the moves that restore the balance, ms. */
const AFTERMATH_MS = 40_000;

export interface Outcome {
  /** The mean time for which a healthy shard has done no work. */
  readonly unservedMs: number;
  /** How long the cause has lasted, and how long after its end all shards worked. */
  readonly lastedMs: number;
  readonly recoveryMs: number;
  readonly history: readonly HistoryRow[];
}

/** Plays a scene on a cluster of its own. Without containment, `dampForMs` is 0 and all workers name one release. */
export class Play {
  readonly #world: SimWorld;
  readonly #scene: Scene;
  readonly #contains: boolean;
  readonly #machines: Machines;
  readonly #admin: AdminClient;
  readonly #nodes: Nodes;
  readonly #fleet: Fleet;
  readonly #service: TroubledService;
  #isOver = false;

  constructor(world: SimWorld, scene: Scene, { contains, random }: { contains: boolean; random: SimRandom }) {
    this.#world = world;
    this.#scene = scene;
    this.#contains = contains;
    this.#machines = new Machines(world);
    const { net, clock } = this.#machines.begin('operator');
    this.#admin = new AdminClient({ endpoints: NODES.map((id) => `${id}:7401`), net, clock });
    this.#nodes = new Nodes(this.#machines, NODES, this.#admin);
    this.#fleet = new Fleet(this.#machines, NODES, random);
    this.#service = new TroubledService(world, this.#fleet, scene);
    this.#fleet.program = (...given) => ({
      ...this.#service.createProgram(...given),
      ...(!contains && { release: 'any' }),
    });
  }

  async run(): Promise<Outcome> {
    await this.#nodes.formEmpty();
    if (!this.#contains) await this.#admin.call('placement.policy.set', { dampForMs: 0 });
    for (let count = 0; count < this.#scene.workers; count++) this.#fleet.add({ name: 'first' });
    await this.#world.pause(WARM_UP_MS);
    const [times, unservedMs] = await Promise.all([
      this.#trouble(),
      this.#measure(),
      this.#watchTruth(),
      this.#elect(),
    ]);
    const history = this.#nodes.node.state.history.list();
    for (const host of [...NODES, 'operator', ...this.#fleet.pods.map(({ id }) => id)])
      this.#machines.kill(host);
    return { ...times, unservedMs, history };
  }

  async #trouble(): Promise<Pick<Outcome, 'lastedMs' | 'recoveryMs'>> {
    const [world, service, beganAtMs] = [this.#world, this.#service, this.#world.nowMs];
    service.isTroubled = true;
    const { cause, lastsMs, needsHotfix } = this.#scene;
    await Promise.all([
      world.pause(lastsMs),
      cause.scope === 'release' ? this.#rollOut('broken', lastsMs) : null,
    ]);
    if (needsHotfix && !(await this.#rollOut('hotfix', HOTFIX_MS)))
      throw new Error('no progress: the hotfix does not become ready');
    service.isTroubled = false;
    const endedAtMs = world.nowMs;
    while (!service.shards.every((shard) => service.isServed(shard))) await world.pause(WORK_EVERY_MS);
    const recoveryMs = world.nowMs - endedAtMs;
    await world.pause(AFTERMATH_MS);
    this.#isOver = true;
    return { lastedMs: endedAtMs - beganAtMs, recoveryMs };
  }

  /** Replaces one worker after the other, and obeys the readiness probe. Returns whether it has finished in time. */
  async #rollOut(name: string, withinMs: number): Promise<boolean> {
    const endMs = this.#world.nowMs + withinMs;
    for (const old of this.#fleet.pods.toReversed()) {
      const pod = this.#fleet.add({ name });
      while (pod.worker?.ready !== true) {
        if (this.#world.nowMs > endMs) return false;
        await this.#world.pause(500);
      }
      await this.#fleet.stop(old);
    }
    return true;
  }

  async #measure(): Promise<number> {
    const healthy = this.#service.shards.filter((shard) => this.#service.isHealthy(shard));
    let totalMs = 0;
    for (; !this.#isOver; await this.#world.pause(WORK_EVERY_MS))
      totalMs += WORK_EVERY_MS * healthy.filter((shard) => !this.#service.isServed(shard)).length;
    return totalMs / Math.max(1, healthy.length);
  }

  async #watchTruth(): Promise<void> {
    const checks = new TruthChecks();
    for (; this.#contains && !this.#isOver; await this.#world.pause(ASK_EVERY_MS)) {
      const served = new Map(this.#service.shards.map((shard) => [shard, this.#service.isServed(shard)]));
      const said = await askStatements(this.#admin, () =>
        Promise.race([this.#nodes.metricsText(), this.#world.pause(ASK_EVERY_MS)]),
      );
      if (said === null) checks.forget();
      else checks.check(this.#world.nowMs, this.#nodes.node.raftStatus().term, served, said);
    }
  }

  async #elect(): Promise<void> {
    if (this.#scene.electionAtMs === null) return;
    await this.#world.pause(this.#scene.electionAtMs);
    await this.#nodes.restart([this.#nodes.node.raftStatus().leaderId ?? 'n1']);
  }
}
