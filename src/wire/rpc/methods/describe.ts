import { stepsInSlices } from '../../../platform/slices.ts';
import { openApi } from '../../describe/openapi.ts';
import { openRpc } from '../../describe/openrpc.ts';
import { defineRead, type MethodResult, type RpcMethod } from '../method.ts';

/** Returns the two methods that describe all others. Each builds its document at its first call. */
export function describing(methods: readonly RpcMethod[]): RpcMethod[] {
  const serve = (name: string, format: string, build: typeof openApi): RpcMethod => {
    let document: Promise<MethodResult> | undefined;
    return defineRead({
      role: 'view',
      name,
      summary: `Returns the ${format} document of this API, without an envelope`,
      params: {},
      answer: {},
      isDocument: true,
      http: { verb: 'GET', path: `/${format.toLowerCase()}.json` },
      handler: ({ clock }) => (document ??= stepsInSlices(build(methods), clock)),
    });
  };
  return [serve('rpc.discover', 'OpenRPC', openRpc), serve('openapi', 'OpenAPI', openApi)];
}
