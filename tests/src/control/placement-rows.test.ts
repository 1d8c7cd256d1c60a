import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  COMMAND_VERSION,
  encodeCommand,
  MAX_PLACEMENT_ENTRY_BYTES,
  type PlacementRow,
} from '../../../src/command/index.ts';
import type { AimRow, Cause } from '../../../placement/model/index.ts';
import {
  generateEntries,
  ROWS_PER_ENTRY,
  RowBatcher,
  type PlacementCommand,
} from '../../../src/control/placement-rows.ts';
import { HandState, shardKeys } from '../../support/fakes/hand-state.ts';
import { layoutHeader } from '../../support/rows.ts';
import { openPlan, stepOf, type HandPlan } from './hand-leader.ts';
import { scaled } from '../../support/scale.ts';

const id = fc.string({ unit: 'grapheme', minLength: 1, maxLength: 128 });
const time = fc.nat({ max: Number.MAX_SAFE_INTEGER });
const row: fc.Arbitrary<PlacementRow> = fc.record({
  step: fc.constantFrom('place', 'stage'),
  shard: fc.string({ maxLength: 400 }),
  role: fc.constantFrom('leader', 'follower'),
  from: fc.option(id),
  to: fc.option(id),
  drops: fc.option(id),
  reason: fc.constantFrom('new', 'balance'),
  copies: fc.boolean(),
  expect: time,
  requires: fc.array(fc.record({ broker: id, incarnation: time, allowDraining: fc.boolean() }), {
    maxLength: 4,
  }),
  opensEpoch: fc.boolean(),
  next: fc.record({
    leader: id,
    replicas: fc.array(id, { maxLength: 16 }),
    inSync: fc.array(id, { maxLength: 16 }),
    state: fc.constantFrom('assigning', 'active'),
    failedMoves: time,
    move: fc.constant(null),
  }),
  resourceRevision: time,
  rule: id,
  detail: fc.string({ unit: 'grapheme', maxLength: 1_024 }),
});

describe('RowBatcher', () => {
  it('returns every row in order, in entries within their limits', async () => {
    await fc.assert(
      fc.property(fc.array(row, { maxLength: 260, size: 'max' }), (rows) => {
        const batcher = new RowBatcher<PlacementRow>();
        const entries: PlacementCommand[] = [];
        for (const one of rows) {
          const full = batcher.add(one);
          if (full !== null) entries.push({ type: 'placement', rows: full });
        }
        const rest = batcher.flush();
        if (rest !== null) entries.push({ type: 'placement', rows: rest });
        expect(entries.flatMap((entry) => entry.rows)).toEqual(rows);
        for (const command of entries) {
          expect(command.rows.length).toBeLessThanOrEqual(ROWS_PER_ENTRY);
          const entry = { version: COMMAND_VERSION, timeMs: 0, request: null, inTerm: 1, command };
          expect(encodeCommand(entry).length).toBeLessThanOrEqual(MAX_PLACEMENT_ENTRY_BYTES);
        }
        expect(batcher.flush()).toBeNull();
      }),
      { numRuns: scaled(30) },
    );
  });
});

it.each([
  [0, [4, 4, 1]],
  [100_000, [2, 2, 2, 2, 1]],
])('with %i bytes reserved in each entry, nine rows of 60 kB go into entries of %j', (reserved, sizes) => {
  const batcher = new RowBatcher(reserved);
  const full = Array.from({ length: 9 }, () => batcher.add({ text: 'é'.repeat(30_000) }));
  expect([...full, batcher.flush()].flatMap((rows) => rows?.length ?? [])).toEqual(sizes);
});

it.each([
  [0, undefined],
  [1, 1],
])(
  'two rows that pass the size of an entry by %i bytes, with room for fractions and its fields, end it after %s',
  (over, size) => {
    const batcher = new RowBatcher();
    const rowOf = (bytes: number) => ({ text: 'x'.repeat(bytes - 64 - '{"text":""}'.length) });
    batcher.add(rowOf(1_000));
    expect(batcher.add(rowOf(MAX_PLACEMENT_ENTRY_BYTES - 256 - 1_000 + over))?.length).toBe(size);
  },
);

describe('the entries of a pass', () => {
  const S0 = 'stream:s/0';
  const layout = (...because: Cause[]) => ({ header: layoutHeader({ because }), answers: 3 });

  async function entries(plan: HandPlan) {
    const state = new HandState();
    state.shards(2, ['b2', 'b1']);
    const all = [];
    for await (const entry of generateEntries(openPlan(plan), state.view)) all.push(entry);
    return all;
  }

  it('have the layout before the steps', async () => {
    const plan = { decided: layout({ event: 'broker_down' }), writes: [stepOf(S0)] };
    expect((await entries(plan)).map(({ type }) => type)).toEqual(['layout', 'placement']);
  });

  it('number the parts of a layout from zero, and only the last has the header', async () => {
    const aims = shardKeys(201).map((shard) => ({ shard }) as AimRow);
    expect(await entries({ decided: layout(), aims })).toEqual([
      { type: 'layout', part: 0, aims: aims.slice(0, 100), last: null },
      { type: 'layout', part: 1, aims: aims.slice(100, 200), last: null },
      { type: 'layout', part: 2, aims: aims.slice(200), last: layout() },
    ]);
  });

  it('bind each row to the creation of its resource, and skip the steps of a deleted one', async () => {
    expect(await entries({ writes: [stepOf('stream:gone/0'), stepOf(S0)] })).toMatchObject([
      { rows: [{ shard: S0, resourceRevision: 7, rule: 'test', detail: 'by the test' }] },
    ]);
  });
});
