import { describe, expect, it } from 'vitest';
import { LoadedWorld } from '../../../support/worlds/loaded-world.ts';

/** Starts a load, and a `leave` on b1's session, as a broker without the SDK sends it. */
async function leaving(swallowed: string[] = []): Promise<[LoadedWorld, Promise<unknown>]> {
  const w = await LoadedWorld.start(3, { shards: 6, replicationFactor: 2 });
  const { node, control } = w.nodes.get('n1')!;
  await w.outcome(w.of('b1').broker.stop());
  const { term, n } = control.leaderTerm().nextSession();
  w.add('b1');
  await w.advance(7_000);
  w.startLoad(20);
  w.of('b1').line.swallowed = new Set(swallowed);
  const params = { broker: 'b1', incarnation: w.row('b1').incarnation, session: { term, n: n + 1 } };
  return [w, node.askLeader('broker.leave', { ...params, drain: false })];
}

describe('a leave without a shutdown before it', () => {
  it('hands the leaderships over first', async () => {
    const [w, left] = await leaving();
    expect([await w.outcome(left, 300), w.ledBy('b1')]).toEqual([{ lifecycle: 'left' }, []]);
    w.of('b1').process.kill();
    await w.verify();
    expect(w.longestGapMs).toBeLessThan(150);
  });

  it('waits five seconds for a broker that does not drain', async () => {
    const [w, left] = await leaving(['report']);
    await w.advance(4_900);
    expect(w.row('b1').shutdown).toBe('stopping');
    expect(await w.outcome(left, 300)).toEqual({ lifecycle: 'left' });
  });

  it('does not wait for a broker that has disconnected', async () => {
    const [w, left] = await leaving(['report']);
    await w.advance(100);
    await w.outcome(w.of('b1').broker.stop());
    expect(await w.outcome(left, 300)).toEqual({ lifecycle: 'left' });
  });
});
