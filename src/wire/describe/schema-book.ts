import * as z from 'zod';
import { ERRORS } from '../../errors.ts';
import { VERSION } from '../../version.ts';
import type { RpcMethod } from '../rpc/method.ts';
import { counterSchema } from '../rpc/schemas/common.ts';

export type JsonSchema = z.core.JSONSchema.JSONSchema;

/** The `info` section of the OpenAPI and OpenRPC documents. */
export const API_INFO = {
  title: 'evenkeel admin API',
  version: VERSION,
  description: 'Every node serves every method. Later releases may add fields to answers.',
  license: { name: 'Apache-2.0', url: 'https://www.apache.org/licenses/LICENSE-2.0' },
};

const envelope = z.object({
  revision: counterSchema.describe('the log index of the last entry that changed the visible state'),
  term: counterSchema.describe('the Raft term of the node that replied'),
  leaderId: z.string().nullable().describe('the Raft leader that it knows'),
});

const failure = z.object({
  error: z.looseObject({
    code: z.enum(Object.keys(ERRORS)).describe('a stable code'),
    message: z.string().describe('what is wrong and what to do, for people'),
    retriable: z.boolean().describe('whether the same request may succeed later'),
    leader: z.string().optional().describe('the Raft leader, if the node knows one'),
    revision: counterSchema.optional().describe('the revision of the node that replied'),
    outcome: z.string().optional().describe('`unknown` if the write may still take effect'),
  }),
});

/** One property of an object. */
export interface NamedSchema {
  readonly name: string;
  readonly required: boolean;
  readonly schema: JsonSchema;
}

export function fieldsOf({ properties = {}, required = [] }: JsonSchema): NamedSchema[] {
  return Object.entries(properties).map(([name, schema]) => ({
    name,
    required: required.includes(name),
    schema: schema as JsonSchema,
  }));
}

/** `placement.policy.get` becomes `PlacementPolicyGet`. */
export function typeName({ name }: RpcMethod): string {
  return name.replaceAll(/(?:^|\.)(\w)/g, (_all, letter: string) => letter.toUpperCase());
}

/** Turns the schemas of the registry into JSON Schema, and collects those with an `id` for `components.schemas`. */
export class SchemaBook {
  readonly schemas: Record<string, JsonSchema> = {};

  convert(source: z.ZodType): JsonSchema {
    const text = JSON.stringify(
      z.toJSONSchema(source, { io: 'input', override: ({ jsonSchema }) => tidy(jsonSchema) }),
    );
    const {
      $schema: _dialect,
      $defs,
      ...schema
    } = JSON.parse(text.replaceAll('"#/$defs/', '"#/components/schemas/')) as JsonSchema;
    Object.assign(this.schemas, $defs);
    return schema;
  }

  /** Keeps a schema under a name, and returns a reference to it. */
  add(name: string, schema: JsonSchema): JsonSchema {
    this.schemas[name] = schema;
    return { $ref: `#/components/schemas/${name}` };
  }

  /** Returns a reference to the whole result of a method, with its envelope. */
  result(method: RpcMethod): JsonSchema {
    return this.add(`${typeName(method)}Result`, this.convert(envelope.extend(method.answer.shape)));
  }

  /** Returns a reference to the body of an HTTP error. */
  failure(): JsonSchema {
    return this.add('Failure', this.convert(failure));
  }
}

function tidy(schema: JsonSchema): void {
  delete schema.id;
  // A generated client must accept the fields that a later release adds.
  if (schema.additionalProperties === false) delete schema.additionalProperties;
  if (schema.maxItems === Infinity) delete schema.maxItems;
  // Code generators assume 32-bit integers unless they are told otherwise.
  if (schema.type === 'integer' && (schema.maximum ?? Infinity) >= 2 ** 31) schema.format = 'int64';
}
