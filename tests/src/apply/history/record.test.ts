import { beforeEach, expect, it } from 'vitest';
import { MAX_EVENTS_PER_ENTRY, MAX_NAMED, MAX_TEXT_CHARS } from '../../../../src/apply/history/record.ts';
import { COMMAND_VERSION, encodeCommand, type Command } from '../../../../src/command/index.ts';
import { assignment, decided, importedBroker, layoutHeader, replicated } from '../../../support/rows.ts';
import { Harness, importOf } from '../harness.ts';

const DRAIN = { type: 'setDrain', broker: 'b1', drain: true } as const;
const range = (length: number): number[] => Array.from({ length }, (_, i) => i);

let h: Harness;
beforeEach(() => {
  h = new Harness();
  for (const id of ['b1', 'b2']) h.register(id);
  h.create('s', { shards: 500 });
  h.stamp = { wallMs: 1.8e12, by: 'token:ann' };
});

it('an event has the times and the principal of its entry, and entries without wall time leave none', () => {
  h.timeMs = 7;
  const { revision } = h.do(DRAIN);
  expect(h.state.history.list()).toMatchObject([
    { id: 1, revision, timeMs: 7, wallMs: 1.8e12, by: 'token:ann' },
  ]);
});

it('a retry, a refusal and a command without effect leave no event', () => {
  const { session } = h.ok({ type: 'openSession' }) as { session: number };
  const place: Command = {
    type: 'placement',
    rows: [h.row({ next: decided(['b1']) }), h.row({ shard: 'stream:s/1', next: decided(['b9']) })],
  };
  for (const _ of range(2)) h.do(place, { session, n: 1 });
  h.refused({ ...DRAIN, broker: 'b9' });
  h.ok({ type: 'setPolicy', expectedRevision: null, patch: { paused: false } });
  expect(h.state.history.list()).toMatchObject([{ event: 'shards_placed', shards: [0] }]);
});

it('new shards share events', () => {
  h.ok({
    type: 'placement',
    rows: range(250).map((n) => h.row({ shard: `stream:s/${n}`, next: decided([`b${1 + (n % 2)}`]) })),
  });
  expect(h.state.history.list().map(({ shards }) => shards.length)).toEqual([MAX_NAMED, MAX_NAMED, 50]);
});

it('a long text is cut between characters, and the value of a label is not kept', () => {
  h.stamp.by = `x${'😀'.repeat(MAX_TEXT_CHARS)}`;
  h.create('t', { labels: { password: 'hunter2' } });
  expect(h.state.history.list()[0]?.by).toHaveLength(MAX_TEXT_CHARS - 1);
  expect(JSON.stringify(h.state.history.list())).not.toContain('hunter2');
});

it('an event stores codes and values of bounded length, and no sentence', () => {
  h.ok({ type: 'setLifecycle', broker: 'b1', incarnation: 1, lifecycle: 'down', silentSinceMs: 0 });
  h.create('t', {
    labels: Object.fromEntries(range(20).map((n) => [`${'k'.repeat(40)}${n}`, ''])),
    minInSync: 2,
  });
  const [down, created] = h.state.history.list();
  expect(down).toMatchObject({ detail: ['incarnation', '1'], because: ['silent', '0'] });
  expect(created?.detail.join()).toHaveLength(MAX_TEXT_CHARS);
});

it('a long entry counts the events that it omits, and shows none before its end', () => {
  const names = range(3_000).map((n) => `r${n}`);
  const assignments = names.map((name) => assignment(`stream:${name}/0`, ['b1', 'b2']));
  const rows = {
    brokers: [importedBroker('b1'), importedBroker('b2')],
    resources: names.map((name) => replicated(name)),
    assignments,
  };
  for (const command of importOf(rows, { overwrite: true })) h.ok(command);
  const { incarnation } = h.register('b1');
  const shards = h.state.assignments
    .list()
    .map(({ shard, generation }) => ({ shard, generation, inSync: ['b1'], drained: false }));
  const command = { type: 'report', broker: 'b1', incarnation, shards } as const;
  const data = encodeCommand({
    version: COMMAND_VERSION,
    timeMs: 0,
    wallMs: 1,
    request: null,
    inTerm: null,
    command,
  });
  const entry = { index: h.state.appliedIndex + 1, term: 1, kind: 'command', data } as const;
  while (h.machine.apply([entry]).length === 0) expect(h.state.history.size).toBe(2);
  expect(h.state.history.size).toBe(2 + MAX_EVENTS_PER_ENTRY + 1);
  expect(h.state.history.list().at(-1)).toMatchObject({
    event: 'omitted',
    detail: ['omitted', '2500'],
  });
});

it('the history does not use up the bytes that the state may have', () => {
  Object.assign(h.stamp, { maxStateBytes: h.state.bytes + 500 * 400 + 2_000 });
  for (const n of range(100)) h.ok({ ...DRAIN, drain: n % 2 === 0 });
  expect(h.do({ type: 'createResource', resource: replicated('t') }).ok).toBe(true);
  expect(h.refused({ type: 'createResource', resource: replicated('u', 9) }).code).toBe('limit_exceeded');
});

it.each<[string, Command[]]>([
  ['an import', importOf({}, { overwrite: true })],
  [
    'pruning',
    [{ type: 'applyResources', resources: [], prune: { kind: null, selector: null }, unchangedSince: null }],
  ],
])('%s leaves the same events on a member that got its rows in the order of a snapshot', (_, commands) => {
  for (const name of ['z', 'a']) {
    h.create(name);
    h.ok({ type: 'setPause', scope: 'resource', name: `stream:${name}`, forMs: 1, reason: '' });
  }
  const restored = Object.assign(new Harness(), { stamp: h.stamp });
  restored.machine.restore(h.machine.snapshot(), h.state.appliedIndex);
  for (const member of [h, restored]) for (const command of commands) member.ok(command);
  expect(restored.state.history.list()).toEqual(h.state.history.list());
});

it('a change of the Raft group makes a revision, so that watchers get its event', () => {
  const seen: unknown[] = [];
  h.ring.subscribe(
    h.state.revision,
    (set) => seen.push(set),
    () => undefined,
  );
  h.ok({ type: 'noteGroup', event: 'leader_elected', member: 'n2', term: 4 });
  expect(seen).toMatchObject([
    { changes: [], history: [{ event: 'leader_elected', detail: ['member', 'n2', '4'] }] },
  ]);
});

it('shards share an event only if the same happened to them in the same resource', () => {
  h.create('t');
  const shards = ['s/0', 's/1', 's/2', 't/0'].map((name) => `stream:${name}`);
  h.register('b3');
  for (const shard of shards) h.place({ shard, next: decided(['b1', 'b2', 'b3']) });
  const { size } = h.state.history;
  h.report(
    'b1',
    shards.map((shard, i) => ({ shard, inSync: ['b1', i === 1 ? 'b2' : 'b3'] })),
  );
  const events = h.state.history.list().slice(size);
  expect(events.map((row) => `${row.resource} ${row.shards.join()} ${row.brokers.join()}`)).toEqual([
    'stream:s 0,2 b2',
    'stream:s 1 b3',
    'stream:t 0 b2',
  ]);
});

it('an event names at most a hundred brokers, and a repeated approval leaves none', () => {
  const because = range(MAX_NAMED + 1).map((n) => ({ event: 'broker_down', broker: `x${n}` }) as const);
  h.ok({
    type: 'layout',
    part: 0,
    aims: [],
    last: { header: layoutHeader({ because, approved: true }), answers: 99 },
  });
  h.ok({ type: 'approveLayout', id: 1 });
  expect(h.state.history.list().map(({ brokers }) => brokers.length)).toEqual([MAX_NAMED]);
});

it('the history tells of an abandoned shard, and of the size of an import', () => {
  h.place({ next: decided(['b1']) });
  h.ok({ type: 'abandonShard', shard: 'stream:s/0', expectedGeneration: null });
  for (const command of importOf(
    { brokers: [importedBroker('b1'), importedBroker('b2')], resources: [replicated('s')] },
    { overwrite: true },
  ))
    h.ok(command);
  expect(h.state.history.list().slice(1)).toMatchObject([
    { event: 'shard_abandoned', shards: [0] },
    { event: 'imported', detail: ['importSize', '2', '1', '0'] },
  ]);
});
