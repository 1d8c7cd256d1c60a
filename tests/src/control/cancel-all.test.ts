import { beforeEach, describe, expect, it } from 'vitest';
import { withCancellation } from '../../../placement/model/index.ts';
import { cancelAll } from '../../../src/control/cancel-all.ts';
import { shardKeys } from '../../support/fakes/hand-state.ts';
import { outcomeOf } from '../../support/fakes/outcome.ts';
import { HandLeader, resultsOf, stepOf } from './hand-leader.ts';

const SCOPE = { scope: 'broker', name: 'b2' } as const;
const REQUEST = { session: 4, n: 5 };

describe('cancelling all moves of a scope', () => {
  let l: HandLeader;
  let resultOf: (shard: string) => string;
  const stop = (): void => l.state.write((state) => state.setStops(withCancellation(state.stops, SCOPE)));
  const cancels = (shards: string[], refused: object[] = []) => ({
    steps: shards.map((shard) => stepOf(shard, { step: 'abandon' })),
    refused,
  });

  beforeEach(async () => {
    l = new HandLeader();
    l.state.stream('s', 200);
    resultOf = () => 'accepted';
    l.onPropose = (command) => (command.type === 'cancelMoves' ? stop() : resultsOf(command, resultOf));
    l.onQuestion = () => cancels(['stream:s/0']);
    await l.pass();
  });

  async function cancel() {
    const outcome = outcomeOf(cancelAll(l.term, l.state.view, { ...SCOPE, request: REQUEST, by: 'ann' }));
    await l.advance();
    return outcome;
  }

  it('stops the moves to come under the request, and names the operator in every entry', async () => {
    await cancel();
    expect(l.proposed.map(({ command, options }) => [command.type, options.request, options.by])).toEqual([
      ['cancelMoves', REQUEST, 'ann'],
      ['placement', undefined, 'ann'],
    ]);
    expect([l.commands()[0], l.questions]).toEqual([
      { type: 'cancelMoves', ...SCOPE },
      [['cancelAll', SCOPE]],
    ]);
  });

  it('looks for moves in flight without waiting for a pass', async () => {
    l.planningMs = 100_000;
    await cancel();
    expect(l.questions).toHaveLength(1);
  });

  it('returns the shards of all its entries in order, without those of a deleted resource', async () => {
    const refused = [{ shard: 'stream:s/199', detail: 'too late' }];
    l.onQuestion = () => cancels([...shardKeys(101).reverse(), 'stream:gone/0'], refused);
    const { value } = await cancel();
    expect(value).toEqual({ revision: l.state.view.revision, cancelled: shardKeys(101), refused });
    expect(l.commands('placement').map(({ rows }) => rows.length)).toEqual([100, 1]);
  });

  it('tries a refused step five times, and then returns it with what earlier tries have cancelled', async () => {
    l.onQuestion = () => cancels(l.questions.length === 1 ? shardKeys(2) : shardKeys(1));
    resultOf = (shard) => (shard === 'stream:s/0' ? 'stale' : 'accepted');
    expect((await cancel()).value).toMatchObject({
      cancelled: ['stream:s/1'],
      refused: [{ shard: 'stream:s/0', detail: 'it is stale' }],
    });
    expect(l.questions).toHaveLength(5);
  });

  it('as a retry, cancels moves in flight only while the first cancellation lasts', async () => {
    l.onPropose = () => undefined;
    expect((await cancel()).value).toEqual({ revision: l.state.view.revision, cancelled: [], refused: [] });
    stop();
    expect((await cancel()).value?.cancelled).toEqual(['stream:s/0']);
  });

  it('as a first try, cancels moves in flight even if an event has just ended the cancellation', async () => {
    l.onPropose = (command) => (command.type === 'cancelMoves' ? l.state.policy({ settleMs: 1 }) : undefined);
    expect((await cancel()).value?.cancelled).toEqual(['stream:s/0']);
  });
});
