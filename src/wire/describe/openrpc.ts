import { mapInSteps, type Steps } from '../../../placement/layout/index.ts';
import { ERRORS } from '../../errors.ts';
import { CALL_ERRORS } from '../rpc/call-errors.ts';
import type { MethodResult, RpcMethod } from '../rpc/method.ts';
import { API_INFO, fieldsOf, SchemaBook } from './schema-book.ts';

/** Returns the OpenRPC 1.3 document of the methods. */
export function* openRpc(methods: readonly RpcMethod[]): Steps<MethodResult> {
  const book = new SchemaBook();
  const described = yield* mapInSteps(methods, (method) => ({
    name: method.name,
    summary: method.summary,
    'x-role': method.role,
    paramStructure: 'by-name',
    params: fieldsOf(book.convert(method.params))
      .map((param) => ({ ...param, description: param.schema.description }))
      // The specification wants the required params first.
      .sort((a, b) => Number(b.required) - Number(a.required)),
    result: { name: 'result', schema: book.result(method) },
  }));
  return {
    openrpc: '1.3.2',
    info: API_INFO,
    methods: described,
    components: {
      errors: Object.fromEntries(
        CALL_ERRORS.map((code) => [code, { code: ERRORS[code].rpc, message: code }]),
      ),
      schemas: book.schemas,
    },
  };
}
