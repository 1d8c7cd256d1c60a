import { describe, expect, it, vi } from 'vitest';
import { Activity, type ControlNode } from '../../../../src/node/index.ts';
import { Semaphore } from '../../../../src/platform/semaphore.ts';
import { MAX_WATCHED_RESOURCES, type BrokerPush } from '../../../../src/protocol/index.ts';
import { FanOut, type WatchFilter } from '../../../../src/watch/index.ts';
import { SharedPushes } from '../../../../src/wire/broker/shared-pushes.ts';
import { BrokerWatch } from '../../../../src/wire/broker/watch.ts';
import { HandState } from '../../../support/fakes/hand-state.ts';
import { VirtualClock } from '../../../support/fakes/virtual-clock.ts';

const A = { resources: new Set(['stream:a']) };

function brief(push: BrokerPush): string {
  if (push.type === 'watch.extended') return `extended ${push.resources.join()}`;
  if (push.type === 'watch.changes') return `changes ${push.revision}`;
  if (push.type !== 'watch.snapshot') return push.type;
  const rows = [...push.brokers.map(({ id }) => id), ...push.assignments.map(({ shard }) => shard)];
  return `snapshot ${push.revision} ${rows.join()}`;
}

/** A watch that has caught up with revision 7, on a node with three streams that sends one snapshot at a time. */
async function watched(filter: WatchFilter = A) {
  const state = new HandState('b1');
  for (const name of ['a', 'b', 'c']) {
    state.stream(name, 1);
    state.shard(`stream:${name}/0`, ['b1']);
  }
  const [clock, gate] = [new VirtualClock({ thorough: true }), new Semaphore(1)];
  const link = { unread: 0, sent: [] as string[], leaderId: 'n1' as string | null };
  const node = {
    feed: state.ring,
    state: state.view,
    activity: new Activity(),
    leadership: () => link,
  } as unknown as ControlNode;
  const watch = new BrokerWatch(
    {
      ...{ clock, gate, node, fanOut: new FanOut(state.ring, clock), shared: new SharedPushes() },
      push: (push) => void link.sent.push(brief(push)),
      unreadBytes: () => link.unread,
      tooSlow: () => {},
    },
    1,
    filter,
  );
  watch.start(state.view.revision);
  await clock.settle();
  const change = (name: string) => state.shard(`stream:${name}/0`, ['b1'], { epoch: state.view.revision });
  return { state, clock, gate, link, watch, change };
}

describe('an extended watch', () => {
  it('reads and sends only the rows of the added resources, and then follows all', async () => {
    const { state, clock, link, watch, change } = await watched();
    const list = vi.spyOn(state.view.assignments, 'list');
    watch.extend(['stream:b']);
    await clock.settle();
    for (const name of ['a', 'b', 'c']) change(name);
    expect(link.sent).toEqual(['extended stream:b', 'snapshot 7 stream:b/0', 'changes 8', 'changes 9']);
    expect(list).not.toHaveBeenCalled();
  });

  it('is refused by a node without a leader, which may not know a new resource', async () => {
    const { link, watch } = await watched();
    link.leaderId = null;
    expect(() => watch.extend(['stream:new'])).toThrow(expect.objectContaining({ code: 'no_leader' }));
  });

  it('keeps sending changes while it waits at the gate, and joins the requests of that time', async () => {
    const { clock, gate, link, watch, change } = await watched();
    const blocker = (): void => {};
    gate.enter(blocker);
    watch.extend(['stream:b']);
    await clock.settle();
    change('a');
    change('b');
    watch.extend(['stream:c']);
    gate.leave(blocker);
    await clock.settle();
    expect(link.sent).toEqual([
      'changes 8',
      'extended stream:b,stream:c',
      'snapshot 9 stream:b/0,stream:c/0',
    ]);
  });

  it('sends its backlog before the snapshot', async () => {
    const { clock, link, watch, change } = await watched();
    link.unread = Infinity;
    watch.extend(['stream:b']);
    change('a');
    await clock.advance(100);
    link.unread = 0;
    await clock.advance(100);
    expect(link.sent).toEqual(['changes 8', 'extended stream:b', 'snapshot 8 stream:b/0']);
  });

  it('resyncs the resources that were added before, and adds the others afterwards', async () => {
    const { state, clock, link, watch, change } = await watched();
    watch.extend(['stream:b']);
    await clock.settle();
    watch.extend(['stream:c']);
    state.install(() => change('a'));
    await clock.settle();
    expect(link.sent.slice(2)).toEqual([
      'watch.resync',
      'snapshot 8 b1,stream:a/0,stream:b/0',
      'extended stream:c',
      'snapshot 8 stream:c/0',
    ]);
  });

  it('sends the workers of the added resources to limited credentials', async () => {
    const { state, clock, link, watch } = await watched({ ...A, otherWorkers: false });
    for (const name of ['b', 'c'])
      state.broker(`of-${name}`, { labels: { [`evenkeel/worker/stream:${name}`]: '1' } });
    watch.extend(['stream:b']);
    await clock.settle();
    expect(link.sent.at(-1)).toBe('snapshot 9 b1,of-b,stream:b/0');
  });

  it('frees the gate if it ends before the snapshot', async () => {
    const { clock, gate, link, watch } = await watched();
    watch.extend(['stream:b']);
    watch.end();
    await clock.settle();
    const next = vi.fn<() => void>();
    gate.enter(next);
    expect(next).toHaveBeenCalledOnce();
    expect(link.sent).toEqual([]);
  });
});

it.each([
  [{}, ['stream:b'], 'only a watch that lists'],
  [{ resources: 'all' as const }, ['stream:b'], 'only a watch that lists'],
  [A, ['*'], 'cannot be extended by *'],
  [A, Array.from({ length: MAX_WATCHED_RESOURCES }, (_, n) => `stream:s${n}`), 'at most 1000 resources'],
])('an extension that no filter could express is refused: case %#', async (filter, keys, message) => {
  const { watch } = await watched(filter);
  expect(() => watch.extend(keys)).toThrow(message);
});
