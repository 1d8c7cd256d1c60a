import { expect, it } from 'vitest';
import type { FieldTable, Shape } from '../../../placement/model/index.ts';
import { COMMANDS, requirementOf, type Command } from '../../../src/command/index.ts';
import { requirementReader, since } from '../../../src/command/since.ts';
import { CLUSTER_VERSIONS } from '../../../src/version.ts';

const added = { type: 'text', optional: true, nullable: true, since: 3 } as const;
const rows = { type: 'list', of: { type: 'record', of: { added } }, nullable: true } as const;

it.each([
  [{ rows: null }, { version: 2, what: 'x' }],
  [{ rows: [{}] }, { version: 2, what: 'x' }],
  [{ rows: [{}, { added: '' }] }, { version: 3, what: 'x.rows.added' }],
  [{ rows: [{ added: null }] }, { version: 3, what: 'x.rows.added' }],
])('%j needs the highest version of its type and the fields that it has', (command, requirement) => {
  expect(requirementReader('x', since(2, { rows }))(command)).toEqual(requirement);
});

it('a value that a later version added needs that version', () => {
  const read = requirementReader('x', { why: { type: 'oneOf', of: ['old', 'new'], added: { new: 3 } } });
  expect(read({ why: 'old' })).toEqual({ version: 1, what: 'x' });
  expect(read({ why: 'new' })).toEqual({ version: 3, what: 'x.why new' });
});

function* paths(shape: Shape, path: string, version: number): Generator<[string, number]> {
  if (shape.type === 'list') yield* paths(shape.of, `${path}[]`, version);
  else if (shape.type === 'oneOf') {
    const { of, added = {} } = shape;
    yield [`${path} ${of.filter((value) => !(value in added)).join('|')}`, version];
    for (const [value, from] of Object.entries(added)) yield [`${path} ${value}`, Math.max(version, from)];
  } else if (shape.type !== 'record') yield [`${path} ${shape.type}`, version];
  else {
    yield [path, version];
    for (const [key, field] of Object.entries(shape.of)) {
      const marks = `${field.optional === true ? '?' : ''}${field.nullable === true ? '|null' : ''}`;
      yield* paths(field, `${path}.${key}${marks}`, Math.max(version, field.since ?? 0));
    }
  }
}

const everything = Object.entries<FieldTable>(COMMANDS).flatMap(([type, fields]) => [
  ...paths(
    { type: 'record', of: fields },
    type,
    requirementOf({ type, resource: {}, resources: [], changes: [] } as unknown as Command).version,
  ),
]);

it('no command or field needs a version that this release does not speak', () => {
  expect(everything.filter(([, version]) => version > CLUSTER_VERSIONS.max)).toEqual([]);
});

// If this fails, mark what is new with `since`. Never change the file: it is what members of that version read.
it('what is allowed at cluster version 1 stays as it was released', async () => {
  const allowed = everything.filter(([path, version]) => version === 1 && !path.startsWith('raiseVersion'));
  await expect(`${allowed.map(([path]) => path).join('\n')}\n`).toMatchFileSnapshot('version-1.txt');
});
