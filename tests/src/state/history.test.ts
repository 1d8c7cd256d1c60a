import { expect, it } from 'vitest';
import { MAX_HISTORY_BYTES, MAX_HISTORY_ROWS } from '../../../src/state/history.ts';
import { ClusterState, decodeSnapshot, encodeSnapshot, type HistoryRow } from '../../../src/state/index.ts';

function add({ history }: ClusterState, count: number, event: HistoryRow['event'], detail = ''): void {
  const rest = { revision: 1, timeMs: 2, wallMs: 1.8e12, by: null, resource: null, because: null };
  for (let i = 0; i < count; i++)
    history.add({ ...rest, id: history.lastId + 1, event, detail, brokers: [], shards: [] });
}

it('a full history drops the oldest events of its largest topic', () => {
  const state = new ClusterState();
  add(state, 2, 'broker_drained');
  add(state, MAX_HISTORY_ROWS + 5, 'move_started');
  add(state, 1, 'policy_changed');
  const ids = state.history.list().map(({ id }) => id);
  expect([ids.length, ...ids.slice(0, 3), ids.at(-1)]).toEqual([10_000, 1, 2, 11, 10_008]);
});

it('long events are bounded in bytes, which the state counts', () => {
  const state = new ClusterState();
  add(state, 4_000, 'move_started', '€'.repeat(400));
  expect(MAX_HISTORY_BYTES - state.history.bytes).toSatisfy((free: number) => free >= 0 && free < 1_400);
  expect(encodeSnapshot(state).length).toBeLessThanOrEqual(state.bytes);
});

it('a member that restored a full history drops the same events as one that did not', () => {
  const state = new ClusterState();
  add(state, 5_100, 'move_started');
  add(state, 5_100, 'in_sync');
  const restored = decodeSnapshot(encodeSnapshot(state));
  add(state, 300, 'broker_down');
  expect(restored.stateHash).not.toBe(state.stateHash);
  add(restored, 300, 'broker_down');
  expect([restored.stateHash, restored.bytes]).toEqual([state.stateHash, state.bytes]);
});
