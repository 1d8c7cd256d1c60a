import { expect, it } from 'vitest';
import { OpenCalls } from '../../../../src/client/worker/keys/open-calls.ts';
import { SaveQueue } from '../../../../src/client/worker/keys/save-queue.ts';
import { Changes } from '../../../../src/client/worker/keys/changes.ts';
import { VirtualWorld } from '../../../support/worlds/virtual-world.ts';

const QUIET = {
  isUrgent: () => false,
  isHurried: () => false,
  hasRequest: () => false,
  onSaved() {},
  onFailed() {},
};

it('repeats a failed save although the lease comes into danger while it keeps its slot', async () => {
  const world = new VirtualWorld();
  const { clock } = world.process('w1');
  const tools = { clock, calls: new OpenCalls(clock), queue: new SaveQueue(clock) };
  let calls = 0;
  const saves = new Changes(
    { name: 'k', isUnloading: false },
    {
      ...QUIET,
      tools,
      save: () => (++calls === 1 ? Promise.reject(new Error('no database')) : Promise.resolve()),
    },
  );
  await saves.use(() => {});
  saves.saveSoon();
  await world.advance(50);
  saves.saveSoon();
  await world.advance(2_000);
  expect([calls, saves.isUnsaved]).toEqual([2, false]);
});

it('counts the stall of an unload from its own save, and not from its wait for a save that hangs', async () => {
  const world = new VirtualWorld();
  const { clock } = world.process('w1');
  const tools = { clock, calls: new OpenCalls(clock), queue: new SaveQueue(clock) };
  const key = { name: 'k', isUnloading: false };
  const beganAtMs = [];
  const save = () => new Promise(() => beganAtMs.push(clock.now()));
  const saves = new Changes(key, { ...QUIET, tools, save });
  await saves.use(() => {});
  saves.saveSoon();
  await world.advance(30_000);
  key.isUnloading = true;
  let stalledMs = 0;
  void saves.saveForUnload(
    tools.calls.begin((ms) => (stalledMs = ms)),
    2,
  );
  await world.advance(20_000);
  expect(beganAtMs).toHaveLength(2);
  expect(stalledMs).toBeLessThanOrEqual(clock.now() - beganAtMs[1]);
});
