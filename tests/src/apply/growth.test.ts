import { expect, it } from 'vitest';
import { bytesOf, growthProblem } from '../../../src/apply/growth.ts';
import {
  MAX_PLACED_STATE_BYTES,
  MAX_STAGED_BYTES,
  MAX_STATE_BYTES,
  SHARD_BYTES,
} from '../../../src/command/index.ts';
import { importPart } from '../../../src/apply/import.ts';
import { placement } from '../../../src/apply/placement.ts';
import { ClusterState, decodeSnapshot } from '../../../src/state/index.ts';
import { drained } from '../../support/drained.ts';
import { decided } from '../../support/rows.ts';
import { serving } from './harness.ts';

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

it('open imports may take exactly their limit together', () => {
  const part = { importId: 'i', part: 0, brokers: [], resources: [], assignments: [] };
  const fits = (over: number) => {
    const state = new ClusterState();
    Object.defineProperty(state.imports, 'bytes', { value: MAX_STAGED_BYTES - bytesOf(part) + over });
    return importPart(state, { type: 'importPart', ...part }).ok;
  };
  expect([fits(0), fits(1)]).toEqual([true, false]);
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
