import { describe, expect, it } from 'vitest';
import { takeSnapshot } from '../../../../src/control/planner/input.ts';
import { previewLayout } from '../../../../src/control/planner/preview.ts';
import type { Intent } from '../../../../src/node/index.ts';
import { HandState } from '../../../support/fakes/hand-state.ts';
import { broker, replicated } from '../../../support/rows.ts';
import { input } from './fixture.ts';

/** The price in a cluster whose first broker has just registered, and where b1 leads all four shards. */
function price(intent: Intent) {
  const { nowMs, reports } = input();
  const state = new HandState('b1', 'b2');
  state.write((rows) => rows.noteRegistration(nowMs));
  state.shards(4, ['b1', 'b2']);
  return previewLayout(takeSnapshot(state.view, nowMs), reports, intent);
}

describe('the price of a change', () => {
  it.each<[string, Intent, number]>([
    ['nothing', {}, 2],
    ['the weight of a broker', { broker: broker('b1', { weight: 3 }) }, 1],
    ['the deletion of the resource', { changes: [{ resource: 'stream:s', after: null }] }, 0],
  ])('of %s has the moves that would follow', (_, intent, leaderMoves) => {
    expect(price(intent).layout?.leaderMoves ?? 0).toBe(leaderMoves);
  });

  it('counts the new shards that would have no place by resource, and names the first', () => {
    const constraints = { zones: ['nowhere'] };
    const changes = [replicated('t', 3, { constraints }), replicated('u', 1, { constraints })].map(
      (after) => ({
        resource: `stream:${after.name}`,
        after,
      }),
    );
    expect(price({ changes }).unplaceable).toMatchObject([
      { shard: 'stream:t/0', count: 3 },
      { shard: 'stream:u/0', count: 1 },
    ]);
  });
});
