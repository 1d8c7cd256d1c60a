import { describe, expect, it } from 'vitest';
import { requirementOf, type MeasuredRow } from '../../../src/command/index.ts';
import { decodeSnapshot, type Change } from '../../../src/state/index.ts';
import { filterChanges } from '../../../src/watch/index.ts';
import { watchedAssignment } from '../../../src/wire/broker/rows.ts';
import { decided } from '../../support/rows.ts';
import { Harness } from './harness.ts';

const shard = 'stream:s/0';
const measures = (row: Partial<MeasuredRow>, last = true) =>
  ({ type: 'setMeasures', shards: [{ shard, ...row }], last }) as const;

function placed(): Harness {
  const h = new Harness();
  h.stamp = { wallMs: 1 };
  h.ok({ type: 'raiseVersion', to: 3 });
  h.register('b1');
  h.register('b2');
  h.create('s');
  h.place({ next: decided(['b1', 'b2']) });
  return h;
}

describe('setMeasures', () => {
  it('changes only the given values, adds no history, and survives a snapshot', () => {
    const h = placed();
    const before = h.state.assignments.get(shard);
    const { lastId } = h.state.history;
    h.ok(measures({ load: 2.5, sizeBytes: 1e15 }));
    h.ok(measures({ load: 0.125 }));
    const after = { ...before, load: 0.125, sizeBytes: 1e15, revision: h.state.revision };
    expect(h.state.assignments.get(shard)).toEqual(after);
    expect(h.state.history.lastId).toBe(lastId);
    const restored = decodeSnapshot(h.machine.snapshot());
    expect(restored.assignments.get(shard)).toEqual(after);
    expect(restored.stateHash).toBe(h.state.stateHash);
  });

  it('shows nothing to brokers and routers', () => {
    const h = placed();
    const changes: Change[] = [];
    h.ring.subscribe(
      h.state.revision,
      (set) => changes.push(...set.changes),
      () => {},
    );
    h.ok(measures({ load: 2 }));
    h.ok(measures({ sizeBytes: 2 }));
    expect(changes).toHaveLength(2);
    expect(filterChanges(changes, { broker: 'b1' })).toEqual([]);
    expect(watchedAssignment(h.state.assignments.get(shard)!, h.state)).not.toHaveProperty('load');
  });

  it('asks for a layout only with the last part, a new load and a loadTolerance', () => {
    const h = placed();
    const asked = () => h.state.events.some(({ cause }) => cause.event === 'load_changed');
    h.ok(measures({ load: 1 }));
    h.ok({ type: 'setPolicy', expectedRevision: null, patch: { loadTolerance: 5 } });
    h.ok(measures({ load: 1 }));
    h.ok(measures({ load: 2 }, false));
    h.ok(measures({ sizeBytes: 3 }));
    expect(asked()).toBe(false);
    h.ok(measures({ load: 3 }));
    expect(asked()).toBe(true);
  });

  it('asks for a layout for a new size only under a sizeTolerance, which needs cluster version 4', () => {
    const h = placed();
    const asked = () => h.state.events.some(({ cause }) => cause.event === 'size_changed');
    const setTolerance = { type: 'setPolicy', expectedRevision: null, patch: { sizeTolerance: 5 } } as const;
    h.ok(measures({ sizeBytes: 1 }));
    expect(requirementOf(setTolerance).version).toBe(4);
    h.ok({ type: 'raiseVersion', to: 4 });
    h.ok(setTolerance);
    h.ok(measures({ load: 1 }));
    expect(asked()).toBe(false);
    h.ok(measures({ sizeBytes: 2 }));
    expect(asked()).toBe(true);
  });

  it('skips a shard that is gone, refuses values out of range, and needs cluster version 3', () => {
    const h = placed();
    const { revision } = h.state;
    h.ok(measures({ shard: 'stream:gone/0', load: 1 }));
    expect(h.refused(measures({ load: 1e13 })).code).toBe('limit_exceeded');
    expect(h.state.revision).toBe(revision);
    expect(requirementOf(measures({})).version).toBe(3);
  });
});
