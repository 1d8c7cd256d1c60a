import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { planFile, simulate, type ClusterFile } from '../../../placement/index.ts';
import { resourceKey } from '../../../placement/model/index.ts';
import { exportCluster, parseEvents, readClusterFile } from '../../../src/cluster-file/index.ts';
import { COMMAND_VERSION, encodeCommand, type Command } from '../../../src/command/index.ts';
import { assignmentWithId, type Change } from '../../../src/state/index.ts';
import { filterChanges } from '../../../src/watch/index.ts';
import { watchedChange } from '../../../src/wire/broker/rows.ts';
import { Harness, importOf } from './harness.ts';
import { randomCluster } from '../../placement/support/random-cluster.ts';
import { scaled } from '../../support/scale.ts';

const SHAPE = { brokers: 8, resources: 4, shards: 10, weights: true, zones: true, caps: true, skewed: true };

const fileOf = (shards: number) =>
  readClusterFile({
    version: 1,
    brokers: [{ id: 'b1' }, { id: 'b2' }],
    resources: ['a', 'b'].map((name) => ({ name, shards, replicationFactor: 2 })),
    assignments: ['a', 'b'].flatMap((name) =>
      Array.from({ length: shards }, (_, n) => ({
        shard: `stream:${name}/${n}`,
        leader: 'b1',
        replicas: ['b1', 'b2'],
        move: n === 0 ? { role: 'leader', to: 'b2', step: 'staged', reason: 'balance' } : null,
      })),
    ),
  });

function imported({ brokers, resources, assignments } = fileOf(4)): Harness {
  const h = new Harness();
  for (const command of importOf({
    brokers: [...brokers],
    resources: [...resources],
    assignments: [...assignments],
  }))
    h.ok(command);
  return h;
}

const rename = (name: string, to: string, expectedRevision: number | null = null): Command => ({
  type: 'renameResource',
  kind: 'stream',
  name,
  to,
  expectedRevision,
});

function swap(h: Harness): void {
  for (const command of [rename('a', 'spare'), rename('b', 'a'), rename('spare', 'b')]) h.ok(command);
}

function entryOf(h: Harness, command: Command, limit: { maxStateBytes?: number } = {}) {
  const data = encodeCommand({
    version: COMMAND_VERSION,
    timeMs: 0,
    request: null,
    inTerm: null,
    command,
    ...limit,
  });
  return { index: h.state.appliedIndex + 1, term: 1, kind: 'command', data } as const;
}

describe('a rename', () => {
  it('keeps leader, copies, epoch and move, and leaves no trace once it is undone', () => {
    const h = imported();
    const { generation: _generation, revision: _revision, ...kept } = h.assignment('stream:a/0');
    h.ok(rename('a', 'c'));
    expect(h.assignment('stream:c/0')).toMatchObject({
      ...kept,
      shard: 'stream:c/0',
      resourceId: 'stream:a',
    });
    expect([...h.state.moving.keys()].sort()).toEqual(['stream:b/0', 'stream:c/0']);
    expect([h.state.assignments.size, h.state.copies.get('b2')]).toEqual([8, 8]);
    expect(h.state.events.map(({ cause }) => cause.event)).toEqual(['imported', 'resource_renamed']);
    expect(assignmentWithId(h.state, 'stream:c/0')).toBeUndefined();
    h.ok(rename('c', 'a'));
    expect(h.assignment('stream:a/0')).not.toHaveProperty('resourceId');
    expect(h.state.keysById.size).toBe(0);
  });

  it('is refused as a whole', () => {
    const h = imported();
    const { revision, bytes } = h.state;
    const wrong = [
      rename('x', 'c'),
      rename('a', 'b'),
      rename('a', 'a'),
      rename('a', 'a@2'),
      rename('a', 'c', 99),
    ];
    expect(wrong.map((command) => h.refused(command).code)).toEqual([
      'not_found',
      'already_exists',
      'already_exists',
      'invalid_argument',
      'conflict',
    ]);
    const tooLong = entryOf(h, rename('a', 'c'.repeat(100)), { maxStateBytes: bytes + 400 });
    expect(h.machine.apply([tooLong])).toMatchObject([{ error: { code: 'limit_exceeded' } }]);
    expect(h.state.revision).toBe(revision);
  });

  it('shows a broker that reads late the same life of each shard, and no removal', () => {
    const h = imported();
    const { revision: resourceRevision } = h.state;
    h.ok(rename('a', 'c'));
    h.create('a');
    h.ok(rename('c', 'd'));
    const changes: Change[] = [];
    h.ring.subscribe(
      0,
      (set) => changes.push(...set.changes),
      () => expect.unreachable(),
    );
    const seen = filterChanges(changes, { broker: 'b2' }).map((change) => watchedChange(change, h.state));
    expect(seen.filter(({ kind }) => kind === 'removed')).toEqual([]);
    const rows = seen.flatMap((change) => (change.kind === 'assignment' ? change.assignment : []));
    expect(
      rows.filter(({ shard }) => shard === 'stream:a/1').map((row) => [row.name, row.resourceRevision]),
    ).toEqual([undefined, 'stream:c/1', 'stream:d/1'].map((name) => [name, resourceRevision]));
  });

  it('gives each later resource of the old name an id of its own, which snapshots and exports keep', () => {
    const h = imported();
    for (const to of ['c', 'd']) {
      h.ok(rename('a', to));
      h.create('a');
    }
    const restored = new Harness();
    restored.machine.restore(h.machine.snapshot(), h.state.appliedIndex);
    expect(restored.state.stateHash).toBe(h.state.stateHash);
    const steps = exportCluster(h.state, 0);
    let step = steps.next();
    while (step.done !== true) step = steps.next();
    for (const { state } of [h, restored, imported(readClusterFile(step.value))]) {
      expect(Object.fromEntries(state.keysById)).toEqual({
        'stream:a': 'stream:c',
        'stream:a@2': 'stream:d',
        'stream:a@3': 'stream:a',
      });
      expect(assignmentWithId(state, 'stream:a/3')?.shard).toBe('stream:c/3');
    }
  });

  it.each([
    ['stream:b', 'two resources have the id stream:b'],
    ['cache:a', 'must be like stream:orders'],
  ])('cannot have left the id %s in a file', (id, message) => {
    const file = fileOf(1);
    expect(() =>
      readClusterFile({ ...file, resources: file.resources.with(0, { ...file.resources[0]!, id }) }),
    ).toThrow(message);
  });

  it('makes a report stale that was meant for the last shard of that name', () => {
    const h = imported();
    h.register('b1');
    const { generation } = h.assignment('stream:a/1');
    expect(h.assignment('stream:b/1').generation).toBe(generation);
    swap(h);
    expect(h.report('b1', [{ shard: 'stream:a/1', generation, inSync: ['b1'] }])).toEqual(['stale']);
  });

  it.each([true, false])('outdates a layout exactly if that has not seen it: %s', (isUnseen) => {
    const h = imported();
    const { revision } = h.state;
    swap(h);
    const aims = [{ shard: 'stream:a/1', leader: 'b2', replicas: ['b2'], reason: 'surplus' } as const];
    const last = { header: planFile(fileOf(4)).layout!, answers: isUnseen ? revision : h.state.revision };
    h.ok({ type: 'layout', part: 0, aims, last });
    expect(h.state.events.some(({ cause }) => cause.event === 'aim_missed')).toBe(isUnseen);
  });

  it('of many shards runs in slices, and readers see the old names until its end', () => {
    const h = imported(fileOf(1_000));
    const entry = entryOf(h, rename('a', 'c'));
    const seen: unknown[] = [];
    while (h.machine.apply([entry]).length === 0) seen.push(assignmentWithId(h.state, 'stream:a/0')?.shard);
    expect(seen).toEqual(Array(seen.length).fill('stream:a/0'));
    expect(seen.length).toBeGreaterThan(3);
    expect(assignmentWithId(h.state, 'stream:a/999')?.shard).toBe('stream:c/999');
  });

  const whatIf = (file: ClusterFile, events: object[]) =>
    simulate(file, { events: parseEvents(JSON.stringify(events), 'events'), maxPasses: 10_000 }).phases;

  it('keeps the layout that stands, with its approval', () => {
    const file = fileOf(40);
    const events = [
      { placement: 'approve' },
      { rename: { resource: 'a', to: 'c' } },
      { setPolicy: { paused: false } },
    ];
    const phases = whatIf(
      { ...file, policy: { ...file.policy, paused: true, approval: 'rebalance' } },
      events,
    );
    expect(phases.flatMap(({ layouts }) => layouts)).toHaveLength(1);
    expect(phases.at(-1)?.moves.filter(({ shard }) => shard.startsWith('stream:c/'))).toHaveLength(19);
  });

  it('moves nothing in a random cluster at rest, although names break ties in a layout', async () => {
    const isCalm = (file: ClusterFile): void => {
      const events = file.resources.map((row, i) => ({
        rename: { resource: resourceKey(row), to: `z${9 - i}` },
      }));
      expect(
        whatIf(file, events)
          .slice(1)
          .flatMap(({ steps }) => steps),
      ).toEqual([]);
    };
    await fc.assert(fc.property(randomCluster(SHAPE), isCalm), { numRuns: scaled(100), seed: 1 });
  });
});
