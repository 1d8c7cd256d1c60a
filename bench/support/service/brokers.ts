import { setTimeout as sleep } from 'node:timers/promises';
import { StoppingRig } from '../../../tests/support/processes/stopping-rig.ts';
import { killNodes, restartNodes } from './evenkeel.ts';
import { WATCH_MS } from './scenes.ts';
import type { Options, Report, Result } from './system.ts';

export const BROKER_SHARDS = 4;

/** Runs an event under appends, and then looks for every acknowledged record. A move is a change of leader. */
async function measure(rig: StoppingRig, fewestMoves: number, event: () => Promise<void>): Promise<Result> {
  const { load } = rig;
  const before = { rows: await rig.rows(), appends: load.appends, failed: load.failedAppends };
  load.longestGapMs = 0;
  await event();
  await load.progress(10);
  const figures = {
    gapMs: load.longestGapMs,
    requests: load.appends - before.appends,
    failed: load.failedAppends - before.failed,
    moves: (await rig.rows()).filter(({ leader }, n) => leader !== before.rows[n]?.leader).length,
  };
  const failures = await rig.verify();
  if (failures.length > 0) throw new Error(`the verifier has found:\n${failures.join('\n')}`);
  return { ...figures, fewestMoves };
}

/** Plays the scenes `away` and `kill` on reference brokers with a stream that is not exclusive. */
export async function playBrokers({ scenes, awayMs }: Options, report: Report): Promise<void> {
  const rig = await StoppingRig.start(BROKER_SHARDS);
  try {
    await rig.rpc('resource.alter', { name: 's', exclusive: false });
    await rig.inSync();
    await rig.load.progress(100);
    if (scenes.includes('away')) {
      const result = await measure(rig, 0, async () => {
        await killNodes(rig.cluster);
        await sleep(awayMs);
        await restartNodes(rig.cluster);
        await sleep(WATCH_MS);
      });
      report('away', result);
    }
    if (scenes.includes('kill')) {
      const leaders = (await rig.rows()).map(({ leader }) => leader);
      const victim = leaders[0] ?? '';
      const led = leaders.filter((leader) => leader === victim).length;
      report('kill', await measure(rig, led, async () => void (await rig.process(victim).kill())));
    }
  } finally {
    await rig.stop();
  }
}
