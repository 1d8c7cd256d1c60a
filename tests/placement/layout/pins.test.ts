import { describe, expect, it } from 'vitest';
import { layout, type Pin } from '../../../placement/layout/index.ts';
import { assignment } from '../support/rows.ts';
import { cluster, countOf, racks, withRows } from './support.ts';

const repeated = (count: number, ...replicas: string[]) => Array.from({ length: count }, () => replicas);

/** Returns the replicas of each shard afterwards, the leader first. */
function laidOut(brokers: number, factor: number, rows: string[][], pinOf: (s: number) => Pin | undefined) {
  const keys = rows.map((_, s) => `stream:t/${s}`);
  const start = withRows(
    cluster(racks('-'.repeat(brokers)), [{ name: 't', shards: rows.length, factor }]),
    rows.map((replicas, s) => assignment(keys[s]!, replicas)),
  );
  const pins = new Map(keys.flatMap((key, s) => (pinOf(s) ? [[key, pinOf(s)!] as const] : [])));
  const { aims } = layout(start, undefined, { pins });
  return rows.map((row, s) => aims.find(({ shard }) => shard === keys[s])?.replicas ?? row);
}

describe('a layout with pins', () => {
  it('counts pinned shards, and levels the others around them', () => {
    const end = laidOut(3, 1, repeated(6, 'b1'), (s) => (s < 2 ? { leader: true, copies: true } : undefined));
    expect(end.slice(0, 2)).toEqual(repeated(2, 'b1'));
    expect(countOf(end.flat())).toEqual({ b1: 2, b2: 2, b3: 2 });
  });

  it('moves the followers of pinned leaders', () => {
    const end = laidOut(3, 2, repeated(4, 'b1', 'b2'), () => ({ leader: true, copies: false }));
    expect(countOf(end.map(([leader]) => leader!))).toEqual({ b1: 4 });
    expect(countOf(end.flat())).toEqual({ b1: 4, b2: 2, b3: 2 });
  });

  it('levels leaders as far as pinned copies allow, even above their ceiling', () => {
    const end = laidOut(6, 3, repeated(12, 'b1', 'b2', 'b3'), () => ({ leader: false, copies: true }));
    expect(countOf(end.map(([leader]) => leader!))).toEqual({ b1: 4, b2: 4, b3: 4 });
    expect(countOf(end.flat())).toEqual({ b1: 12, b2: 12, b3: 12 });
  });

  it('makes only the copies that shards with pinned copies lack', () => {
    const rows = [['b1'], ...repeated(3, 'b1', 'b2')];
    const end = laidOut(3, 2, rows, () => ({ leader: true, copies: true }));
    expect(end).toEqual([['b1', 'b3'], ...rows.slice(1)]);
  });
});
