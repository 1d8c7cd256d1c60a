import { expect, it } from 'vitest';
import { growthProblem } from '../../../src/apply/growth.ts';
import {
  COMMITTED_ROW_BYTES,
  MAX_PLACED_STATE_BYTES,
  MAX_STATE_BYTES,
  SHARD_BYTES,
  type Command,
} from '../../../src/command/index.ts';
import { importCommit } from '../../../src/apply/import.ts';
import { placement } from '../../../src/apply/placement.ts';
import { decodeSnapshot } from '../../../src/state/index.ts';
import { drained } from '../../support/drained.ts';
import { assignment, decided, importedBroker, replicated } from '../../support/rows.ts';
import { Harness, importOf, serving } from './harness.ts';

it('a command may grow the state up to its limit, less the space of shards that are not placed yet', () => {
  const state = { bytes: MAX_STATE_BYTES - 2 * SHARD_BYTES - 10, unplacedShards: 2 };
  expect(growthProblem(state, 'the resource', 10)).toBeNull();
  expect(growthProblem(state, 'the resource', 11)).toMatchObject({
    ok: false,
    code: 'limit_exceeded',
    message: expect.stringContaining('the resource takes 11 bytes') as string,
  });
});

it('a command that does not grow the state passes even above the limit', () => {
  const state = { bytes: MAX_STATE_BYTES + 1, unplacedShards: 0 };
  expect(growthProblem(state, 'the resource', 0)).toBeNull();
  expect(growthProblem(state, 'the resource', -1)).toBeNull();
  expect(growthProblem(state, 'the resource', 1)).not.toBeNull();
});

it('an import is committed only if its rows fit then, and its shards once they are placed', () => {
  const [part, commit] = importOf({
    brokers: [importedBroker('b1')],
    resources: [replicated('s', 3)],
    assignments: [assignment('stream:s/0', ['b1'])],
  });
  const result = (over: number) => {
    const h = new Harness();
    h.ok(part);
    const bytes = MAX_STATE_BYTES - 2 * COMMITTED_ROW_BYTES - 2 * SHARD_BYTES + over;
    const state = decodeSnapshot(h.machine.snapshot());
    Object.defineProperty(state.imports, 'bytes', { value: bytes });
    return drained(importCommit(state, commit as Extract<Command, { type: 'importCommit' }>));
  };
  expect([result(0), result(1)]).toMatchObject([{ ok: true }, { ok: false, code: 'limit_exceeded' }]);
});

it('above the limit for placing shards no new one is placed, but those that exist still change', () => {
  const h = serving();
  h.create('t');
  const rows = ['stream:t/0', 'stream:s/0'].map((shard) => h.row({ shard, next: decided(['b1', 'b2']) }));
  const results = (bytes: number) => {
    const state = Object.defineProperty(decodeSnapshot(h.machine.snapshot()), 'bytes', { value: bytes });
    return drained(placement(state, { type: 'placement', rows }));
  };
  expect(results(MAX_PLACED_STATE_BYTES)).toMatchObject({
    value: [{ result: 'accepted' }, { result: 'accepted' }],
  });
  expect(results(MAX_PLACED_STATE_BYTES + 1)).toMatchObject({
    value: [{ result: 'limit_exceeded' }, { result: 'accepted' }],
  });
});
