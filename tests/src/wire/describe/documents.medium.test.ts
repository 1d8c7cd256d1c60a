import { createRequire } from 'node:module';
import { Validator } from '@seriousme/openapi-schema-validator';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { EvenkeelError } from '../../../../src/errors.ts';
import { RPC_METHODS } from '../../../../src/wire/index.ts';
import { AdminNode } from '../../../support/fakes/admin-node.ts';

// Not imported: its types come as sources that do not pass this project's compiler options.
const { dereferenceDocument, validateOpenRPCDocument } = createRequire(import.meta.url)(
  '@open-rpc/schema-utils-js',
) as {
  validateOpenRPCDocument: (document: unknown) => true | Error;
  dereferenceDocument: (document: unknown) => Promise<{ methods: unknown[] }>;
};

const DESCRIBED = RPC_METHODS.filter(({ isDocument }) => !isDocument);

let admin: AdminNode;
beforeAll(async () => {
  admin = await AdminNode.start();
  admin.node.onBarrier = () => Promise.reject(new EvenkeelError('no_leader', 'no leader is known'));
});
afterAll(() => admin.stop());

it('a node without a leader serves a valid OpenAPI 3.1 document with every route', async () => {
  const document = (await (await fetch(`${admin.url}/v1/openapi.json`)).json()) as Record<string, unknown>;
  const validator = new Validator();
  expect(await validator.validate(document)).toEqual({ valid: true });
  expect(validator.version).toBe('3.1');
  for (const { name, http } of DESCRIBED) {
    if (http === null) continue;
    expect(document).toHaveProperty(
      ['paths', `/v1${http.path}`, http.verb.toLowerCase(), 'operationId'],
      name,
    );
  }
});

it('a node without a leader serves a valid OpenRPC document with every method', async () => {
  const { result } = await admin.call('rpc.discover');
  expect(validateOpenRPCDocument(result)).toBe(true);
  const { methods } = await dereferenceDocument(result);
  expect(methods).toMatchObject(
    DESCRIBED.map(({ name }) => ({ name, result: { schema: { type: 'object' } } })),
  );
});

it('rpc.discover takes the empty list of params that OpenRPC tools send', async () => {
  expect((await admin.call('rpc.discover', [])).result).toHaveProperty('openrpc');
});
