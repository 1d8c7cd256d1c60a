import { describe, expect, it } from 'vitest';
import { balancesTotals, DEFAULT_POLICY } from '../../../placement/model/index.ts';
import { restoredState } from '../../../src/apply/restore/restore.ts';
import { decodeSnapshot } from '../../../src/state/index.ts';
import { decided } from '../../support/rows.ts';
import { Harness, importOf } from './harness.ts';

function atVersion5({
  zone = 'a',
  isPlaced = true,
}: { zone?: string | null; isPlaced?: boolean } = {}): Harness {
  const h = new Harness();
  h.stamp = { wallMs: 1 };
  h.ok({ type: 'raiseVersion', to: 5 });
  for (const id of ['b1', 'b2']) h.register(id, { zone });
  h.create('s');
  if (isPlaced) h.place({ next: decided(['b1', 'b2']) });
  return h;
}

const RISE = { type: 'raiseVersion', to: 6 } as const;

describe('balanceTotals', () => {
  it('stays off when a cluster with zones and shards is upgraded, which asks for no layout', () => {
    const h = atVersion5();
    const { events } = h.state;
    h.ok(RISE);
    expect([balancesTotals(h.state), h.state.events]).toEqual([false, events]);
    expect(decodeSnapshot(h.machine.snapshot()).stateHash).toBe(h.state.stateHash);
  });

  it.each([{ zone: null }, { isPlaced: false }])('is on after an upgrade with %j', (options) => {
    const h = atVersion5(options);
    h.ok(RISE);
    expect([balancesTotals(h.state), h.state.policy]).toEqual([true, DEFAULT_POLICY]);
  });

  it('stays off in the restore of an earlier backup, and on in that of a later one', () => {
    const h = atVersion5();
    const restored = () => restoredState(decodeSnapshot(h.machine.snapshot()), 2, 'a backup');
    expect(balancesTotals(restored())).toBe(false);
    h.ok(RISE);
    h.ok({ type: 'setPolicy', expectedRevision: null, patch: { balanceTotals: true } });
    expect(balancesTotals(restored())).toBe(true);
  });

  it.each([
    [{}, false],
    [{ balanceTotals: true }, true],
  ])('follows an import with the policy %j', (keys, expected) => {
    const h = atVersion5();
    h.ok(RISE);
    for (const command of importOf({}, { overwrite: true, policy: { ...DEFAULT_POLICY, ...keys } }))
      h.ok(command);
    expect(balancesTotals(h.state)).toBe(expected);
  });
});
