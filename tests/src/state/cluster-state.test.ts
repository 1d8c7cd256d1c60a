import { beforeEach, expect, it } from 'vitest';
import { DEFAULT_POLICY, withName, type Broker } from '../../../placement/model/index.ts';
import { ClusterState, decodeSnapshot, encodeSnapshot, type StateView } from '../../../src/state/index.ts';
import { aimAt, DOWN, joining, SHARD } from '../../placement/support/scene.ts';
import { assignmentRow, broker, layoutHeader, registration, resource, staged } from '../../support/rows.ts';

const BROKER = { ...broker('b1'), ...registration('b1'), imported: false };
const RESOURCE = { ...resource('s', 3), createdRevision: 1 };
let state: ClusterState;

beforeEach(() => {
  state = new ClusterState();
});

/** Applies one entry, and returns the kinds of its changes. */
function entry(write: () => void): string[] | undefined {
  state.begin(state.appliedIndex + 1, 0);
  write();
  return state.end()?.changes.map(({ kind }) => kind);
}

it('the indexes of the state follow a row through its move and its removal', () => {
  const indexes = () => [
    Object.fromEntries(state.copies),
    [...state.shardsOn('b3')],
    state.moving.size,
    state.slots.copies,
    state.aimed.size,
  ];
  const moving = { move: joining(), aim: aimAt(['b1', 'b3']) };
  for (const generation of [1, 2])
    state.putAssignment(assignmentRow(SHARD, ['b1', 'b2', 'b3'], { ...moving, generation }));
  expect(indexes()).toEqual([{ b1: 1, b2: 1, b3: 1 }, [SHARD], 1, 1, 1]);
  expect([state.moving.get(SHARD)?.generation, state.aimed.get(SHARD)?.generation]).toEqual([2, 2]);
  state.putAssignment(assignmentRow(SHARD, ['b1', 'b3']));
  expect(indexes()).toEqual([{ b1: 1, b3: 1 }, [SHARD], 0, 0, 0]);
  state.putAssignment(assignmentRow(SHARD, ['b1', 'b2', 'b3'], moving));
  state.deleteAssignment(SHARD);
  expect([indexes(), state.maxGeneration]).toEqual([[{}, [], 0, 0, 0], 2]);
});

it('a restored state knows its moves, slots and aims', () => {
  entry(() =>
    state.putAssignment(assignmentRow(SHARD, ['b1', 'b2'], { move: staged(), aim: aimAt(['b2']) })),
  );
  const { moving, slots, aimed, copies } = decodeSnapshot(encodeSnapshot(state));
  expect([moving.size, slots.handovers, aimed.size, copies.size]).toEqual([1, 1, 1, 2]);
});

it('the state counts the shards of a resource that grows, is renamed and is deleted', () => {
  state.putResource(RESOURCE);
  state.putResource({ ...RESOURCE, shards: 5 });
  state.putAssignment(assignmentRow(SHARD, ['b1']));
  expect(state.unplacedShards).toBe(4);
  state.putResource(withName({ ...RESOURCE, shards: 5 }, 't'), state.resources.get('stream:s'));
  expect([state.shardCount, state.keysById.size]).toEqual([5, 1]);
  state.deleteResource('stream:t');
  expect([state.shardCount, state.keysById.size]).toEqual([0, 0]);
});

it('each write tells watchers and the planner, and deleting what is not there tells nobody', () => {
  const changes = entry(() => {
    state.putBroker(BROKER);
    state.deleteBroker('b1');
    state.putResource(RESOURCE);
    state.deleteResource('stream:s');
    state.setPolicy({ ...DEFAULT_POLICY, copyTolerance: 1 });
    state.setLayout(layoutHeader());
  });
  expect(changes).toEqual(['broker', 'brokerRemoved', 'resource', 'resourceRemoved', 'policy', 'layout']);
  expect(state.events.map(({ cause }) => cause.event).join(' ')).toBe(
    'broker_joined broker_removed resource_created resource_deleted policy_changed',
  );
  const nothing = entry(() => {
    state.deleteBroker('b1');
    state.deleteResource('stream:s');
    state.deleteAssignment(SHARD);
  });
  expect(nothing).toBeUndefined();
});

it.each<[string, Partial<Broker>, Partial<Broker>, string | undefined]>([
  ['as its file describes it', {}, {}, undefined],
  ['with other settings', {}, { weight: 2 }, 'broker_changed'],
  ['although its file has it down', DOWN, {}, 'broker_registered'],
])('the event of an imported broker that registers %s', (_, imported, registered, event) => {
  state.loadBroker({ ...BROKER, ...imported, labels: {}, imported: true, revision: 0 });
  state.putBroker({ ...BROKER, ...registered, labels: {}, incarnation: 2 });
  expect(state.events[0]?.cause.event).toBe(event);
});

it('readers of a frozen state see the moves, copies and ids from before its entry, each time', () => {
  const seen = ({ moving, copies, keysById }: StateView) =>
    [moving, copies, keysById].map((map) => [...map.keys()].sort());
  const writes = [
    () => {
      state.putResource({ ...RESOURCE, id: 'stream:old' });
      state.putAssignment(assignmentRow(SHARD, ['b1', 'b2'], { move: staged() }));
    },
    () => {
      state.deleteAssignment(SHARD);
      state.deleteResource('stream:s');
    },
  ];
  for (const write of [...writes, ...writes]) {
    const before = seen(state);
    state.freeze();
    entry(() => {
      write();
      expect(seen(state.readerView)).toEqual(before);
    });
    expect(seen(state.readerView)).not.toEqual(before);
  }
});
