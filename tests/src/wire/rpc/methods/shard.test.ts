import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { listShards } from '../../../../../src/cli/commands/shard/command.ts';
import type { AdminClient, AdminParams } from '../../../../../src/client/index.ts';
import { AdminNode } from '../../../../support/fakes/admin-node.ts';
import { importOf } from '../../../apply/harness.ts';
import { assignment, importedBroker, replicated, staged } from '../../../../support/rows.ts';

let admin: AdminNode;
beforeEach(async () => {
  admin = await AdminNode.start();
  const assignments = ['stream:a', 'stream:b', 'cache:c'].flatMap((key) =>
    Array.from({ length: 4 }, (_, i) => assignment(`${key}/${i}`, i % 3 === 0 ? ['b1'] : ['b2', 'b1'])),
  );
  // One row of another broker between the matching ones.
  assignments[5] = assignment('stream:b/1', ['b2']);
  const rows = {
    brokers: [importedBroker('b1'), importedBroker('b2')],
    resources: [replicated('a', 4), replicated('b', 4), replicated('c', 4, { kind: 'cache' })],
    assignments,
  };
  for (const command of importOf(rows)) admin.node.harness.ok(command);
});
afterEach(() => admin.stop());

type Page = { items: { shard: string }[]; next: string | null };

async function page(params: object): Promise<Page> {
  const { result, error } = await admin.call('shard.list', params);
  if (error !== undefined) throw new Error(error.message);
  return result as unknown as Page;
}

const FILTERS: AdminParams<'shard.list'>[] = [
  {},
  { broker: 'b1' },
  { leader: 'b2' },
  { broker: 'b1', kind: 'stream', resource: 'b' },
];

it.each(FILTERS)('the pages of %j together are the whole list', async (filter) => {
  const whole = (await page(filter)).items;
  expect(whole.length).toBeGreaterThan(2);
  const paged: unknown[] = [];
  let next: string | null = null;
  do {
    const got: Page = await page({ ...filter, limit: 2, ...(next === null ? {} : { after: next }) });
    paged.push(...got.items);
    next = got.next;
  } while (next !== null);
  expect(paged).toEqual(whole);
});

it('the client requests every page with the same filter', async () => {
  const small = {
    call: async (_method: string, params: object) => ({
      revision: 1,
      ...(await page({ ...params, limit: 2 })),
    }),
  } as unknown as AdminClient;
  for (const filter of FILTERS) {
    expect((await listShards(small, filter)).items).toEqual((await page(filter)).items);
  }
});

it('move.list returns moves in shard order, filtered, and reads no shard that does not move', async () => {
  const shards = [9, 10, 2].map((number) => `stream:m/${number}`);
  const rows = {
    brokers: [importedBroker('b1'), importedBroker('b2')],
    resources: [replicated('m', 12), replicated('m', 1, { kind: 'cache' })],
    assignments: [
      assignment('stream:m/0', ['b1', 'b2']),
      ...shards.map((shard) => assignment(shard, ['b1', 'b2'], { move: staged() })),
      assignment('cache:m/0', ['b1', 'b2'], { move: staged() }),
    ],
  };
  for (const command of importOf(rows, { overwrite: true })) admin.node.harness.ok(command);
  const looks = vi.spyOn(admin.node.state.assignments, 'get');
  const list = async (params: object): Promise<string[]> => {
    const { result } = await admin.call('move.list', params);
    return (result as unknown as Page).items.map(({ shard }) => shard);
  };
  expect(await list({})).toEqual(['cache:m/0', 'stream:m/2', 'stream:m/9', 'stream:m/10']);
  expect(await list({ resource: 'm', kind: 'stream' })).toEqual(['stream:m/2', 'stream:m/9', 'stream:m/10']);
  expect(await list({ kind: 'cache' })).toEqual(['cache:m/0']);
  expect(await list({ resource: 'a' })).toEqual([]);
  expect(looks).not.toHaveBeenCalled();
});
