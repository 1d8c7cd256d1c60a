import { compareStrings, type Field, type FieldTable } from '../../../placement/model/index.ts';

type Values = Readonly<Record<string, unknown>>;

/**
 * Returns a function that lists how two rows differ, as values for the phrase `fields`. Without an earlier
 * row, it lists the fields that are not at their default. For a map it lists only the keys, since a secret
 * pasted into a label could never be removed from the history.
 */
export function differences(table: FieldTable): (before: object | undefined, after: object) => string[] {
  const fields = Object.entries<Field>(table);
  return (before, after) => {
    const parts: string[] = [];
    for (const [key, field] of fields) {
      const was = before === undefined ? field.default : (before as Values)[key];
      const is = (after as Values)[key];
      if (was === is) continue;
      const [from, to] = changeOf(field, was, is);
      if (from !== to) parts.push(key, before === undefined ? '' : from, to);
    }
    return parts;
  };
}

function changeOf(field: Field, was: unknown, is: unknown): [from: string, to: string] {
  if (field.type === 'map') return ['', changedKeys((was ?? {}) as Values, (is ?? {}) as Values)];
  const absent = field.type === 'boolean' ? false : null;
  return [textOf(was ?? absent), textOf(is ?? absent)];
}

function changedKeys(was: Values, is: Values): string {
  const keys: string[] = [];
  for (const key of Object.keys(is)) if (!Object.hasOwn(was, key)) keys.push(`+${key}`);
  for (const key of Object.keys(was))
    if (was[key] !== is[key]) keys.push(Object.hasOwn(is, key) ? key : `-${key}`);
  return keys.sort(compareStrings).join(' ');
}

function textOf(value: unknown): string {
  if (value === undefined || value === null) return 'null';
  if (Array.isArray(value)) return `[${value.map(textOf).join(' ')}]`;
  if (typeof value !== 'object') return typeof value === 'string' ? value : JSON.stringify(value);
  const pairs = Object.entries(value).map(([key, item]) => `${key}=${textOf(item)}`);
  return `{${pairs.sort(compareStrings).join(' ')}}`;
}
