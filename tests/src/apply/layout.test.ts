import { beforeEach, describe, expect, it } from 'vitest';
import type { AimRow, LayoutHeader } from '../../../placement/model/index.ts';
import type { Command } from '../../../src/command/index.ts';
import { aimAt } from '../../placement/support/scene.ts';
import { decided, layoutHeader, staged } from '../../support/rows.ts';
import { Harness } from './harness.ts';

const SWAP = aimAt(['b2', 'b1']);
let h: Harness;

beforeEach(() => {
  h = new Harness();
  for (const id of ['b1', 'b2', 'b3']) h.register(id);
  h.create('s', { shards: 4 });
  for (const n of [0, 1, 2]) h.place({ shard: `stream:s/${n}`, next: decided(['b1', 'b2']) });
});

const aim = (n: number, to: Omit<AimRow, 'shard'> = SWAP): AimRow => ({ shard: `stream:s/${n}`, ...to });
const part = (number: number, ...aims: AimRow[]): Command => ({
  type: 'layout',
  part: number,
  aims,
  last: null,
});
const last = (
  header: Partial<LayoutHeader>,
  aims: AimRow[] = [],
  number = 0,
  answers = h.state.appliedIndex,
): Command => ({
  type: 'layout',
  part: number,
  aims,
  last: { header: layoutHeader(header), answers },
});
const aimedShards = () => h.state.assignments.list().flatMap((row, n) => (row.aim === undefined ? [] : n));
const events = () => h.state.events.map(({ cause }) => cause);

describe('a layout in parts', () => {
  it('becomes visible with its last part, at no new generation, and leaves no parts behind', () => {
    const { generation } = h.assignment();
    h.ok(part(0, aim(0)));
    h.ok(part(1, aim(1)));
    expect([aimedShards(), h.state.layout]).toEqual([[], null]);
    h.ok(last({ id: 1 }, [aim(2)], 2));
    expect([aimedShards(), h.state.layout?.revision, h.assignment().generation]).toEqual([
      [0, 1, 2],
      h.state.appliedIndex,
      generation,
    ]);
    expect(h.refused(part(3)).message).toContain('in place of part 0');
  });

  it('refuses a part that is skipped or repeated', () => {
    h.ok(part(0));
    h.ok(part(1));
    expect([1, 3].map((number) => h.refused(part(number)).code)).toEqual(['stale', 'stale']);
  });

  it('starts again with its first part', () => {
    h.ok(part(0, aim(0)));
    h.ok(part(1, aim(1)));
    h.ok(last({ id: 1 }, [aim(2)]));
    expect(aimedShards()).toEqual([2]);
  });

  it('outlasts a change of members, but not the term of its leader', () => {
    const { bytes } = h.state;
    h.ok(part(0, aim(0)));
    expect(h.state.bytes).toBeGreaterThan(bytes);
    h.append('config', new Uint8Array());
    h.ok(part(1));
    h.append('noop', new Uint8Array());
    expect([h.state.bytes, h.refused(last({ id: 1 }, [], 2)).code]).toEqual([bytes, 'stale']);
  });
});

describe('a new layout', () => {
  it('is refused unless it has the next id, and then answers no event', () => {
    h.ok(last({ id: 1 }));
    h.ok(last({ id: 2 }));
    h.register('b4');
    for (const id of [1, 4]) expect(h.refused(last({ id }, [aim(0)])).code).toBe('stale');
    expect([aimedShards(), events().length]).toEqual([[], 1]);
    expect(h.refused(part(1)).code).toBe('stale');
  });

  it('leaves the events that came while it was made', () => {
    h.register('b4');
    h.register('b5');
    h.ok(last({ id: 1 }, [], 0, h.state.appliedIndex - 1));
    expect(events()).toEqual([{ event: 'broker_joined', broker: 'b5' }]);
  });

  it('takes the aims of the last one away, and rewrites no row whose aim stays', () => {
    h.ok(last({ id: 1 }, [aim(0), aim(1)]));
    const kept = h.assignment();
    h.ok(last({ id: 2 }, [aim(0), aim(2)]));
    expect(aimedShards()).toEqual([0, 2]);
    expect(h.assignment()).toBe(kept);
  });

  it('sets and ends the home of a row whose aim stays', () => {
    const homes = [{}, { home: 'b1' }, {}].map((home, i) => {
      h.ok(last({ id: i + 1 }, [aim(0, { ...SWAP, ...home })]));
      return h.assignment().home;
    });
    expect(homes).toEqual([undefined, 'b1', undefined]);
  });

  it.each([
    ['a shard without a row', aim(3)],
    ['a broker that is gone', aim(0, aimAt(['b2', 'b9']))],
    ['two copies on a broker', aim(0, aimAt(['b2', 'b2']))],
  ])('skips an aim for %s, and asks for another layout', (_, wrong) => {
    h.ok(last({ id: 1 }, [aim(0)]));
    h.ok(last({ id: 2 }, [wrong, aim(1)]));
    expect([aimedShards(), events()]).toEqual([[1], [{ event: 'aim_missed', shard: wrong.shard }]]);
  });
});

describe('the layout that stands', () => {
  beforeEach(() => {
    h.ok(last({ id: 1 }, [aim(0), aim(1, aimAt(['b1', 'b2', 'b3'], 'restore')), aim(2)]));
  });

  it('keeps its aims and its approval when it answers events, and takes only a new expiry', () => {
    h.ok({ type: 'approveLayout', id: 1 });
    h.report('b1', [{ inSync: ['b1'] }]);
    h.ok(last({ id: 1, expiresAtMs: 9 }));
    expect([aimedShards(), events()]).toEqual([[0, 1, 2], []]);
    expect(h.state.layout).toMatchObject({ approved: true, expiresAtMs: 9 });
    const { revision } = h.state;
    h.ok(last({ id: 1, expiresAtMs: 9 }));
    h.ok({ type: 'approveLayout', id: 1 });
    expect(h.state.revision).toBe(revision);
  });

  it('stays after a rename that it has not seen, if it brings no aims', () => {
    h.ok({ type: 'renameResource', kind: 'stream', name: 's', to: 't', expectedRevision: null });
    h.ok(last({ id: 1 }, [], 0, 0));
    expect(events().map(({ event }) => event)).toEqual(['resource_renamed']);
  });

  it('loses only its optional moves when it is discarded', () => {
    expect(h.ok({ type: 'discardLayout', id: null })).toEqual({ id: 1, shards: 2 });
    expect([aimedShards(), h.state.layout?.discarded]).toEqual([[1], true]);
  });

  it('cannot be discarded if it has only needed moves', () => {
    h.ok(last({ id: 2 }, [aim(1, aimAt(['b1'], 'surplus'))]));
    expect(h.refused({ type: 'discardLayout', id: 2 }).message).toContain('no optional move left');
    expect(h.state.layout?.discarded).toBe(false);
  });

  it.each(['approveLayout', 'discardLayout'] as const)('refuses %s of another id', (type) => {
    expect(h.refused({ type, id: 2 }).code).toBe('refused');
  });

  it('gets a successor on request, which watchers hear of and which ends a cancellation', () => {
    expect(h.do({ type: 'rebalance' })).toEqual({
      ok: true,
      revision: h.state.appliedIndex,
      value: { id: 2 },
    });
    expect(events()).toEqual([{ event: 'rebalance' }]);
    h.ok({ type: 'cancelMoves', scope: 'all', name: '' });
    h.ok({ type: 'rebalance' });
    expect(h.state.stops).toEqual([]);
  });

  it('cannot be balanced again once no shard is left', () => {
    h.ok({ type: 'deleteResource', kind: 'stream', name: 's', expectedRevision: null });
    expect(h.refused({ type: 'rebalance' }).code).toBe('refused');
  });

  it('gives up the aim of a shard that an operator moves', () => {
    h.place({ rule: 'operator', next: decided(['b1', 'b2'], { move: staged({ reason: 'operator' }) }) });
    expect(aimedShards()).toEqual([1, 2]);
  });

  it('is told in the history with its approval and its end, and so is a request for another', () => {
    h.stamp = { wallMs: 1 };
    for (const command of [
      { type: 'approveLayout', id: 1 },
      { type: 'discardLayout', id: null },
      { type: 'rebalance' },
    ] as const)
      h.ok(command);
    expect(h.state.history.list().map(({ event, detail }) => [event, ...detail].join(' '))).toEqual([
      'layout_approved layout 1',
      'layout_discarded layout 1',
      'rebalance',
    ]);
  });
});

it('a discard keeps a move that the constraints of a resource need', () => {
  h.register('b2', { zone: 'x' });
  h.ok({
    type: 'alterResource',
    kind: 'stream',
    name: 's',
    expectedRevision: null,
    constraints: { notZones: ['x'] },
  });
  h.ok(last({ id: 1 }, [aim(0, aimAt(['b1', 'b3'], 'constraint')), aim(1)]));
  h.ok({ type: 'discardLayout', id: 1 });
  expect(aimedShards()).toEqual([0]);
});
