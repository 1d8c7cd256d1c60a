import type { Machines } from '../mistakes/machines.ts';
import type { SimRandom } from '../world/random.ts';
import { SHARDS, type Fleet, type Pod, type Release } from './fleet.ts';

/**
 * A healthy release must be ready within this time, in ms. Crashes by other causes may damp its workers for
 * two minutes.
 */
const READY_MS = 300_000;
/** When an operator rolls a stuck rollout back, ms. */
const ROLL_BACK_MS = 15_000;
const CONGESTED_BYTES_PER_MS = 50;
const PODS = { least: 4, most: 9 };

export interface Stage {
  readonly machines: Machines;
  readonly nodes: readonly string[];
  readonly fleet: Fleet;
  readonly random: SimRandom;
  /** The release that an autoscaler starts. */
  current: Release;
  releases: number;
}

type Event = (stage: Stage) => Promise<void>;

/** The kinds of deploy. A round has at most one of them. */
export const DEPLOYS = {
  async rollout(stage) {
    const old = [...stage.fleet.pods];
    const release = { name: `v${++stage.releases}` };
    for (const pod of old) await replace(stage, pod, release);
    stage.current = release;
  },
  async rollback(stage) {
    const release = { name: `v${++stage.releases}` };
    const fresh: Pod[] = [];
    for (const pod of stage.fleet.pods.slice(0, 2)) fresh.push(await replace(stage, pod, release));
    for (const pod of fresh) await replace(stage, pod, stage.current);
  },
  async canary(stage) {
    const pod = stage.fleet.add({ name: `v${++stage.releases}` });
    await stage.machines.world.pause(stage.random.between(20_000, 60_000));
    await stage.fleet.stop(pod);
  },
  async brokenRelease(stage) {
    const { fleet, random, machines } = stage;
    const fault = random.pick(['throws', 'hangs', 'crashes'] as const);
    const release = { name: `v${++stage.releases}`, fault };
    const pods = Array.from({ length: 1 + random.below(3) }, () => fleet.add(release));
    await machines.world.pause(ROLL_BACK_MS);
    await Promise.all(pods.map((pod) => fleet.stop(pod)));
  },
} satisfies Record<string, Event>;

/** The kinds of trouble. A round may have any number of them. */
export const TROUBLES = {
  async poison({ fleet, random }) {
    fleet.poison.add(random.below(SHARDS));
  },
  async outage({ fleet, machines }) {
    fleet.isDatabaseAway = true;
    await machines.world.pause(5_000);
    fleet.isDatabaseAway = false;
  },
  async crash({ fleet, random }) {
    if (fleet.running.length > 0) fleet.crash(random.pick(fleet.running));
  },
  async cutOff({ fleet, random, machines, nodes }) {
    const { id } = random.pick(fleet.pods);
    for (const isCut of [true, false]) {
      for (const node of nodes) {
        machines.network.setCut(id, node, isCut);
        machines.network.setCut(node, id, isCut);
      }
      if (isCut) await machines.world.pause(8_000);
    }
    // On a congested link, the answer to a heartbeat arrives well before the rows that the worker has missed.
    const links = nodes.map((node) => machines.network.link(node, id));
    for (const link of links) link.bytesPerMs = CONGESTED_BYTES_PER_MS;
    await machines.world.pause(5_000);
    for (const link of links) link.bytesPerMs = 0;
  },
  async autoscale({ fleet, random, current, machines }) {
    const own = fleet.pods.filter(({ release, isStopping }) => release === current && !isStopping);
    const leaving = own.slice(PODS.least / 2);
    await Promise.all(leaving.map((pod, n) => machines.world.pause(200 * n).then(() => fleet.stop(pod))));
    await machines.world.pause(random.between(0, 10_000));
    const wanted = PODS.least + random.below(PODS.most - PODS.least);
    while (fleet.pods.filter(({ release }) => release.fault === undefined).length <= wanted)
      fleet.add(current);
  },
} satisfies Record<string, Event>;

/** One step of a rollout that obeys the readiness probe. */
async function replace({ fleet, machines: { world } }: Stage, old: Pod, release: Release): Promise<Pod> {
  const pod = fleet.add(release);
  for (
    const endMs = world.nowMs + READY_MS;
    pod.worker?.ready !== true && !pod.isStopping;
    await world.pause(500)
  )
    if (world.nowMs > endMs) throw new Error(`no progress: ${pod.id} of a healthy release is not ready`);
  await fleet.stop(old);
  return pod;
}
