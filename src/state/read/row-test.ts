import type { Field, FieldTable, Shape } from '../../../placement/model/index.ts';
import { isInteger, isNumber, isPlainMap } from './fields.ts';

/**
 * Returns a function that tests whether a value is a valid row with its keys in the table's order, as nearly
 * all are. It allocates nothing, so it is several times faster than the full reader.
 */
export function rowTestOf(table: FieldTable): (value: unknown) => boolean {
  const columns = columnsOf(table);
  return (value) => isRow(columns, value);
}

/** A field's shape with the same properties for every type, which V8 reads fastest. */
interface Test {
  readonly type: Shape['type'];
  readonly allowed: readonly unknown[];
  readonly item: Test | null;
  readonly columns: readonly Column[];
}

interface Column {
  readonly key: string;
  readonly isOptional: boolean;
  readonly isNullable: boolean;
  readonly test: Test;
}

function columnsOf(table: FieldTable): Column[] {
  return Object.entries<Field>(table).map(([key, field]) => ({
    key,
    isOptional: field.optional === true,
    isNullable: field.nullable === true,
    test: testOf(field),
  }));
}

function testOf(shape: Shape): Test {
  return {
    type: shape.type,
    allowed: shape.type === 'oneOf' ? shape.of : [],
    item: shape.type === 'list' ? testOf(shape.of) : null,
    columns: shape.type === 'record' ? columnsOf(shape.of) : [],
  };
}

function isRow(columns: readonly Column[], value: unknown): boolean {
  if (!isPlainMap(value)) return false;
  let at = 0;
  for (const key in value) {
    let column = columns[at++];
    while (column !== undefined && column.key !== key && column.isOptional) column = columns[at++];
    if (column?.key !== key) return false;
    const item = value[key];
    if (item === null ? !column.isNullable : !passes(column.test, item)) return false;
  }
  while (columns[at]?.isOptional === true) at++;
  return at === columns.length;
}

function passes({ type, allowed, item, columns }: Test, value: unknown): boolean {
  switch (type) {
    case 'id':
    case 'resourceName':
    case 'shard':
    case 'text':
      return typeof value === 'string';
    case 'integer':
    case 'counter':
      return isInteger(value);
    case 'oneOf':
      return allowed.includes(value);
    case 'boolean':
      return typeof value === 'boolean';
    case 'number':
      return isNumber(value);
    case 'list':
      return Array.isArray(value) && item !== null && allPass(item, value);
    case 'record':
      return isRow(columns, value);
    case 'map':
      return isPlainMap(value) && Object.values(value).every((text) => typeof text === 'string');
    case 'mapPatch':
      return (
        isPlainMap(value) && Object.values(value).every((text) => text === null || typeof text === 'string')
      );
  }
}

function allPass(test: Test, values: readonly unknown[]): boolean {
  for (let i = 0; i < values.length; i++) if (!passes(test, values[i])) return false;
  return true;
}
