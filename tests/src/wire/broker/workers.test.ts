import { expect, it, vi } from 'vitest';
import { workerLabel } from '../../../../placement/model/broker/workers.ts';
import { isNeeded } from '../../../../src/wire/broker/workers.ts';
import { HandState } from '../../../support/fakes/hand-state.ts';
import { staged } from '../../../support/rows.ts';

const labels = workerLabel('stream:s', 100);

/** Three workers that are all stopping. The first owns all shards. */
function stoppingService(): HandState {
  const state = new HandState();
  for (const id of ['b1', 'b2', 'b3']) state.broker(id, { labels, shutdown: 'stopping' });
  state.shards(100, ['b1']);
  return state;
}

it('looks for a successor once for all shards of a resource', () => {
  const { view } = stoppingService();
  const searches = vi.spyOn(view.brokers, 'keys');
  expect(isNeeded(view, 'b1')).toBe(false);
  expect(searches).toHaveBeenCalledTimes(1);
});

it('needs a worker that has a successor', () => {
  const state = stoppingService();
  state.broker('b4', { labels });
  expect(isNeeded(state.view, 'b1')).toBe(true);
});

it('needs a worker that is handing one of its shards over', () => {
  const state = stoppingService();
  state.shard('stream:s/50', ['b1', 'b2'], { move: staged({ role: 'leader', to: 'b2' }) });
  expect(isNeeded(state.view, 'b1')).toBe(true);
});
