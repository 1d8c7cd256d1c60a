import { constants } from 'node:buffer';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  COMMITTED_ROW_BYTES,
  MAX_BROKERS,
  MAX_PLACED_STATE_BYTES,
  MAX_RESOURCES,
  MAX_SHARDS,
  MAX_STATE_BYTES,
  SHARD_BYTES,
} from '../../../src/command/index.ts';
import {
  countBytes,
  canonicalValue,
  ClusterState,
  encodeSnapshot,
  hashRow,
  IMPORT_EXPIRY_MS,
  MAX_SESSION_BYTES,
} from '../../../src/state/index.ts';
import { HEADER_BYTES } from '../../../src/state/header.ts';
import { MAX_ANSWER_BYTES } from '../../../src/wire/rpc/limits/answer-memory.ts';
import { Harness, importOf } from './harness.ts';
import { prepare, runScript, scriptArbitrary } from './script.ts';
import { assignment, decided, importedBroker, replicated } from '../../support/rows.ts';
import { scaled } from '../../support/scale.ts';

/** The staged rows of one entry. */
const PART = {
  resources: Array.from({ length: 200 }, (_, i) => replicated(`r${i}`, 1, { labels: long('x') })),
};

function long(letter: string): Record<string, string> {
  return { text: letter.repeat(4_000) };
}

/** Returns a harness whose state is nearly full. */
function full(): Harness {
  const h = new Harness();
  h.register('b1');
  h.create('s', { shards: 2, replicationFactor: 1 });
  for (let i = 0; i < 9; i += 1) h.create(`wide${i}`, { shards: 100_000 });
  h.create('rest', { shards: 99_900 });
  let part = 0;
  for (const rows of [PART, { resources: PART.resources.slice(0, 5) }]) {
    while (h.do({ ...importOf(rows, { importId: '1' })[0], part } as never).ok) part += 1;
  }
  return h;
}

/** A header with the few short events of these scripts. */
const SMALL_HEADER_BYTES = 4_096;

describe('the size of the state', () => {
  it('is at least that of its snapshot, and little more but for the assignments, after any commands', async () => {
    await fc.assert(
      fc.property(scriptArbitrary, (script) => {
        const h = new Harness();
        prepare(h);
        runScript(h, script);
        const { byteLength } = h.machine.snapshot();
        // The state counts the largest header there can be. That slack would hide rows that it does not count.
        const counted = h.state.bytes - HEADER_BYTES + SMALL_HEADER_BYTES;
        expect(counted).toBeGreaterThanOrEqual(byteLength);
        const assignments = JSON.stringify(h.state.assignments.list()).length;
        expect(counted - assignments).toBeLessThan(SMALL_HEADER_BYTES + byteLength * 1.4);
        const again = new Harness();
        again.machine.restore(h.machine.snapshot(), h.state.appliedIndex);
        expect(again.state.bytes).toBe(h.state.bytes);
      }),
      { numRuns: scaled(40) },
    );
  });

  it('includes every value and every character of a row', async () => {
    const value = fc.letrec((tie) => ({
      value: fc.oneof(
        { maxDepth: 3 },
        fc.constantFrom(null, true, false),
        fc.maxSafeNat(),
        fc.nat(70_000),
        fc.string({ unit: 'binary', maxLength: 300 }),
        fc.string({ maxLength: 40 }),
        fc.array(tie('value'), { maxLength: 20 }),
        fc.dictionary(
          fc.string({ minLength: 1 }).filter((key) => key !== '__proto__'),
          tie('value'),
          { maxKeys: 20 },
        ),
      ),
    })).value;
    await fc.assert(
      fc.property(value, (drawn) => {
        const state = new ClusterState();
        const before = encodeSnapshot(state).byteLength;
        state.sessions.open(1);
        const empty = encodeSnapshot(state).byteLength;
        state.sessions.keep(1, 1, { ok: true, revision: 1, value: canonicalValue(drawn) });
        const row = canonicalValue({ session: 1, n: 1, result: { ok: true, revision: 1, value: drawn } });
        expect(before).toBeLessThan(empty);
        expect(hashRow('', row).bytes).toBeGreaterThanOrEqual(encodeSnapshot(state).byteLength - empty);
      }),
    );
  });
});

describe('the size limits of the state', () => {
  it('fit together', () => {
    expect(MAX_STATE_BYTES).toBeLessThan(MAX_PLACED_STATE_BYTES);
    expect(MAX_SHARDS * SHARD_BYTES).toBeLessThanOrEqual(MAX_STATE_BYTES);
    expect(MAX_SESSION_BYTES).toBeLessThan(MAX_STATE_BYTES / 4);
  });

  it('let a new cluster import whatever another can export, which is the most shards with usual names', () => {
    const row = assignment('stream:team-12/orders-345/89999', ['broker-01', 'broker-02', 'broker-03'], {
      generation: 2_000_000,
      epoch: 2_000_000,
    });
    const exported = JSON.stringify(row).length + 1;
    expect(MAX_SHARDS * exported).toBeLessThan(MAX_ANSWER_BYTES);
    expect(countBytes([row, row]) - countBytes([row])).toBeLessThan(exported);
    const staged = MAX_SHARDS * (exported + COMMITTED_ROW_BYTES);
    expect(staged).toBeLessThan(MAX_STATE_BYTES);
  });

  it('let a state that is full of labels be exported, and its file be read as one string', () => {
    const h = new Harness();
    const before = h.state.bytes;
    h.create('team-12/orders-345', { shards: 1, labels: long('x') });
    const counted = h.state.bytes - before + SHARD_BYTES;
    const shard = assignment('stream:team-12/orders-345/0', ['broker-01', 'broker-02', 'broker-03']);
    const exported = JSON.stringify([...h.state.resources.values(), shard]).length;
    expect((MAX_STATE_BYTES / counted) * exported).toBeLessThan(MAX_ANSWER_BYTES);
    const indents = '\n    '.length * (MAX_BROKERS + MAX_RESOURCES + MAX_SHARDS);
    expect(MAX_ANSWER_BYTES + indents).toBeLessThan(constants.MAX_STRING_LENGTH);
  });

  it('count a shard with the size of its row, and a staged row with its size after the commit', () => {
    const h = new Harness();
    const brokers = ['broker-01', 'broker-02', 'broker-03'];
    for (const id of brokers) h.register(id);
    h.create('team-12/orders-345', { shards: 90_000, replicationFactor: 3 });
    const before = h.state.bytes;
    const detail = 'placed on the brokers with the fewest copies: broker-01 leads';
    const shard = 'stream:team-12/orders-345/89999';
    expect(h.place({ shard, next: decided(brokers), detail }).result).toBe('accepted');
    expect(h.state.bytes - before).toBeLessThanOrEqual(SHARD_BYTES);
    const row = assignment('stream:s/1', ['b1'], { generation: 2_000_000 });
    const other = new Harness();
    const [part, commit] = importOf({
      brokers: [importedBroker('b1')],
      resources: [replicated('s', 2)],
      assignments: [row],
    });
    other.ok(part);
    const staged = other.state.bytes;
    other.ok(commit);
    expect(other.state.bytes - staged).toBeLessThanOrEqual(3 * COMMITTED_ROW_BYTES);
  });
});

describe('a state that is full', () => {
  it('refuses commands that make it larger, and accepts those that keep the cluster running', () => {
    const h = full();
    expect(h.state.bytes).toBeLessThanOrEqual(MAX_STATE_BYTES);
    const refusals = [
      { type: 'createResource', resource: replicated('new', 90, { labels: long('n') }) },
      { type: 'alterResource', kind: 'stream', name: 's', expectedRevision: null, shards: 92 },
      importOf(PART, { importId: '2' })[0],
    ] as const;
    for (const command of refusals) {
      expect(h.refused(command)).toMatchObject({
        code: 'limit_exceeded',
        message: expect.stringMatching(/bytes/),
      });
    }
    const { incarnation } = h.register('b1');
    expect(h.place({ next: decided(['b1']) }).result).toBe('accepted');
    expect(h.confirm('b1')).toBe('accepted');
    h.ok({ type: 'setLifecycle', broker: 'b1', incarnation, lifecycle: 'down', silentSinceMs: 0 });
    h.ok({ type: 'abortImport', importId: '1' });
    h.create('new', { shards: 90 });
  });
});

describe('staged imports', () => {
  it('are listed until they are aborted or get no part for an hour', () => {
    const h = new Harness();
    h.timeMs = 1_000;
    h.ok(importOf(PART, { importId: '7' })[0]);
    const empty = new Harness().state.bytes;
    expect(h.state.stagedImports).toMatchObject([
      { importId: '7', parts: 1, rows: 200, lastPartAtMs: 1_000 },
    ]);
    h.timeMs += IMPORT_EXPIRY_MS - 1;
    h.ok({ ...importOf(PART, { importId: '7' })[0], part: 1 } as never);
    h.timeMs += IMPORT_EXPIRY_MS - 1;
    h.append('noop', new Uint8Array());
    expect(h.state.stagedImports).toHaveLength(1);
    h.timeMs += 1;
    h.ok({ type: 'openSession' });
    expect(h.state.stagedImports).toEqual([]);
    h.ok(importOf(PART, { importId: '8' })[0]);
    h.ok({ type: 'abortImport', importId: '8' });
    expect(h.refused({ type: 'abortImport', importId: '8' }).code).toBe('not_found');
    expect(h.state.bytes - empty).toBeLessThan(200);
  });

  it('keep their time in a snapshot', () => {
    const h = new Harness();
    h.timeMs = 5_000;
    h.ok(importOf(PART, { importId: '7' })[0]);
    const again = new Harness();
    again.machine.restore(h.machine.snapshot(), h.state.appliedIndex);
    expect(again.state.stagedImports).toEqual(h.state.stagedImports);
  });
});

it('the least recently used sessions are removed when answers take too much space', () => {
  const state = new ClusterState();
  const answer = { ok: true, revision: 1, value: 'x'.repeat(1024 * 1024) } as const;
  for (let session = 1; session <= 40; session += 1) {
    state.sessions.open(session);
    state.sessions.touch(session, session);
    state.sessions.keep(session, 1, answer);
  }
  expect(state.sessions.bytes).toBeLessThanOrEqual(MAX_SESSION_BYTES);
  expect([...state.sessions.rows.keys()].at(0)).toBe(10);
  expect([...state.sessions.rows.keys()].at(-1)).toBe(40);
  // One answer may need the space of several sessions.
  const longer = { ...answer, value: { text: 'x'.repeat(4 * 1024 * 1024) } };
  state.sessions.keep(40, 2, longer);
  expect(state.sessions.bytes).toBeLessThanOrEqual(MAX_SESSION_BYTES);
});
