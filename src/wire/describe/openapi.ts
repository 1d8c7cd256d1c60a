import type { Steps } from '../../../placement/layout/index.ts';
import type { MethodResult, HttpRoute, RpcMethod } from '../rpc/method.ts';
import {
  API_INFO,
  fieldsOf,
  SchemaBook,
  typeName,
  type JsonSchema,
  type NamedSchema,
} from './schema-book.ts';

/** Returns the OpenAPI 3.1 document of the methods that have a path under `/v1`. */
export function* openApi(methods: readonly RpcMethod[]): Steps<MethodResult> {
  const book = new SchemaBook();
  const paths: Record<string, Record<string, object>> = {};
  for (const method of methods) {
    const { http } = method;
    if (http !== null)
      (paths[`/v1${http.path}`] ??= {})[http.verb.toLowerCase()] = operation(method, http, book);
    yield;
  }
  return {
    openapi: '3.1.0',
    info: API_INFO,
    servers: [{ url: '/', description: 'The node that served this document' }],
    // The empty alternative stands for a client certificate, or for a cluster without authentication.
    security: [{ token: [] }, {}],
    paths,
    components: {
      responses: {
        Failure: { description: 'An error. Its code decides the status', content: json(book.failure()) },
      },
      securitySchemes: { token: { type: 'http', scheme: 'bearer' } },
      schemas: book.schemas,
    },
  };
}

/**
 * Describes one method as an OpenAPI operation. A node accepts each parameter in the path, the query or the
 * body, and the document names the usual place.
 */
function operation(method: RpcMethod, { verb, path }: HttpRoute, book: SchemaBook): object {
  const params = fieldsOf(book.convert(method.params));
  const inPath = params.filter(({ name }) => path.includes(`{${name}}`));
  const others = params.filter((param) => !inPath.includes(param));
  const hasBody = verb !== 'GET' && verb !== 'DELETE';
  return {
    operationId: method.name,
    tags: method.name.split('.', 1),
    summary: method.summary,
    'x-role': method.role,
    parameters: [
      ...inPath.map((param) => parameter({ ...param, required: true }, 'path')),
      ...(hasBody ? [] : others.map((param) => parameter(param, 'query'))),
    ],
    ...(hasBody && { requestBody: body(`${typeName(method)}Body`, others, book) }),
    responses: {
      200: { description: 'The result', content: json(book.result(method)) },
      default: { $ref: '#/components/responses/Failure' },
    },
  };
}

function parameter(param: NamedSchema, place: 'path' | 'query'): object {
  return { ...param, in: place, description: param.schema.description };
}

function body(title: string, params: readonly NamedSchema[], book: SchemaBook): object {
  const required = params.filter((param) => param.required).map(({ name }) => name);
  const properties = Object.fromEntries(params.map(({ name, schema }) => [name, schema]));
  const schema = book.add(title, { type: 'object', properties, required, additionalProperties: false });
  return { required: required.length > 0, content: json(schema) };
}

function json(schema: JsonSchema): object {
  return { 'application/json': { schema } };
}
