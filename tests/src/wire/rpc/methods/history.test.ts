import { describe, expect, it } from 'vitest';
import type { HistoryRow } from '../../../../../src/state/index.ts';
import { HandState, historyRow } from '../../../../support/fakes/hand-state.ts';
import { Callers } from '../callers.ts';

/** Lists a history of these events, in a cluster with the broker b1 and the stream `s` of two shards. */
function list(rows: readonly HistoryRow[], params: object) {
  const state = new HandState('b1');
  state.stream('s', 2);
  state.view.history.list = () => [...rows];
  type Page = { items: HistoryRow[]; next: number | null; completeFrom: { id: number } | null };
  return new Callers(state).call<Page>('history.list', params);
}

describe('a page of the history', () => {
  // The events 2 and 3 were dropped. The wall clock shows 1,000.
  const rows = [1, 4, 5, 6, 7].map((id) => historyRow(id, { wallMs: 100 * id }));

  it.each([
    [{ limit: 5 }, [1, 4, 5, 6, 7], null, 4],
    [{ limit: 4 }, [4, 5, 6, 7], 4, undefined],
    [{ limit: 2, before: 7 }, [5, 6], 5, undefined],
    [{ limit: 2, before: 5 }, [1, 4], null, 4],
    [{ limit: 2, after: 0 }, [1, 4], 4, 4],
    [{ limit: 2, after: 2 }, [4, 5], 5, 4],
    [{ limit: 2, after: 3 }, [4, 5], 5, undefined],
    [{ limit: 2, after: 5 }, [6, 7], null, undefined],
    [{ withinMs: 600 }, [4, 5, 6, 7], null, 4],
    [{ withinMs: 599 }, [5, 6, 7], null, undefined],
  ])('for %j has the events %j, goes on at %s and is complete from %s', async (params, ids, next, whole) => {
    const page = await list(rows, params);
    expect([page.items.map(({ id }) => id), page.next, page.completeFrom?.id]).toEqual([ids, next, whole]);
  });
});

describe('the history of a name', () => {
  const rows = [
    historyRow(1, { brokers: ['old'], by: 'ann', resource: 'stream:old', shards: [3] }),
    historyRow(2, { resource: 'stream:old' }),
  ];

  it.each([
    [{ broker: 'b1' }, 0],
    [{ broker: 'old' }, 1],
    [{ resource: 's' }, 0],
    [{ resource: 'old' }, 2],
    [{ shard: 's/1' }, 0],
    [{ shard: 'old/3' }, 2],
    [{ by: 'ann' }, 1],
  ])('%j that exists or did exist has %i events', async (params, count) => {
    expect((await list(rows, params)).items).toHaveLength(count);
  });

  it.each([{ broker: 'b2' }, { resource: 't' }, { shard: 's/2' }, { shard: 'old/4' }, { by: 'bob' }])(
    '%j that nothing knows is not_found',
    (params) => expect(list(rows, params)).rejects.toMatchObject({ code: 'not_found' }),
  );
});
