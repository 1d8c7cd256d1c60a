import { describe, expect, it } from 'vitest';
import { amountText, loadText } from '../../../src/cli/commands/placement/load-text.ts';
import { sumShardLoad } from '../../../src/views/index.ts';
import { loadChecks } from '../../../src/health/load.ts';
import { HandState } from '../../support/fakes/hand-state.ts';
import { VirtualClock } from '../../support/fakes/virtual-clock.ts';

/** b1 leads the shards with even numbers, and b2 the others. */
function cluster(loads: readonly (number | undefined)[]): HandState {
  const state = new HandState('b1', 'b2');
  state.stream('s', loads.length);
  for (const [n, load] of loads.entries()) {
    const measures = load === undefined ? {} : { load, sizeBytes: 1_024 };
    state.shard(`stream:s/${n}`, n % 2 === 0 ? ['b1', 'b2'] : ['b2', 'b1'], measures);
  }
  return state;
}

const figuresOf = ({ view }: HandState) => sumShardLoad(view, new VirtualClock());

describe('the figures of load', () => {
  it('compare each broker with its bound, and count a missing load as 0', async () => {
    expect(await figuresOf(cluster([40, 20, 40, undefined, 0]))).toMatchObject({
      measuredShards: 4,
      resources: { 'stream:s': { b1: 80, b2: 20 } },
      brokers: [
        { broker: 'b1', load: 80, bound: 50, ratio: 1.6, sizeBytes: 4_096 },
        { broker: 'b2', load: 20, bound: 50, ratio: 0.4, sizeBytes: 4_096 },
      ],
      busiest: { broker: 'b1' },
      tooHot: [],
    });
  });

  it('name the ten hottest shards in order', async () => {
    const { hottest } = await figuresOf(cluster(Array.from({ length: 30 }, (_, n) => (n * 7) % 30)));
    expect(hottest.map(({ load }) => load)).toEqual([29, 28, 27, 26, 25, 24, 23, 22, 21, 20]);
  });

  it('give a note while a broker is far above its bound, with the policy off or on', async () => {
    const hot = cluster([40, 20, 40]);
    const finding = [
      { name: 'load', ok: true, detail: expect.stringContaining('b1 has 1.60 times its bound') },
    ];
    expect(loadChecks(await figuresOf(hot))).toMatchObject(finding);
    hot.policy({ loadTolerance: 5 });
    expect(loadChecks(await figuresOf(hot))).toMatchObject(finding);
  });

  it('give a note for a broker that is far above its fair share, beside a shard that is too hot', async () => {
    const state = cluster([5_000, 200, 0, 200, 0]);
    state.broker('b3');
    state.shard('stream:s/4', ['b3', 'b1'], { load: 0 });
    expect(loadChecks(await figuresOf(state))).toMatchObject([
      {
        ok: true,
        detail: expect.stringContaining('b2 has a load of 400, 2.00 times its fair share of 200'),
      },
    ]);
  });

  it.each([[[30, 40, 30]], [[undefined]], [[10, 10, 10]]])(
    'give health nothing to say of the loads %j',
    async (loads) => {
      expect(loadChecks(await figuresOf(cluster(loads)))).toEqual([]);
    },
  );

  it('read as two tables, and name a shard that is too hot', async () => {
    expect(loadText(await figuresOf(cluster([9_000, 0.5, 1_500])))).toMatchInlineSnapshot(`
      "LOAD        b1     b2
      s           10.5k  0.5
      total       10.5k  0.5
      bound       9k     9k
      ratio       1.17   0.00
      fair share  9k     1.5k
      size        3 KiB  3 KiB

      busiest: b1 at 1.17 times its bound; loadTolerance is off
      s/0 is too hot for any placement: it has 9k, and a broker's share is 5.25k

      HOTTEST  LEADER  LOAD  SIZE
      s/0      b1      9k    1 KiB
      s/2      b1      1.5k  1 KiB
      s/1      b2      0.5   1 KiB"
    `);
  });

  it('have three significant digits', () => {
    expect([0, 0.012_34, 999.6, 12_345, 1e18].map(amountText)).toEqual([
      '0',
      '0.0123',
      '1k',
      '12.3k',
      '1000P',
    ]);
  });
});
