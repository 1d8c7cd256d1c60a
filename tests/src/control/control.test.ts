import { describe, expect, it } from 'vitest';
import { Control, DEFAULT_BROKER_TIMINGS, InlinePlanner } from '../../../src/control/index.ts';
import { BrokerWorld, QUIET } from '../../support/worlds/broker-world.ts';
import { HandLeader, sessionOf } from './hand-leader.ts';

it('a node has one planner while it leads, and none while it does not', () => {
  const w = new BrokerWorld({});
  const { clock } = w.process('n1');
  const node = w.quorum.join('n1', clock);
  let planners = 0;
  const planner = Object.assign(new InlinePlanner(node.state), {
    start: () => void planners++,
    stop: () => void planners--,
  });
  new Control({ node, clock, timings: DEFAULT_BROKER_TIMINGS, planner, log: QUIET }).start();
  for (let terms = 0; terms < 3; terms++) {
    expect(planners).toBe(0);
    w.quorum.elect('n1');
    expect(planners).toBe(1);
    w.quorum.elect(null);
  }
});

describe('the duties of the leader', () => {
  async function started() {
    const l = new HandLeader();
    const control = new Control(l.options);
    control.start();
    await l.advance();
    const tell = async (leadership: Partial<HandLeader['leadership']>): Promise<void> => {
      Object.assign(l.leadership, leadership);
      for (const listener of l.listeners) listener();
      await l.advance();
    };
    return { l, control, tell };
  }

  it('are refused timings under which a lease could outlast its broker', () => {
    const timings = { ...DEFAULT_BROKER_TIMINGS, leaseMs: 6_000 };
    expect(() => new Control({ ...new HandLeader().options, timings })).toThrow(/lower leaseMs/);
  });

  it('begin at once on a node that leads already, and go on if it hears of the same term again', async () => {
    const { l, control, tell } = await started();
    const term = control.leaderTerm();
    await tell({});
    expect(control.leaderTerm()).toBe(term);
    expect([l.plannerCalls, control.lastPlan?.plan.steps, control.timeLeftMs]).toEqual([['start'], 0, 0]);
  });

  it('begin again if the node leads the next term too, and keep their counters', async () => {
    const { l, control, tell } = await started();
    const { timers } = l.clock;
    await tell({ term: 9 });
    expect([control.leaderTerm().term, control.stats.passes, l.clock.timers]).toEqual([9, 2, timers]);
    expect(l.plannerCalls).toEqual(['start', 'stop', 'start']);
  });

  it('leave no timer and no plan when the leadership ends', async () => {
    const { l, control, tell } = await started();
    await tell({ established: false });
    await tell({ established: false });
    expect([l.clock.timers, control.lastPlan, control.timeLeftMs]).toEqual([0, null, null]);
    expect(l.plannerCalls).toEqual(['start', 'stop']);
  });

  it('serve no request once the leadership is lost, even before they are told', async () => {
    const { l } = await started();
    l.leadership.established = false;
    await expect(l.ask('cluster.time', {})).rejects.toMatchObject({ code: 'no_leader' });
  });

  it('end for good when the node stops', async () => {
    const { l, control, tell } = await started();
    await control.stop();
    await tell({ term: 9 });
    expect([l.plannerCalls, l.clock.timers]).toEqual([['start', 'stop', 'close'], 0]);
  });

  it('include to note that the connection of a broker has closed', async () => {
    const { l } = await started();
    await l.ask('broker.disconnected', sessionOf('b2'));
    const { brokers } = await l.ask('broker.contacts', {});
    expect(brokers.map(({ connected }) => connected)).toEqual([true, false, true]);
  });
});
