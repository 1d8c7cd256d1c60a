import { expect, it } from 'vitest';
import { hashRow } from '../../../../src/state/hash/hash.ts';
import { canonicalStagedPart, canonicalValue, hashStagedPart } from '../../../../src/state/hash/rows.ts';
import type { StagedPart } from '../../../../src/state/index.ts';

const part: StagedPart = {
  importId: '7',
  part: 1,
  firstIndex: 8,
  stagedAtMs: 2 ** 40,
  brokers: [],
  resources: [
    {
      kind: 'stream',
      name: 'a',
      shards: 1,
      replicationFactor: 2,
      durable: true,
      zonePolicy: null,
      labels: { z: 'é', 10: '', 9: 'b' },
    },
  ],
  assignments: [
    {
      shard: 'stream:a/0',
      leader: 'b1',
      replicas: ['b1', 'b2'],
      inSync: ['b1'],
      generation: 2,
      epoch: 1,
      state: 'active',
      failedMoves: 1,
      failures: [{ to: 'b3', times: 1, atMs: 5 }],
      move: null,
      aim: { leader: 'b2', replicas: ['b2', 'b1'], reason: 'balance' },
    },
  ],
};

it('stores and hashes a staged part with all its keys sorted', () => {
  expect(JSON.stringify(canonicalStagedPart(part))).toBe(JSON.stringify(canonicalValue(part)));
  expect(hashStagedPart(part)).toEqual(hashRow('import', canonicalValue(part)));
});
