import { beforeEach, describe, expect, it } from 'vitest';
import { DEFAULT_POLICY } from '../../../placement/model/index.ts';
import { commandProblem, type Command } from '../../../src/command/index.ts';
import { Harness } from './harness.ts';
import { decided, replicated } from '../../support/rows.ts';

let h: Harness;

beforeEach(() => {
  h = new Harness();
  for (const id of ['b1', 'b2']) h.register(id);
  h.create('s', { shards: 2, labels: { team: 'a' } });
});

const alter = (over: object): Command => ({
  type: 'alterResource',
  kind: 'stream',
  name: 's',
  expectedRevision: null,
  ...over,
});

const row = () => {
  const found = h.state.resources.get('stream:s');
  if (found === undefined) throw new Error('stream:s is gone');
  return found;
};

describe('creating a resource', () => {
  it('stores its revision, and is refused a second time', () => {
    expect(row()).toMatchObject({ createdRevision: 3, revision: 3, shards: 2 });
    expect(h.refused({ type: 'createResource', resource: replicated('s') })).toMatchObject({
      code: 'already_exists',
    });
    h.ok({ type: 'createResource', resource: replicated('s', 1, { kind: 'cache' }) });
    expect([...h.state.resources.keys()]).toEqual(['stream:s', 'cache:s']);
  });

  it.each<[string, object, string]>([
    ['a name with a space', { name: 'a b' }, 'invalid_argument'],
    ['no shards', { shards: 0 }, 'invalid_argument'],
    ['too many shards', { shards: 100_001 }, 'limit_exceeded'],
    ['a replication factor of 0', { replicationFactor: 0 }, 'invalid_argument'],
    ['a replication factor above the limit', { replicationFactor: 17 }, 'limit_exceeded'],
    ['labels over 4 KiB', { labels: { a: 'x'.repeat(4_096) } }, 'limit_exceeded'],
    ['labels over 4 KiB in UTF-8', { labels: { a: 'é'.repeat(2_100) } }, 'limit_exceeded'],
  ])('refuses %s', (_what, over, code) => {
    expect(h.refused({ type: 'createResource', resource: replicated('t', 1, over) }).code).toBe(code);
    expect(h.state.resources.size).toBe(1);
  });

  it('is refused above the shard limit of the cluster', () => {
    for (let i = 0; i < 9; i++) h.create(`big${i}`, { shards: 100_000 });
    expect(h.refused({ type: 'createResource', resource: replicated('big9', 100_000) })).toMatchObject({
      code: 'limit_exceeded',
      message: expect.stringMatching(/limit of 1000000/),
    });
    expect(h.refused(alter({ shards: 100_001 })).code).toBe('limit_exceeded');
    h.ok({ type: 'deleteResource', kind: 'stream', name: 'big0', expectedRevision: null });
    h.create('big9', { shards: 100_000 });
  });
});

describe('altering a resource', () => {
  it('can raise the number of shards, not lower it', () => {
    h.ok(alter({ shards: 5 }));
    expect(row().shards).toBe(5);
    expect(h.refused(alter({ shards: 4 }))).toMatchObject({
      code: 'invalid_argument',
      message: expect.stringMatching(/only grow/),
    });
  });

  it('changes only the given settings', () => {
    h.ok(alter({ replicationFactor: 1, zonePolicy: 'majority' }));
    expect(row()).toMatchObject({
      replicationFactor: 1,
      zonePolicy: 'majority',
      shards: 2,
      createdRevision: 3,
    });
    h.ok(alter({ zonePolicy: null }));
    expect(row()).toMatchObject({ replicationFactor: 1, zonePolicy: null });
  });

  it('sets and removes single labels, within the limit for all', () => {
    h.ok(alter({ labels: { tier: 'gold', team: null } }));
    expect(row().labels).toEqual({ tier: 'gold' });
    h.ok(alter({ labels: { a: 'x'.repeat(3_000) } }));
    expect(h.refused(alter({ labels: { b: 'x'.repeat(2_000) } })).code).toBe('limit_exceeded');
    expect(Object.keys(row().labels)).toEqual(['a', 'tier']);
  });

  it('is refused at another revision than expected', () => {
    expect(h.refused(alter({ expectedRevision: 2, shards: 3 })).code).toBe('conflict');
    h.ok(alter({ expectedRevision: 3, shards: 3 }));
    expect(h.refused({ type: 'deleteResource', kind: 'stream', name: 's', expectedRevision: 3 }).code).toBe(
      'conflict',
    );
  });

  it('is refused for an unknown resource', () => {
    expect(h.refused(alter({ name: 't' })).code).toBe('not_found');
    expect(
      h.refused({ type: 'deleteResource', kind: 'stream', name: 't', expectedRevision: null }).code,
    ).toBe('not_found');
  });
});

describe('deleting a resource', () => {
  it('deletes all its assignments in one revision', () => {
    h.place({ shard: 'stream:s/0', next: decided(['b1']) });
    h.place({ shard: 'stream:s/1', next: decided(['b2']) });
    const seen: unknown[] = [];
    h.ring.subscribe(
      h.state.revision,
      (set) => seen.push(set),
      () => undefined,
    );
    h.ok({ type: 'deleteResource', kind: 'stream', name: 's', expectedRevision: null });
    expect(seen).toMatchObject([
      {
        revision: h.state.revision,
        changes: [
          { kind: 'removed', shard: 'stream:s/0' },
          { kind: 'removed', shard: 'stream:s/1' },
          { kind: 'resourceRemoved', resource: 'stream:s' },
        ],
      },
    ]);
    h.ok({ type: 'removeBroker', broker: 'b1', incarnation: null });
  });
});

describe('abandoning a shard', () => {
  const abandon = (expectedGeneration: number | null = null): Command => ({
    type: 'abandonShard',
    shard: 'stream:s/0',
    expectedGeneration,
  });

  it('is refused while a copy in sync is up, and at another generation', () => {
    h.place({ next: decided(['b1', 'b2']) });
    h.confirm('b1');
    h.ok({ type: 'setLifecycle', broker: 'b1', incarnation: 1, lifecycle: 'down', silentSinceMs: 0 });
    expect(h.refused(abandon())).toMatchObject({
      code: 'refused',
      message: expect.stringMatching(/b2 has a copy in sync/),
    });
    h.ok({ type: 'setLifecycle', broker: 'b2', incarnation: 1, lifecycle: 'down', silentSinceMs: 0 });
    expect(h.refused(abandon(h.assignment().generation + 1)).code).toBe('stale');
    h.ok(abandon(h.assignment().generation));
    expect(h.state.assignments.has('stream:s/0')).toBe(false);
  });

  it('is possible while copies are up if no broker ever served it', () => {
    h.place({ next: decided(['b1', 'b2']) });
    h.ok(abandon(h.assignment().generation));
    expect(h.state.assignments.has('stream:s/0')).toBe(false);
  });

  it('is refused if the shard is not placed', () => {
    expect(h.refused(abandon()).code).toBe('not_found');
    expect(h.refused({ type: 'abandonShard', shard: 's', expectedGeneration: null }).code).toBe(
      'invalid_argument',
    );
  });
});

describe('the policy', () => {
  it('changes only in the given settings, at the expected revision', () => {
    expect(h.refused({ type: 'setPolicy', expectedRevision: 9, patch: { paused: true } }).code).toBe(
      'conflict',
    );
    h.ok({ type: 'setPolicy', expectedRevision: 0, patch: { paused: true, maxMovesPerBroker: 2 } });
    expect(h.state.policy).toEqual({ ...DEFAULT_POLICY, paused: true, maxMovesPerBroker: 2 });
    expect(h.state.policyRevision).toBe(h.state.revision);
  });

  it.each<[string, object]>([
    ['no slot', { maxConcurrentMoves: 0 }],
    ['no hand-over', { maxConcurrentHandovers: 0 }],
    ['more slots than allowed', { maxMovesPerBroker: 1_001 }],
    ['passes without a pause', { passIntervalMs: 0 }],
    ['a time above the limit', { restoreAfterMs: 2 ** 31 }],
  ])('refuses %s', (_what, patch) => {
    expect(h.refused({ type: 'setPolicy', expectedRevision: null, patch }).code).toBe('limit_exceeded');
    expect(h.state.policy).toEqual(DEFAULT_POLICY);
  });
});

it.each([
  ['a label with a line break', { team: 'a\nb' }],
  ['a label with an escape', { team: '\u001b]0;title\u0007' }],
  ['a label whose name turns text around', { 'a\u202eb': 'x' }],
])('%s is refused when a resource is created or altered', (_what, labels) => {
  const h = new Harness();
  const refusal = { code: 'invalid_argument', message: expect.stringContaining('label') };
  expect(h.refused({ type: 'createResource', resource: replicated('s', 1, { labels }) })).toMatchObject(
    refusal,
  );
  h.create('s');
  const alter = { type: 'alterResource', kind: 'stream', name: 's', expectedRevision: null, labels } as const;
  expect(h.refused(alter)).toMatchObject(refusal);
});

it('a label named __proto__ is refused before it is proposed', () => {
  const labels = JSON.parse('{"__proto__": "x"}') as Record<string, string>;
  const command = { type: 'createResource', resource: replicated('s', 1, { labels }) } as const;
  expect(commandProblem(command)).toMatchObject({
    code: 'invalid_argument',
    message: expect.stringContaining('__proto__'),
  });
});

it('brokers get the rows of a resource again when its minInSync changes, at the same generation', () => {
  h.place({ shard: 'stream:s/1', next: decided(['b1', 'b2']) });
  const before = h.assignment('stream:s/1');
  h.ok(alter({ minInSync: 2 }));
  const sent = h.assignment('stream:s/1');
  expect(sent).toEqual({ ...before, revision: h.state.appliedIndex });
  h.ok(alter({ minInSync: 2, shards: 3 }));
  expect(h.assignment('stream:s/1')).toBe(sent);
});

it('a full state lets a resource shrink or go, but not trade labels for shards', () => {
  h.ok(alter({ labels: { long: 'x'.repeat(1_000) } }));
  Object.assign(h.stamp, { maxStateBytes: 1 });
  expect(h.refused(alter({ labels: { more: '' } })).code).toBe('limit_exceeded');
  expect(h.refused(alter({ labels: { long: null }, shards: 3 })).code).toBe('limit_exceeded');
  h.ok(alter({ labels: { long: null } }));
  expect(h.ok({ type: 'deleteResource', kind: 'stream', name: 's', expectedRevision: null })).toEqual({
    shards: 2,
  });
});

it('the resources of one command must fit the state together', () => {
  Object.assign(h.stamp, { maxStateBytes: h.state.bytes + 2 * 400 + 700 });
  const create = (...names: string[]): Command => ({
    type: 'applyResources',
    resources: names.map((name) => replicated(name)),
    prune: null,
    unchangedSince: null,
  });
  expect(h.refused(create('t', 'u')).code).toBe('limit_exceeded');
  h.ok(create('t'));
});

it('a shard is not abandoned at an earlier generation, nor if only earlier leaders have served it', () => {
  h.place({ next: decided(['b1', 'b2']) });
  h.confirm('b1');
  h.register('b1');
  const codes = [1, null].map(
    (expectedGeneration) => h.refused({ type: 'abandonShard', shard: 'stream:s/0', expectedGeneration }).code,
  );
  expect(codes).toEqual(['stale', 'refused']);
});

it('the policy refuses an earlier revision, and leader zones that no broker has', () => {
  h.ok({ type: 'setPolicy', expectedRevision: 0, patch: { paused: true } });
  expect(h.refused({ type: 'setPolicy', expectedRevision: 0, patch: {} }).code).toBe('conflict');
  expect(
    h.refused({ type: 'setPolicy', expectedRevision: null, patch: { leaderZones: ['a'] } }).message,
  ).toContain('give brokers their zones first');
});
