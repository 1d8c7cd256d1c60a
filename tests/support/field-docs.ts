import type { Field, FieldTable, Shape } from '../../placement/model/index.ts';

/** The table of a noun's fields for the documentation, one line for each field. */
export function tableOf(fields: FieldTable): string {
  const rows = Object.entries(fields).map(([key, field]) => {
    const values = field.nullable === true ? `${valuesOf(key, field)}, \`null\`` : valuesOf(key, field);
    return `| \`${key}\` | ${values} | ${defaultOf(field)} | ${field.meaning ?? ''} |`;
  });
  return ['| field | values | default | meaning |', '| --- | --- | --- | --- |', ...rows, ''].join('\n');
}

function valuesOf(key: string, shape: Shape): string {
  switch (shape.type) {
    case 'boolean':
      return '`true`, `false`';
    case 'integer':
    case 'number':
      return `${shape.min.toLocaleString('en')} to ${shape.max.toLocaleString('en')}`;
    case 'counter':
      return key.endsWith('Ms') ? 'a time, ms' : 'a count';
    case 'id':
      return 'an id';
    case 'resourceName':
      return 'a name';
    case 'shard':
      return 'a shard';
    case 'text':
      return 'text';
    case 'oneOf':
      return shape.of.map((value) => `\`${value}\``).join(', ');
    case 'map':
    case 'mapPatch':
      return 'a string map';
    case 'list':
      return shape.of.type === 'id' ? 'a list of ids' : 'a list';
    case 'record':
      return 'an object';
  }
}

function defaultOf(field: Field): string {
  if (field.derived !== undefined) return field.derived;
  if (field.optional === true) return 'none';
  if (field.default === undefined) return 'needed';
  if (typeof field.default === 'number') return field.default.toLocaleString('en');
  return `\`${typeof field.default === 'string' ? field.default : JSON.stringify(field.default)}\``;
}
