/**
 * Turns the tables of the sources into the lines of the record. A line is `name` or `name :: type`, and states one
 * thing that a program may rely on.
 */
import type { Argument, Command, Option } from 'commander';
import * as z from 'zod';
import type { Described } from '../../src/metrics/index.ts';
import type { JsonSchema } from '../../src/wire/describe/schema-book.ts';
import type { RpcMethod } from '../../src/wire/index.ts';
import { line } from './record.ts';

/** Every command with its aliases, arguments, flags and their choices. */
export function commandLines(command: Command, parent = ''): string[] {
  const path = `${parent} ${command.name()}`.trim();
  return [
    path,
    ...command.aliases().map((alias) => `${parent} ${alias}`),
    ...command.registeredArguments.flatMap((argument, index) => argumentLines(path, argument, index)),
    ...command.options.flatMap((option) => optionLines(path, option)),
    ...command.commands.flatMap((verb) => commandLines(verb, path)),
  ];
}

function argumentLines(path: string, { required, variadic, argChoices }: Argument, index: number): string[] {
  const name = `${path} $${index + 1}`;
  return [
    line(name, `${required ? 'required' : 'optional'} ${variadic ? 'values' : 'value'}`),
    ...(argChoices ?? []).map((choice) => `${name}=${choice}`),
  ];
}

function optionLines(path: string, option: Option): string[] {
  const { long, short, required, optional, variadic, mandatory, argChoices } = option;
  const takes = required || optional ? (variadic ? 'values' : 'value') : 'switch';
  return [
    line(`${path} ${long}`, mandatory ? `required ${takes}` : takes),
    ...(short === undefined ? [] : [line(`${path} ${short}`, `${long}`)]),
    ...(argChoices ?? []).map((choice) => `${path} ${long}=${choice}`),
  ];
}

/** Every error code with its exit code, JSON-RPC code and HTTP status. */
export function errorLines(errors: Readonly<Record<string, object>>): string[] {
  return Object.entries(errors).flatMap(([code, facts]) =>
    Object.entries(facts).map(([fact, value]) => `${code} ${fact}=${value}`),
  );
}

/** Every method with each field of its params and of its result. */
export function methodLines({ name, kind, params, answer }: RpcMethod): string[] {
  return [
    line(name, kind),
    ...schemaLines(`${name} params`, params),
    ...schemaLines(`${name} result`, answer),
  ];
}

/** Every field of a schema, at any depth, and every value of its enumerations. */
export function schemaLines(path: string, source: z.ZodType): string[] {
  const schema = z.toJSONSchema(source, { io: 'input' });
  return fieldLines(path, schema, schema.$defs ?? {});
}

type Definitions = Readonly<Record<string, JsonSchema>>;

/** Returns the alternatives of a schema, with references followed. */
function variantsOf(schema: JsonSchema | boolean, definitions: Definitions): JsonSchema[] {
  if (typeof schema === 'boolean') return [];
  if (schema.$ref !== undefined) return variantsOf(definitions[schema.$ref.split('/').at(-1)!]!, definitions);
  const choices = schema.anyOf ?? schema.oneOf ?? schema.allOf;
  return choices?.flatMap((choice) => variantsOf(choice, definitions)) ?? [schema];
}

function fieldLines(path: string, schema: JsonSchema | boolean, definitions: Definitions): string[] {
  return variantsOf(schema, definitions).flatMap((variant) => {
    const { properties = {}, required = [], items = [], additionalProperties = false } = variant;
    const values = variant.const === undefined ? (variant.enum ?? []) : [variant.const];
    const child = (name: string, inner: JsonSchema | boolean, note = ''): string[] => {
      if (inner === false) return [];
      const types = new Set(variantsOf(inner, definitions).flatMap(({ type }) => type ?? 'any'));
      return [line(name, [...types].sort().join(' | ') + note), ...fieldLines(name, inner, definitions)];
    };
    return [
      ...values.map((value) => `${path}=${value}`),
      ...Object.entries(properties).flatMap(([key, inner]) =>
        child(`${path}.${key}`, inner, required.includes(key) ? '' : ', optional'),
      ),
      ...[items].flat().flatMap((item) => child(`${path}[]`, item)),
      ...child(`${path}.*`, additionalProperties),
    ];
  });
}

/** The plain HTTP route of a method, if it has one. */
export function routeLines({ name, http }: RpcMethod): string[] {
  return http === null ? [] : [line(`${http.verb} /v1${http.path}`, name)];
}

/** A metric with its labels. */
export function metricLines({ name, type, labels = {} }: Described): string[] {
  return [
    line(`evenkeel_${name}`, type),
    ...Object.keys(labels).map((label) => `evenkeel_${name}{${label}}`),
  ];
}
