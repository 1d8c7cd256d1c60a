/**
 * The longest time in which a shard takes no append while brokers restart, or while one is sick.
 *   npm run bench -- stopping [restart] [evict] [hang] [full] [slow-link]
 * TEST_MAIN names the `dist/src/main.js` of another build.
 */
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { BROKERS, StoppingRig } from '../../tests/support/processes/stopping-rig.ts';
import { Site } from '../support/streams/site.ts';
import { playSlowLink } from '../support/streams/slow-link.ts';

/** This scene needs more traffic than the others, and so has a cluster of its own. */
const SLOW_LINK = 'slow-link';
/** A broker has measured its free space again after this time, ms. */
const MEASURED_MS = 3_000;

const SCENES: Readonly<Record<string, (rig: StoppingRig) => Promise<void>>> = {
  /** Each broker stays away until every shard takes appends without it. */
  async restart(rig) {
    for (const id of BROKERS) {
      await rig.process(id).kill('SIGTERM');
      await rig.load.progress(10);
      await rig.startBroker(id);
      await rig.inSync();
    }
  },
  async evict(rig) {
    rig.hangDisk('b2');
    await rig.rpc('broker.evict', { id: 'b2' });
    await rig.load.progress(10);
  },
  async hang(rig) {
    rig.hangDisk('b2');
    await rig.load.progress(10);
  },
  async full(rig) {
    rig.fillDisk('b2');
    await sleep(MEASURED_MS);
    await rig.load.progress(10);
  },
};
const NAMES = [...Object.keys(SCENES), SLOW_LINK];

const named = process.argv.slice(2);
for (const name of named.length > 0 ? named : NAMES) {
  if (name === SLOW_LINK) {
    const build = join(process.env['TEST_MAIN'] ?? 'dist/src/main.js', '../../..');
    console.log(name, await Site.with(build, playSlowLink));
    continue;
  }
  const scene = SCENES[name];
  if (scene === undefined) throw new Error(`no scene ${name}: choose from ${NAMES.join(', ')}`);
  const rig = await StoppingRig.start(12);
  const takeGapMs = (): number => {
    const ms = Math.round(rig.load.longestGapMs);
    rig.load.longestGapMs = 0;
    return ms;
  };
  try {
    takeGapMs();
    await rig.load.progress(100);
    const calmMs = takeGapMs();
    const copies = await rig.copiesMadeBy(() => scene(rig));
    const gapMs = takeGapMs();
    console.log(name, {
      calmMs,
      gapMs,
      copies,
      unknown: rig.unknownAppends,
      failures: await rig.verify(),
      records: rig.ledger.total,
    });
  } catch (error) {
    console.log(name, { gapMs: takeGapMs(), gaveUp: String(error) });
    process.exitCode = 1;
  } finally {
    await rig.stop();
  }
}
