import { expect, it } from 'vitest';
import { EARLIER, LATEST } from '../../../../src/state/tables/history.ts';
import {
  ClusterState,
  decodeSnapshot,
  encodeSnapshot,
  type HistoryRow,
} from '../../../../src/state/index.ts';

function add({ history }: ClusterState, count: number, event: HistoryRow['event'], detail = ''): void {
  const rest = { revision: 1, timeMs: 2, wallMs: 1.8e12, by: null, resource: null, because: [] };
  for (let i = 0; i < count; i++)
    history.add({
      ...rest,
      id: history.lastId + 1,
      event,
      detail: ['given', detail],
      brokers: [],
      shards: [],
    });
}

it('the history has the last 10,000 events without a gap, and 2,000 major ones before them', () => {
  const state = new ClusterState();
  add(state, EARLIER.rows + 1, 'broker_drained');
  add(state, 5, 'in_sync');
  add(state, LATEST.rows, 'move_started', 'x'.repeat(800));
  const ids = state.history.list().map(({ id }) => id);
  expect([ids.length, ids[0], ids[1_999], ids[2_000], ids.at(-1)]).toEqual([12_000, 2, 2_001, 2_007, 12_006]);
});

it('long events are bounded in bytes, which the state counts', () => {
  const state = new ClusterState();
  add(state, 6_000, 'move_started', '€'.repeat(1_000));
  expect(LATEST.bytes - state.history.bytes).toSatisfy((free: number) => free >= 0 && free < 3_200);
  expect(encodeSnapshot(state).length).toBeLessThanOrEqual(state.bytes);
});

it('a member that restored a full history drops the same events as one that did not', () => {
  const state = new ClusterState();
  add(state, 100, 'in_sync');
  add(state, 2_200, 'broker_down');
  add(state, 9_900, 'move_started');
  const restored = decodeSnapshot(encodeSnapshot(state));
  add(state, 300, 'broker_down');
  expect(restored.stateHash).not.toBe(state.stateHash);
  add(restored, 300, 'broker_down');
  expect([restored.stateHash, restored.bytes]).toEqual([state.stateHash, state.bytes]);
});

it('the history refuses an event whose id is not above the last', () => {
  const state = new ClusterState();
  add(state, 1, 'in_sync');
  expect(() => state.history.add(state.history.list()[0]!)).toThrow('cannot follow');
});
