import { expect, it } from 'vitest';
import { OpenCalls } from '../../../../src/client/worker/keys/open-calls.ts';
import { SaveQueue } from '../../../../src/client/worker/keys/save-queue.ts';
import { SavesInUse } from '../../../../src/client/worker/keys/saves-in-use.ts';
import { VirtualWorld } from '../../../support/worlds/virtual-world.ts';

it('repeats a failed save although the lease comes into danger while it keeps its slot', async () => {
  const world = new VirtualWorld();
  const { clock } = world.process('w1');
  const tools = { clock, calls: new OpenCalls(clock), queue: new SaveQueue(clock) };
  let calls = 0;
  const saves = new SavesInUse(
    { name: 'k', users: 0, isUnloading: false },
    {
      tools,
      save: () => (++calls === 1 ? Promise.reject(new Error('no database')) : Promise.resolve()),
      onSaved() {},
      onFailed() {},
    },
  );
  saves.noteUse();
  saves.saveSoon();
  await world.advance(50);
  saves.saveSoon();
  await world.advance(2_000);
  expect([calls, saves.isUnsaved, tools.queue.running]).toEqual([2, false, 0]);
});
