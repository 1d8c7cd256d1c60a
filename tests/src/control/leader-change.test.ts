import { expect, it } from 'vitest';
import { ReferenceBroker } from '../../../src/broker/index.ts';
import { SILENT_LOGGER } from '../../../src/platform/logging/logger.ts';
import type { StateView } from '../../../src/state/index.ts';
import { assignment, importedBroker, replicated } from '../../support/rows.ts';
import type { ServerLife } from '../../support/worlds/server-life.ts';
import { ServerWorld } from '../../support/worlds/server-world.ts';
import { importOf } from '../apply/harness.ts';

const BROKERS = ['b1', 'b2', 'b3'];

function startBroker(w: ServerWorld, id: string): void {
  const process = w.process(id);
  const broker = new ReferenceBroker({
    insecure: true,
    ...{
      id,
      clusterId: 'test',
      endpoints: ['n1:7401', 'n2:7401', 'n3:7401'],
      listen: `${id}:1`,
      dataDir: 'data',
    },
    ...{ copyRate: 1_000, seedRecords: 5, clock: process.clock, random: process.random, log: SILENT_LOGGER },
    net: w.network.netOf(process),
    disk: w.disk(id).diskOf(process),
  });
  broker.start().catch((error: unknown) => w.world.fail(error as Error));
}

/** Where each shard is to be in the end. */
function ends({ assignments }: StateView): unknown {
  return assignments.list().map((row) => [(row.aim ?? row).leader, (row.aim ?? row).replicas.toSorted()]);
}

it('a walk whose Raft leader is killed after every pass keeps its layout and moves nothing twice', async () => {
  const w = new ServerWorld();
  await w.quorum();
  const leader = async (): Promise<ServerLife> => {
    await w.until('a leader', () => w.leader(w.lives) !== undefined);
    return w.leader(w.lives)!;
  };
  const { node } = (await leader()).running;
  const assignments = [0, 1, 2].map((n) => assignment(`stream:s/${n}`, ['b1', 'b2']));
  const rows = {
    brokers: BROKERS.map((id) => importedBroker(id)),
    resources: [replicated('s', 3)],
    assignments,
  };
  for (const command of importOf(rows, { policy: { ...node.state.policy, approval: 'rebalance' } })) {
    await w.outcome(node.propose(command, { deadlineMs: 5_000 }));
  }
  for (const id of BROKERS) startBroker(w, id);
  await w.advance(3_000);
  const planned = ends(node.state);
  await w.outcome(node.propose({ type: 'approveLayout', id: 1 }, { deadlineMs: 5_000 }));

  const started = new Set<string>();
  let kills = 0;
  for (let isDone = false; !isDone; kills++) {
    const life = await leader();
    const { state } = life.running.node;
    await w.until('a pass', () => life.logged.some((line) => line.startsWith('placement pass written')));
    expect([state.layout?.id, ends(state)]).toEqual([1, planned]);
    for (const { shard, move } of state.moving.values()) started.add(`${shard} ${move?.startedAtMs}`);
    isDone = state.assignments.list().every(({ aim }) => aim === undefined);
    w.kill(life);
    w.begin(life.process.host);
  }
  // A hand-over to b2, a leadership that is copied to b3, and a follower that goes there.
  expect(started.size).toBe(3);
  expect(kills).toBeGreaterThanOrEqual(4);
});
