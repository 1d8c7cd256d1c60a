import { setTimeout as sleep } from 'node:timers/promises';
import type { Service } from './service.ts';
import type { Options, Result } from './system.ts';

/** An old worker gets SIGTERM `stepMs` after a new one has joined, and SIGKILL `graceMs` later, as in Kubernetes. */
export const DEPLOY = { loadMs: 1_000, stepMs: 2_000, graceMs: 30_000 };
/** How long a scene watches for needless moves. It is longer than evenkeel needs to declare a worker down. */
export const WATCH_MS = 10_000;

export type Scene = (service: Service, options: Options) => Promise<Result>;

/** Adds workers until there are enough, and waits until they are level. */
async function fill(service: Service, { workers }: Options): Promise<Result> {
  const prepared = await service.prepare(Math.max(0, workers - service.members.length));
  return service.measure(0, () => service.join(prepared));
}

/** Makes a scene begin with a level service. */
export function whenLevel(scene: Scene): Scene {
  return async (service, options) => {
    if (service.members.length < options.workers && (await fill(service, options)).levelMs === null)
      throw new Error('the workers did not become level before the scene');
    return scene(service, options);
  };
}

function signalled(signal: NodeJS.Signals): Scene {
  return whenLevel(async (service) => {
    const victim = service.members[0]!;
    const result = await service.measure(service.shardsOf(victim), () => service.signalOldest(signal));
    await victim.process.kill();
    return result;
  });
}

/** A supervisor starts the worker again at once, under its id. */
const restarted = whenLevel(async (service) => {
  const victim = service.members[0]!;
  const prepared = await service.prepare(1, { ids: victim.ids });
  return service.measure(0, async () => {
    await service.signalOldest('SIGKILL').exited;
    await service.join(prepared);
  });
});

/** How long a crash takes depends on where it falls between two heartbeats. Returns the run with the median gap. */
function medianOfThree(scene: Scene): Scene {
  return async (service, options) => {
    const results: Result[] = [];
    while (results.length < 3) results.push(await scene(service, options));
    return results.sort((a, b) => a.gapMs - b.gapMs)[1]!;
  };
}

/** The scenes of a few workers. They are played in this order, on one cluster. */
export const SCENES: Readonly<Record<string, Scene>> = {
  start: fill,
  join: whenLevel(async (service, { shards }) => {
    const prepared = await service.prepare(1);
    return service.measure(Math.floor(shards / (service.members.length + 1)), () => service.join(prepared));
  }),
  sigterm: signalled('SIGTERM'),
  crash: medianOfThree(signalled('SIGHUP')),
  restart: medianOfThree(restarted),
  kill: medianOfThree(signalled('SIGKILL')),
  sigstop: signalled('SIGSTOP'),
  deploy: whenLevel(async (service, { shards }) => {
    const prepared = await service.prepare(service.members.length, { release: 'v2', loadMs: DEPLOY.loadMs });
    return service.measure(shards, async () => {
      for (const next of prepared) {
        await service.join([next]);
        await sleep(DEPLOY.stepMs);
        const old = service.signalOldest('SIGTERM');
        await Promise.race([old.exited, sleep(DEPLOY.graceMs)]);
        await old.kill();
      }
    });
  }),
  away: whenLevel((service, { awayMs }) =>
    service.measure(0, async () => {
      await service.system.killControlPlane();
      await sleep(awayMs);
      service.startClock();
      await service.system.restartControlPlane();
      await sleep(WATCH_MS);
    }),
  ),
};

/** Kills the leading node under many workers, which share a few processes. */
export const nodeScene: Scene = async (service, { workers, crowd }) => {
  const prepared = await service.prepare(workers, { workersEach: Math.ceil(crowd / workers) });
  await service.measure(0, () => service.join(prepared));
  return service.measure(0, async () => {
    await service.system.killLeader?.();
    await sleep(WATCH_MS);
  });
};
