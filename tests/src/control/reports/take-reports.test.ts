import { expect, test } from 'vitest';
import { DEFAULT_POLICY } from '../../../../placement/model/index.ts';
import type { Command } from '../../../../src/command/index.ts';
import { report } from '../../../../src/control/reports/take-reports.ts';
import type { LeaderTerm } from '../../../../src/control/leader-term.ts';
import type { StateView } from '../../../../src/state/index.ts';

const SHARD = 'stream:orders/0';

/** A leader that accepts every command, the list of its commands, and how often something woke its planner. */
function leader({ affectsPlan = false } = {}) {
  const written: Command[] = [];
  const planner = { woken: 0 };
  const leaderTerm = {
    nowMs: () => 0,
    leases: { liveness: { heard: () => true } },
    outages: { unresponsive: { responded: () => {} } },
    reports: { shards: { note: () => affectsPlan } },
    passes: { wake: () => void planner.woken++ },
    proposeShared: async (command: Command) => {
      written.push(command);
      return { revision: 1, value: [{ shard: SHARD, result: 'accepted', detail: '' }] };
    },
  } as unknown as LeaderTerm;
  return { leaderTerm, written, planner };
}

function stateWith(row: { readonly drained: boolean }): StateView {
  const assignment = { shard: SHARD, leader: 'b1', generation: 3, inSync: ['b1', 'b2'], move: null, ...row };
  return {
    brokers: new Map([['b1', { id: 'b1', incarnation: 1, lifecycle: 'live' }]]),
    assignments: new Map([[SHARD, assignment]]),
    keysById: new Map(),
    policy: DEFAULT_POLICY,
  } as unknown as StateView;
}

test('the leader writes once that a shard has drained, however often the broker reports it', async () => {
  const { leaderTerm, written } = leader();
  const said = { shard: SHARD, generation: 3, leaderOffset: 9, followers: {}, inSync: null, drained: true };
  const params = { broker: 'b1', incarnation: 1, session: { term: 1, n: 1 }, shards: [said] };
  const accepted = { results: [{ shard: SHARD, result: 'accepted' }] };
  expect(await report(leaderTerm, stateWith({ drained: false }), params)).toEqual(accepted);
  expect(written).toHaveLength(1);
  expect(await report(leaderTerm, stateWith({ drained: true }), params)).toEqual(accepted);
  expect(written).toHaveLength(1);
});

test.each([true, false])(
  'offsets wake the planner only if they may change its plan: %s',
  async (affectsPlan) => {
    const { leaderTerm, written, planner } = leader({ affectsPlan });
    const said = {
      shard: SHARD,
      generation: 3,
      leaderOffset: 9,
      followers: {},
      inSync: null,
      drained: false,
    };
    const params = { broker: 'b1', incarnation: 1, session: { term: 1, n: 1 }, shards: [said] };
    await report(leaderTerm, stateWith({ drained: false }), params);
    expect(written).toEqual([]);
    expect(planner.woken).toBe(affectsPlan ? 1 : 0);
  },
);
