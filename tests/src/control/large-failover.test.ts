import { describe, expect, it } from 'vitest';
import { reportProgress } from '../../../src/control/progress.ts';
import { BrokerUpkeep } from '../../../src/control/upkeep/upkeep.ts';
import { HandState } from '../../support/fakes/hand-state.ts';
import { assignmentRow } from '../../support/rows.ts';
import { HandLeader, sessionOf } from './hand-leader.ts';

/** A cluster of over 5,000 shards. `b1` leads the four shards of the stream `own`, and `b2` leads four more of it. */
function large(): HandLeader {
  const l = new HandLeader(new HandState('b1', 'b2', 'b3', 'b4'));
  l.state.shards(5_000, ['b3', 'b4']);
  l.state.stream('own', 8, { replicationFactor: 3 });
  for (let n = 0; n < 8; n++)
    l.state.shard(`stream:own/${n}`, n < 4 ? ['b1', 'b2', 'b3'] : ['b2', 'b3', 'b4']);
  l.state.write((state) => state.answerEvents(Infinity));
  l.needsLayout = true;
  return l;
}

const down = (l: HandLeader) => l.state.broker('b1', { lifecycle: 'down', downSinceMs: l.nowMs - 60_000 });
const promoted = (l: HandLeader) => l.commands('placement').flatMap(({ rows }) => rows.map(({ to }) => to));

describe('in a large cluster', () => {
  it('shards get their leaders at once and evenly for their stream, and the layout comes afterwards', async () => {
    const l = large();
    l.keepHearing('b2', 'b3', 'b4');
    let plansBefore;
    l.onPropose = (command) => {
      plansBefore = l.laidOutAtMs.length;
      for (const { shard, next } of command.type === 'placement' ? command.rows : [])
        l.state.write((state) =>
          state.putAssignment(assignmentRow(shard, next.replicas, { leader: next.leader })),
        );
    };
    down(l);
    l.term.passes.start();
    await l.advance(100);
    expect(promoted(l)).toEqual(['b3', 'b3', 'b3', 'b3']);
    expect([plansBefore, l.laidOutAtMs.length > 0]).toEqual([0, true]);
  });

  it('a layout does not wait for shards that nobody can promote', async () => {
    const l = large();
    l.keepHearing('b2', 'b3', 'b4');
    l.state.broker('b1', { lifecycle: 'down', downSinceMs: l.nowMs });
    l.term.passes.start();
    await l.advance(1_200);
    expect([promoted(l), l.laidOutAtMs.length]).toEqual([[], 1]);
  });

  it('a hand-over postpones no layout', async () => {
    const l = large();
    l.keepHearing('b1', 'b2', 'b3', 'b4');
    for (let n = 0; n < 200; n++) l.state.shard(`stream:s/${n}`, ['b3', 'b4'], { state: 'draining' });
    l.term.passes.start();
    await l.advance();
    expect(l.laidOutAtMs).toEqual([0]);
  });

  describe('while a broker is unheard', () => {
    async function withUnheard(): Promise<HandLeader> {
      const l = large();
      l.keepHearing('b2', 'b3', 'b4');
      l.term.leases.liveness.heard('b1', 1, sessionOf('b1').session);
      l.term.leases.liveness.disconnected('b1', 1, sessionOf('b1').session);
      l.term.passes.start();
      await l.advance(3_000);
      return l;
    }

    it('a layout waits for half a minute at most, however many passes run meanwhile', async () => {
      const l = await withUnheard();
      for (let n = 0; n < 4; n++) {
        l.term.passes.wake();
        await l.advance(7_000);
      }
      expect([...new Set(l.plannedAtMs)]).toEqual([0, 3_000, 10_000, 17_000, 24_000, 30_000]);
      expect(l.laidOutAtMs).toEqual([30_000]);
    });

    it('the status names the broker, and claims no layout that is being computed', async () => {
      const l = await withUnheard();
      const { postponed, planningForMs, level } = await reportProgress(l.term, l.state.view);
      expect({ postponed, planningForMs, level }).toEqual({
        postponed: { unservedShards: 0, unheard: ['b1'], atMostMs: 27_000 },
        planningForMs: undefined,
        level: false,
      });
    });

    it('the layout of a drain does not wait', async () => {
      const l = await withUnheard();
      l.state.write((state) => state.noteEvent({ event: 'broker_drained', broker: 'b4' }));
      await l.advance(100);
      expect(l.laidOutAtMs).toHaveLength(1);
    });

    it('the layout of a repair does not wait', async () => {
      const l = await withUnheard();
      const downSinceMs = l.nowMs + 1_000 - l.state.view.policy.restoreAfterMs;
      l.state.broker('b4', { lifecycle: 'down', downSinceMs });
      await l.advance(1_000);
      expect(l.laidOutAtMs).toEqual([4_000]);
    });
  });

  it.each([
    { registeredAgoMs: 0, isDeclared: false },
    { registeredAgoMs: 60_000, isDeclared: true },
  ])('during a backlog, a broker that was never heard: %o', async ({ registeredAgoMs, isDeclared }) => {
    const l = large();
    l.keepHearing('b2', 'b3', 'b4');
    l.state.broker('b1', { registeredAtMs: l.nowMs });
    await l.advance(registeredAgoMs);
    l.isSlow = true;
    void l.term.propose({ type: 'endModes' });
    new BrokerUpkeep(l.term, l.options).start();
    await l.advance(20_000);
    expect(JSON.stringify(l.commands()).includes('"broker":"b1"')).toBe(isDeclared);
  });

  it('brokers with many copies are declared down one after the other', async () => {
    const l = large();
    l.keepHearing('b1', 'b2');
    for (const id of ['b3', 'b4']) l.term.leases.liveness.heard(id, 1, sessionOf(id).session);
    l.isSlow = true;
    new BrokerUpkeep(l.term, l.options).start();
    await l.advance(8_000);
    const declared = () => JSON.stringify(l.commands()).match(/"broker":"b\d"/g);
    expect(declared()).toEqual(['"broker":"b3"']);
    l.state.broker('b3', { lifecycle: 'down', downSinceMs: 0, leaseOver: true });
    for (const entry of l.open.splice(0)) entry.apply();
    await l.advance();
    expect(declared()).toEqual(['"broker":"b3"', '"broker":"b4"']);
  });
});

it('the time to confirm starts again after a backlog of the nodes', async () => {
  const l = new HandLeader();
  const { fenceTimeoutMs } = l.state.view.policy;
  l.state.shards(1, ['b1', 'b2'], { state: 'assigning' });
  l.isSlow = true;
  const entry = l.term.propose({ type: 'endModes' });
  const overdueAfter = (ms: number) => l.advance(ms).then(() => l.term.outages.overdue().size);
  expect(await overdueAfter(2 * fenceTimeoutMs)).toBe(0);
  l.open[0]!.apply();
  await entry;
  expect([await overdueAfter(fenceTimeoutMs - 1), await overdueAfter(1)]).toEqual([0, 1]);
});

it('a backlog that never ends delays a missed confirmation by a minute', async () => {
  const l = new HandLeader();
  l.state.shards(1, ['b1', 'b2'], { state: 'assigning' });
  l.isSlow = true;
  void l.term.propose({ type: 'endModes' });
  await l.advance(l.state.view.policy.fenceTimeoutMs + 60_000);
  expect(l.term.outages.overdue().size).toBe(1);
});
