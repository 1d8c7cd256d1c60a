import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { fnv1a64, shardOfKey } from '../../../src/protocol/jump-hash.ts';
import { scaled } from '../../support/scale.ts';

function hex(key: string) {
  const { high, low } = fnv1a64(key);
  return ((BigInt(high) << 32n) | BigInt(low)).toString(16);
}

/** The formula of docs/spec/protocol.md. */
function documented(key: string, shards: number) {
  let hash = 0xcbf29ce484222325n;
  for (const byte of Buffer.from(key)) hash = BigInt.asUintN(64, (hash ^ BigInt(byte)) * 0x100000001b3n);
  let shard = -1;
  for (let next = 0; next < shards;) {
    shard = next;
    hash = BigInt.asUintN(64, hash * 2862933555777941757n + 1n);
    next = Math.floor((shard + 1) * (2 ** 31 / (Number(hash >> 33n) + 1)));
  }
  return shard;
}

describe('shardOfKey', () => {
  it('computes what the formula does in 64 bits, for any text', async () => {
    const keys = fc.oneof(
      fc.string({ unit: 'binary', maxLength: 600, size: 'max' }),
      fc.string(),
      fc.constant('\ud800'),
    );
    const agrees = (key: string, shards: number) => shardOfKey(key, shards) === documented(key, shards);
    await fc.assert(fc.property(keys, fc.integer({ min: 1, max: 100_000 }), agrees), {
      numRuns: scaled(500),
    });
  });

  it('matches the reference vectors of FNV-1a', () => {
    expect(hex('')).toBe('cbf29ce484222325');
    expect(hex('a')).toBe('af63dc4c8601ec8c');
    expect(hex('foobar')).toBe('85944171f73967e8');
  });

  it('matches the vectors in docs/spec/protocol.md', () => {
    const page = readFileSync(join(import.meta.dirname, '../../../docs/spec/protocol.md'), 'utf8');
    const rows = [...page.matchAll(/^\| (`[^`]*`|\(empty\)) \|((?: +\d+ +\|){6})$/gm)];
    expect(rows).toHaveLength(5);
    for (const [, name = '', cells = ''] of rows) {
      const key = name === '(empty)' ? '' : name.slice(1, -1);
      const listed = cells.split('|').slice(0, 6).map(Number);
      expect(
        [1, 2, 3, 12, 100, 1_000].map((shards) => shardOfKey(key, shards)),
        name,
      ).toEqual(listed);
    }
  });

  it('spreads keys evenly, and a new shard takes keys without moving others', () => {
    const keys = Array.from({ length: 12_000 }, (_, i) => `key-${i}`);
    const counts = Array.from({ length: 12 }, () => 0);
    let moved = 0;
    for (const key of keys) {
      const before = shardOfKey(key, 12);
      const after = shardOfKey(key, 13);
      counts[before] = (counts[before] ?? 0) + 1;
      if (before !== after) {
        moved++;
        expect(after).toBe(12);
      }
    }
    for (const count of counts) expect(Math.abs(count - 1_000)).toBeLessThan(150);
    expect(Math.abs(moved - 12_000 / 13)).toBeLessThan(150);
  });
});
