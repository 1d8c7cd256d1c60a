import type { AdminClient } from '../../src/client/index.ts';
import { EvenkeelError } from '../../src/errors.ts';
import { DEPLOYS, type Stage } from './events.ts';
import { RESOURCE, type Pod } from './fleet.ts';

const LONG_CALLERS = 4;
/** Long work outlasts `handOverMs`, so a hand-over that did not wait for it would cut it off, ms. */
const LONG_MS = { least: 6_000, most: 20_000 };
const SHORT_MS = 100;
const SHORT_EVERY_MS = 100;
/** The limit of a move's wait, and of a stop's, ms. */
const WAIT_MS = 90_000;
/** The longest that a request may wait to begin: one hold, and one hand-over, ms. */
const MOST_HELD_MS = 2_000;
const RETRY_MS = 20;

/**
 * Plays growth, a drain and a deploy under long work. Throws if a planned move cuts work off before its limit,
 * or if it keeps other work waiting.
 */
export async function playLongWork(stage: Stage, admin: AdminClient): Promise<void> {
  const { fleet, random } = stage;
  const { world } = stage.machines;
  fleet.waitMs = WAIT_MS;
  await DEPLOYS.rollout(stage);
  await world.pause(10_000);
  /** When the present event began. No wait can have reached its limit earlier than `WAIT_MS` after that. */
  let eventAtMs = world.nowMs;
  const end = new AbortController();
  let keys = 0;
  const isBeforeLimit = (): boolean => world.nowMs - eventAtMs < WAIT_MS;
  /** Returns whether the work has begun. */
  const tryRequest = async (key: string, workMs: number, sentAtMs: number): Promise<boolean> => {
    const owner = fleet.pods.find(({ worker }) => worker?.owns(RESOURCE, key))?.worker;
    let hasBegun = false;
    try {
      await owner?.run(RESOURCE, key, async ({ signal }) => {
        hasBegun = true;
        const heldMs = Math.round(world.nowMs - sentAtMs);
        if (heldMs > MOST_HELD_MS && isBeforeLimit())
          throw new Error(`bound: a request has waited for ${heldMs} ms during a move`);
        await world.pause(workMs);
        if (signal.aborted && isBeforeLimit())
          throw new Error('unsafe: a planned move has cut work off before its limit');
      });
    } catch (error) {
      if (!(error instanceof EvenkeelError)) throw error;
    }
    return hasBegun;
  };
  const request = async (workMs: number): Promise<void> => {
    const [key, sentAtMs] = [`work-${++keys}`, world.nowMs];
    while (!(await tryRequest(key, workMs, sentAtMs))) await world.pause(RETRY_MS);
  };
  const callLong = async (): Promise<void> => {
    while (!end.signal.aborted) await request(random.between(LONG_MS.least, LONG_MS.most));
  };
  const sendShort = (): void => {
    world.guard(request(random.between(0, SHORT_MS)));
    if (!end.signal.aborted) world.schedule(SHORT_EVERY_MS, 'requests', sendShort);
  };
  const callers = Array.from({ length: LONG_CALLERS }, callLong);
  for (const caller of callers) world.guard(caller);
  sendShort();
  const play = async (event: () => unknown): Promise<void> => {
    eventAtMs = world.nowMs;
    await event();
    do await world.pause(LONG_MS.least);
    while ((await admin.call('move.list')).items.length > 0);
  };
  const [drained, ...others] = fleet.running as [Pod, ...Pod[]];
  await play(() => [fleet.add(stage.current), fleet.add(stage.current)]);
  await play(() => admin.call('broker.drain', { id: drained.id }));
  await play(() => fleet.stop(drained));
  await play(() => {
    fleet.add({ name: `v${++stage.releases}` });
    return fleet.stop(random.pick(others));
  });
  end.abort();
  await Promise.all(callers);
  fleet.waitMs = 0;
}
