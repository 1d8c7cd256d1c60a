import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { compareShards, resourceFields } from '../../../../placement/model/index.ts';
import { MAX_RESOURCES, MAX_SHARDS } from '../../../../src/command/index.ts';
import { hashRow, StateHash } from '../../../../src/state/hash/hash.ts';
import { ShardMap } from '../../../../src/state/tables/shard-map.ts';
import { ShardSet, SWEEP } from '../../../../src/state/tables/copy-index.ts';
import { ShardTable } from '../../../../src/state/tables/table.ts';

const SHARD_NUMBERS = resourceFields.shards.max;

interface Row {
  readonly shard: string;
  readonly value: number;
}

const shardArbitrary = fc
  .tuple(
    fc.constantFrom('stream:a', 'stream:a/1', 'cache:a', 'stream:'),
    fc.constantFrom(0, 1, 2, 3, 12, 62, 63, 64, 65, 127, 128, 700, 701),
  )
  .map(([resource, number]) => `${resource}/${number}`);
const writes = fc.array(fc.tuple(shardArbitrary, fc.option(fc.integer({ min: 0, max: 99 }))));
const everyShard = await fc.sample(shardArbitrary, 500);

function sorted(rows: Iterable<Row>): Row[] {
  return [...rows].sort((x, y) => compareShards(x.shard, y.shard));
}

/** Runs `write`, and returns the size of the largest native map or set that it wrote to. */
function largest(write: () => void): number {
  let most = 0;
  type Sized = { readonly size: number };
  const watch = (prototype: object, name: string) => {
    const original = Reflect.get(prototype, name) as (this: Sized, ...args: unknown[]) => unknown;
    Reflect.set(prototype, name, function (this: Sized, ...args: unknown[]): unknown {
      const answer = Reflect.apply(original, this, args);
      most = Math.max(most, this.size);
      return answer;
    });
    return () => Reflect.set(prototype, name, original);
  };
  const restore = [watch(Map.prototype, 'set'), watch(Set.prototype, 'add')];
  try {
    write();
  } finally {
    for (const each of restore) each();
  }
  return most;
}

describe('ShardMap', () => {
  it('does not fill a place for every number below a high one', () => {
    const original = Reflect.get(Array.prototype, 'push') as (...items: unknown[]) => number;
    let pushes = 0;
    Reflect.set(Array.prototype, 'push', function (this: unknown[], ...items: unknown[]): number {
      pushes++;
      return Reflect.apply(original, this, items);
    });
    try {
      new ShardMap<number>().set(`stream:a/${SHARD_NUMBERS - 1}`, 1);
    } finally {
      Reflect.set(Array.prototype, 'push', original);
    }
    expect(pushes).toBeLessThan(SHARD_NUMBERS / 32);
  });

  it('has the same content as a Map after any writes', async () => {
    await fc.assert(
      fc.property(writes, (all) => {
        const map = new ShardMap<Row>();
        const twin = new Map<string, Row>();
        for (const [shard, value] of all) {
          if (value === null) {
            map.delete(shard);
            twin.delete(shard);
          } else {
            map.set(shard, { shard, value });
            twin.set(shard, { shard, value });
          }
          expect(map.size).toBe(twin.size);
        }
        for (const shard of everyShard) {
          expect(map.get(shard)).toEqual(twin.get(shard));
          expect(map.has(shard)).toBe(twin.has(shard));
        }
        expect(sorted(map.list())).toEqual(sorted(twin.values()));
      }),
    );
  });

  it('returns a new list, grouped by resource and sorted by number', () => {
    const map = new ShardMap<string>();
    for (const shard of ['stream:b/10', 'stream:a/2', 'stream:b/9', 'stream:a/0']) map.set(shard, shard);
    expect(map.list()).toEqual(['stream:b/9', 'stream:b/10', 'stream:a/0', 'stream:a/2']);
    map.list().pop();
    map.delete('stream:b/10');
    expect(map.list()).toEqual(['stream:b/9', 'stream:a/0', 'stream:a/2']);
  });

  it.each([
    ...[
      '',
      'stream:s',
      'stream:s/',
      'stream:s/x',
      'stream:s/1x',
      'stream:s/-1',
      'stream:s/ 1',
      'stream:s/1.0',
    ],
    ...['stream:s/01', 'stream:s/00', `stream:s/${SHARD_NUMBERS}`, 'stream:s/4294967296'],
  ])('rejects "%s", which is not a shard', (shard) => {
    const map = new ShardMap<number>();
    map.set('stream:s/0', 1);
    map.set('stream:s/1', 2);
    expect(map.get(shard)).toBeUndefined();
    map.delete(shard);
    expect(map.size).toBe(2);
    expect(() => map.set(shard, 3)).toThrow('does not name a shard');
  });

  it('accepts every shard number up to the limit', () => {
    const map = new ShardMap<number>();
    map.set(`stream:s/${SHARD_NUMBERS - 1}`, 1);
    expect(map.get(`stream:s/${SHARD_NUMBERS - 1}`)).toBe(1);
    expect(map.list()).toEqual([1]);
  });

  it.each([
    ['streams of 100 shards', (i: number) => `stream:topic-${i % 10_000}/${Math.floor(i / 10_000)}`],
    ['ten large streams', (i: number) => `stream:${i % 10}/${Math.floor(i / 10)}`],
    ['caches of one shard', (i: number) => `cache:x${i % MAX_RESOURCES}/0`],
  ])('never grows a large native map in a million writes: %s', (_name, shardOf) => {
    const map = new ShardMap<true>();
    const most = largest(() => {
      for (let i = 0; i < MAX_SHARDS; i++) map.set(shardOf(i), true);
    });
    expect(most).toBeLessThanOrEqual(MAX_RESOURCES);
    expect(map.list()).toHaveLength(map.size);
  });
});

describe('ShardTable', () => {
  it('returns a frozen view that does not change with later writes', async () => {
    await fc.assert(
      fc.property(writes, writes, (earlier, later) => {
        const table = new ShardTable<Row>(new StateHash(), (row) => hashRow('row', { ...row }));
        const apply = ([shard, value]: [string, number | null]): void => {
          if (value === null) table.delete(shard);
          else table.put(shard, { shard, value });
        };
        earlier.forEach(apply);
        const before = table.rows.list();
        const frozen = table.freeze();
        for (const each of later) {
          apply(each);
          expect(frozen.size).toBe(before.length);
          expect(sorted(frozen.list())).toEqual(sorted(before));
        }
        const byShard = new Map(before.map((row) => [row.shard, row]));
        for (const shard of everyShard) {
          expect(frozen.get(shard)).toBe(byShard.get(shard));
          expect(frozen.has(shard)).toBe(byShard.has(shard));
        }
        table.release();
        apply(['stream:a/3', 7]);
        expect(table.rows.get('stream:a/3')).toEqual({ shard: 'stream:a/3', value: 7 });
      }),
    );
  });

  it('has the same hash for the same rows after any order of writes', () => {
    const digest = (write: (table: ShardTable<Row>) => void): string => {
      const hash = new StateHash();
      write(new ShardTable<Row>(hash, (row) => hashRow('row', { ...row })));
      return hash.digest({ a: 0, b: 0, bytes: 0 });
    };
    const [one, two] = ['stream:s/0', 'stream:s/1'].map((shard) => ({ shard, value: 1 })) as [Row, Row];
    const straight = digest((table) => void [one, two].map((row) => table.put(row.shard, row)));
    const roundabout = digest((table) => {
      for (const row of [two, { ...one, value: 2 }, { ...two, shard: 'stream:s/2' }, one]) {
        table.put(row.shard, row);
      }
      table.delete('stream:s/2');
    });
    expect(roundabout).toBe(straight);
    expect(digest((table) => table.put(one.shard, one))).not.toBe(straight);
  });
});

describe('ShardSet', () => {
  it('has what a native set has after any additions and deletions', async () => {
    await fc.assert(
      fc.property(fc.array(fc.nat(4 * SWEEP), { maxLength: 600, size: 'max' }), (numbers) => {
        const [set, model] = [new ShardSet(), new Set<string>()];
        for (const shard of numbers.map((n) => `stream:s/${n}`)) {
          const change = model.has(shard) ? 'delete' : 'add';
          for (const each of [set, model]) each[change](shard);
        }
        expect([...set].sort()).toEqual([...model].sort());
      }),
    );
  });

  it.each(['first', 'last'])('keeps few marks while it is emptied from the %s shard on', (end) => {
    const set = new ShardSet();
    const shards = Array.from({ length: 1_000 * SWEEP }, (_, n) => `stream:s/${n}`);
    const most = largest(() => {
      for (const shard of shards) set.add(shard);
      for (const shard of end === 'first' ? shards : shards.toReversed()) set.delete(shard);
    });
    expect(most).toBeLessThanOrEqual(1_001);
    expect([...set]).toEqual([]);
  });
});
