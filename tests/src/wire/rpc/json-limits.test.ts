import { expect, it } from 'vitest';
import { MAX_BATCH_BYTES } from '../../../../src/wire/rpc/limits/answer-memory.ts';
import { answerJsonRpc } from '../../../../src/wire/rpc/json.ts';
import { Callers, parsed } from './callers.ts';

const request = (id: unknown) => ({ jsonrpc: '2.0', id, method: 'placement.policy.get', params: [] });

async function answered(c: Callers, message: unknown): Promise<unknown> {
  const reply = (await answerJsonRpc(JSON.stringify(message), c.caller, c.client))!;
  reply.release();
  expect(c.caller.answers.bytes).toBe(0);
  return parsed(reply);
}

it('a batch may have 100 requests, and each but the first is charged to its principal', async () => {
  const [c, charged] = [new Callers(), [] as number[]];
  c.client.authorization.quota.throttle!.charge = (count) => void charged.push(count);
  expect(await answered(c, Array(100).fill(request(1)))).toMatchObject(
    Array.from({ length: 100 }, () => ({ result: {} })),
  );
  expect(await answered(c, Array(101).fill(request(1)))).toMatchObject({
    error: { data: { code: 'limit_exceeded' } },
  });
  expect(charged).toEqual([99]);
});

it('the id of a request may have 256 characters, and a longer one is not repeated', async () => {
  const id = 'x'.repeat(256);
  expect(await answered(new Callers(), [request(id), request(`${id}x`)])).toMatchObject([
    { id, result: {} },
    { id: null, error: { code: -32600 } },
  ]);
});

it('each result of a batch takes its bytes from what the others may have, and a single request has no such limit', async () => {
  const c = new Callers();
  const limits: ((() => number) | undefined)[] = [];
  c.caller.call = async (_method, _params, { maxBytes }) => {
    limits.push(maxBytes);
    return c.caller.answers.keep({ pieces: ['{}'], bytes: 2 });
  };
  await answered(c, [request(1), request(2)]);
  await answered(c, request(3));
  expect(limits.map((left) => left?.())).toEqual([MAX_BATCH_BYTES - 4, MAX_BATCH_BYTES - 4, undefined]);
});
