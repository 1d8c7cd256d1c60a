import { Command, Option } from 'commander';
import { expect, it } from 'vitest';
import * as z from 'zod';
import { commandLines, schemaLines } from '../../scripts/surface/lists.ts';
import { compare, describe, newlyRequired } from '../../scripts/surface/record.ts';

it('tells what left the record from what changed its type and what is new', () => {
  const recorded = ['kept :: string', 'gone :: string', 'retyped :: string', 'untyped', 'overloaded :: a'];
  const offered = [
    'kept :: string',
    'retyped :: number',
    'untyped :: string',
    'overloaded :: a',
    'overloaded :: b',
  ];
  const found = compare(recorded, offered);
  expect(found).toEqual({
    left: ['gone'],
    changed: [{ name: 'retyped', was: ['string'], is: ['number'] }],
    added: ['untyped :: string', 'overloaded :: b'],
  });
  expect(describe(found)[0]).toBe('removed: gone');
  expect(describe(compare(offered, offered))).toEqual([]);
});

it('names each field that a recorded type has begun to require, but none of a new type', () => {
  const recorded = ['pkg Route :: leader', 'pkg Options :: -', 'pkg Row.move :: from to'];
  const offered = ['pkg Route :: leader sure', 'pkg Options :: id', 'pkg Row.move :: -', 'pkg New :: a'];
  expect(newlyRequired(compare(recorded, offered))).toEqual(['Route.sure', 'Options.id']);
});

it('finds a nested field or a value that leaves a schema, and a field that becomes required', () => {
  const lines = (row: z.ZodRawShape) =>
    schemaLines('m', z.object({ rows: z.array(z.object(row).meta({ id: 'Row' })) }));
  const before = lines({ id: z.string(), zone: z.string().optional(), role: z.enum(['a', 'b']).nullable() });
  const { left, changed } = compare(before, lines({ zone: z.string(), role: z.enum(['a']).nullable() }));
  expect(left).toEqual(['m.rows[].id', 'm.rows[].role=b']);
  expect(changed).toEqual([{ name: 'm.rows[].zone', was: ['string, optional'], is: ['string'] }]);
});

it('finds an alias, a short flag and a choice that leave a command', () => {
  const before = new Command('x');
  before
    .command('list')
    .alias('ls')
    .addOption(new Option('-o, --output <format>').choices(['json', 'yaml']));
  const after = new Command('x');
  after.command('list').addOption(new Option('--output <format>').choices(['json']));
  expect(compare(commandLines(before), commandLines(after)).left).toEqual([
    'x ls',
    'x list -o',
    'x list --output=yaml',
  ]);
});
