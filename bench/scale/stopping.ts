/**
 * The longest time in which a shard takes no append while brokers restart, or while the disk of one hangs.
 *   npm run bench -- stopping [restart] [evict] [hang]
 * TEST_MAIN names the `dist/src/main.js` of another build.
 */
import { BROKERS, StoppingRig } from '../../tests/support/processes/stopping-rig.ts';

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
};

const named = process.argv.slice(2);
for (const name of named.length > 0 ? named : Object.keys(SCENES)) {
  const scene = SCENES[name];
  if (scene === undefined) throw new Error(`no scene ${name}: choose from ${Object.keys(SCENES).join(', ')}`);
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
