import { fieldsOf, SchemaBook, type JsonSchema } from '../../src/wire/describe/schema-book.ts';
import { RPC_METHODS, type RpcMethod } from '../../src/wire/index.ts';
import { table } from './pages.ts';

const COMMON = ['deadlineMs', 'consistency', 'requestId'];

const link = (name: string): string => `[\`${name}\`](#${name.toLowerCase().replaceAll('.', '')})`;
const route = ({ http }: RpcMethod): string =>
  http === null ? 'WebSocket only' : `\`${http.verb} /v1${http.path}\``;
const inner = (schema: unknown): JsonSchema | null =>
  typeof schema === 'object' ? (schema as JsonSchema) : null;

function typeOf(schema: JsonSchema): string {
  const { $ref, anyOf, type, minimum, maximum = Infinity } = schema;
  const [items, values] = [inner(schema.items), inner(schema.additionalProperties)];
  const choices = schema.const === undefined ? schema.enum : [schema.const];
  if ($ref !== undefined) return link($ref.slice($ref.lastIndexOf('/') + 1));
  if (anyOf !== undefined) return anyOf.map(typeOf).join(' or ');
  if (choices !== undefined) return choices.map((choice) => `\`${choice}\``).join(', ');
  if (items !== null) return `list of ${typeOf(items)}`;
  if (values !== null) return `map of ${typeOf(values)}`;
  if (minimum !== undefined && maximum < 2 ** 31) return `${minimum} to ${maximum.toLocaleString('en')}`;
  return [type ?? 'any'].flat().join(' or ');
}

/** Returns name, type and meaning of each field, and of the fields inside it. Throws if one has no meaning. */
function rows(owner: string, parent: JsonSchema, path = ''): string[][] {
  const items = inner(parent.items);
  if (items !== null) return rows(owner, items, `${path}[]`);
  if (parent.anyOf !== undefined) return parent.anyOf.flatMap((choice) => rows(owner, choice, path));
  return fieldsOf(parent).flatMap(({ name, required, schema }) => {
    const whole = path === '' ? name : `${path}.${name}`;
    if (COMMON.includes(whole)) return [];
    const meaning = schema.description ?? schema.anyOf?.[0]?.description;
    if (meaning === undefined) throw new Error(`${owner}: give ${whole} a meaning with .describe()`);
    const absent =
      schema.default === undefined ? '; optional' : `; default \`${JSON.stringify(schema.default)}\``;
    return [
      [`\`${whole}\``, typeOf(schema) + (required ? '' : absent), meaning],
      ...rows(owner, schema, whole),
    ];
  });
}

function fields(owner: string, head: string, schema: JsonSchema): string[] {
  const found = rows(owner, schema);
  return found.length === 0 ? [] : [table([head, 'type', 'meaning'], found)];
}

export function methodTable(): string {
  return table(
    ['method', 'role', 'HTTP', 'what'],
    RPC_METHODS.map((method) => [link(method.name), method.role, route(method), method.summary]),
  );
}

/** The params and answer of every method, and then the types that several of them share. */
export function methodReference(): string {
  const book = new SchemaBook();
  const methods = RPC_METHODS.flatMap((method) => [
    `### ${method.name}`,
    `${route(method)}. A ${method.kind} that needs the role \`${method.role}\`.`,
    ...fields(method.name, 'param', book.convert(method.params)),
    ...fields(method.name, 'answer', book.convert(method.answer)),
  ]);
  const types = Object.entries(book.schemas).flatMap(([name, schema]) => [
    `### ${name}`,
    ...fields(name, 'field', schema),
  ]);
  return [...methods, '## Types', ...types].join('\n\n');
}
