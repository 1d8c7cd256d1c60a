import { describe, expect, it } from 'vitest';
import * as z from 'zod';
import {
  parseBounded,
  parseEvents,
  parseStoreReport,
  readClusterFile,
} from '../../../src/cluster-file/index.ts';
import { clusterFileSchema } from '../../../src/cluster-file/schema.ts';
import { checkLengths, MAX_ITEMS } from '../../../src/platform/encoding/lengths.ts';
import { RPC_METHODS } from '../../../src/wire/rpc/registry.ts';

const times = (length, item) => new Array(length).fill(item);
const parse = (schema, value) => schema.safeParse(value);

/** For each list and map of a JSON schema: its place, and a value that has too many items there. */
function* overlong(schema, defs, place = '') {
  if (schema.$ref !== undefined) return yield* overlong(defs[schema.$ref.split('/').at(-1)], defs, place);
  for (const choice of schema.anyOf ?? []) yield* overlong(choice, defs, place);
  for (const [key, field] of Object.entries(schema.properties ?? {}))
    for (const [at, value] of overlong(field, defs, `${place}.${key}`)) yield [at, { [key]: value }];
  if (schema.items !== undefined) {
    yield [place, times(Math.max(MAX_ITEMS, schema.maxItems ?? 0) + 1, {})];
    for (const [at, value] of overlong(schema.items, defs, `${place}.1`)) yield [at, [{}, value]];
  }
  if (schema.propertyNames !== undefined)
    yield [place, Object.fromEntries(Array.from({ length: MAX_ITEMS + 1 }, (_, i) => [`k${i}`, 0]))];
}

function overlongOf(schema) {
  const json = z.toJSONSchema(schema, { io: 'input', unrepresentable: 'any' });
  return [...overlong(json, json.$defs)];
}

const refusedAt = (place) => ({
  code: 'limit_exceeded',
  message: expect.stringMatching(new RegExp(`: ${place.slice(1)} has \\d+ items, at most \\d+ are allowed$`)),
});

describe('the length is checked before the items', () => {
  it('for every list and map of every method', async () => {
    const places = [];
    for (const method of RPC_METHODS) {
      for (const [place, params] of overlongOf(method.params)) {
        places.push(method.name + place);
        await expect(
          Promise.resolve(params).then((raw) => method.parse(raw)),
          place,
        ).rejects.toMatchObject(refusedAt(place));
      }
    }
    expect(places).toContain('resources.apply.resources.1.constraints.brokers');
    expect(places).toContain('import.part.assignments.1.aim.replicas');
  });

  it('for every list and map of a cluster file', () => {
    const cases = overlongOf(clusterFileSchema);
    expect(cases.map(([place]) => place)).toContain('.brokers.1.labels');
    for (const [place, file] of cases)
      expect(() => readClusterFile(file), place).toThrow(expect.objectContaining(refusedAt(place)));
  });

  it('for a list in an event', () => {
    const events = [{ inSync: { shard: 'a/0', inSync: times(MAX_ITEMS + 1, 0) } }];
    expect(() => parseEvents(JSON.stringify(events), 'events')).toThrow('0.inSync.inSync has 10001 items');
  });

  it('and so is the depth', () => {
    const cycle = [];
    cycle.push(cycle);
    expect(() => checkLengths(cycle, 'it')).toThrow('it: values are nested more than 64 deep');
  });
});

describe('a list of rows', () => {
  const row = z.strictObject({ n: z.int(), unit: z.string().default('m') });
  const schema = z.object({ inner: z.object({ rows: z.array(row).readonly() }).nullable(), other: z.int() });

  it('is parsed as zod parses it', () => {
    for (const length of [0, 1, 2, 50]) {
      const value = { inner: { rows: Array.from({ length }, (_, n) => ({ n })) }, other: 1 };
      expect(parseBounded(schema, value, 'it', parse)).toEqual(schema.safeParse(value));
    }
  });

  it('is read only until a few rows have failed, whose places the problems name', () => {
    let parses = 0;
    const value = { inner: { rows: [{ n: 0 }, { n: 1 }, ...times(MAX_ITEMS - 2, {})] }, other: 1 };
    const { error } = parseBounded(
      schema,
      value,
      'it',
      (part, item) => ((parses += 1), part.safeParse(item)),
    );
    expect(error.issues[0].path).toEqual(['inner', 'rows', 2, 'n']);
    expect(parses).toBeLessThan(30);
  });

  it('has one problem for each long list or map in a row, and keeps these whole if they are right', () => {
    const wide = z.array(z.object({ list: z.array(z.int()), map: z.record(z.string(), z.int()) }));
    const rowOf = (list) => ({ list, map: { ...list } });
    const right = rowOf(times(100, 1));
    const wrong = rowOf([...times(50, 1), ...times(5_000, 'x')]);
    expect(parseBounded(wide, [right, right], 'it', parse).data).toEqual([right, right]);
    const { issues } = parseBounded(wide, [wrong, right, wrong], 'it', parse).error;
    expect(issues.map(({ path }) => path.join('.'))).toEqual([
      '0.list.50',
      '0.map.50',
      '2.list.50',
      '2.map.50',
    ]);
  });

  it('may be longer where its schema says so', () => {
    const logs = times(MAX_ITEMS + 1, { shard: 'a/0', resourceRevision: 1, lastEpoch: 1, end: 1 });
    const report = { kind: 'broker', id: 'b1', content: { storeId: 's', starts: 1, lineage: null, logs } };
    expect(parseStoreReport(JSON.stringify(report), 'it').content.logs).toHaveLength(MAX_ITEMS + 1);
  });
});
