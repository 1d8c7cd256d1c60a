import { expect, it } from 'vitest';
import type { HistoryEvent } from '../../../../src/state/index.ts';
import { CliWorld } from '../../../support/worlds/cli-world.ts';

const told = (rows: HistoryEvent[]): unknown[] =>
  rows.map(({ event, brokers, resource, shards, detail, because }) =>
    [event, brokers, resource, shards, detail, because].join(' '),
  );

it('simulate --history foretells the history of the live cluster', async () => {
  const world = await CliWorld.start();
  const script = {
    'move cancel --all': { cancelAll: {} },
    'broker maintenance b2 on --reason kernel': { maintenance: { id: 'b2', reason: 'kernel' } },
    'placement pause --resource cache:kv': { pause: { resource: 'cache:kv' } },
    'cache delete kv --yes': { delete: 'cache:kv' },
    'stream protect --all': { setResources: { all: true, protected: true } },
    'stream rename orders sales': { rename: { resource: 'orders', to: 'sales' } },
    'placement policy maxConcurrentMoves=3': { setPolicy: { maxConcurrentMoves: 3 } },
    'placement rebalance': { placement: 'rebalance' },
  };
  const files = { 'e.json': JSON.stringify(Object.values(script)) };
  const json = async (line: string) =>
    JSON.parse((await world.cli(`${line} -o json`, { files })).out) as Record<
      'items' | 'history',
      HistoryEvent[]
    >;
  const { history } = await json('simulate --live --events e.json --history');
  const before = (await json('history')).items.length;
  for (const line of Object.keys(script)) {
    await world.cli(line);
    await world.advance(1_000);
  }
  expect(history.map(({ event }) => event)).toContain('move_finished');
  // An export has no layout that is reached, so the simulation begins with one of its own.
  expect(told(history.slice(1))).toEqual(told((await json('history')).items.slice(before)));
});
