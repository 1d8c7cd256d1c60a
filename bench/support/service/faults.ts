import { rmSync, writeFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { whenLevel, WATCH_MS, type Scene } from './scenes.ts';
import { faultFile } from './system.ts';

/** How long a rollout waits for a new worker's probe. It is longer than a request may take, ms. */
const PROBE_MS = 20_000;
const DATABASE_AWAY_MS = 5_000;
const RESTART_MS = 1_000;
/** With no crash for this long, the poison shard counts as parked. A crash and its failover take half of it, ms. */
const CALM_MS = 15_000;
const MOST_CRASHES = 20;

/** A rollout that obeys the probe, and is rolled back if the first new worker does not get ready. */
function brokenRelease(fault: 'throws' | 'hangs'): Scene {
  return whenLevel(async (service) => {
    const { process } = (await service.prepare(1, { release: fault, fault }))[0]!;
    let note = 'never ready';
    const result = await service.measure(0, async () => {
      process.child.kill('SIGUSR2');
      const isReady = await Promise.race([
        process.line(/^ready$/).then(Boolean, () => false),
        sleep(PROBE_MS, false),
      ]);
      if (isReady) await service.signalOldest('SIGTERM').exited;
      note = `${isReady ? 'ready' : note}, failures on ${service.failedKeys} of ${service.system.keys.length} shards`;
      process.child.kill('SIGTERM');
      await process.exited;
    });
    return { ...result, note };
  });
}

/** The scenes in which the service itself is at fault. They need `worker.ready`, so only evenkeel plays them. */
export const FAULT_SCENES: Readonly<Record<string, Scene>> = {
  database: whenLevel((service) =>
    service.measure(0, async () => {
      writeFileSync(faultFile('database'), '');
      await sleep(DATABASE_AWAY_MS);
      rmSync(faultFile('database'));
      await sleep(WATCH_MS);
    }),
  ),
  throws: brokenRelease('throws'),
  hangs: brokenRelease('hangs'),
  poison: whenLevel(async (service) => {
    let crashes = 0;
    const result = await service.watch(async () => {
      writeFileSync(faultFile('poison'), '');
      for (; crashes < MOST_CRASHES; crashes++) {
        const exits = service.members.map(({ process }, at) => process.exited.then(() => at));
        const [spare, at] = await Promise.all([
          service.prepare(1),
          Promise.race([...exits, sleep(CALM_MS, -1)]),
        ]);
        if (at < 0) break;
        service.members.splice(at, 1);
        await sleep(RESTART_MS);
        await service.join(spare);
      }
    });
    return { ...result, note: `${crashes} crashes` };
  }),
};
