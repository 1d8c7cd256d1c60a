import { expect, it } from 'vitest';
import { Control, DEFAULT_BROKER_TIMINGS, InlinePlanner } from '../../../src/control/index.ts';
import { BrokerWorld, QUIET } from '../../support/broker-world.ts';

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
