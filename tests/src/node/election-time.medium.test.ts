import { describe, expect, it } from 'vitest';
import { MAX_STOPPING_MS } from '../../../placement/model/index.ts';
import { ServiceWorld } from '../../support/worlds/service-world.ts';

/** Shorter than the time between two entries that only store the time, so that no entry hides a loss. */
const QUIET_MS = 9_000;

const leaderOf = (w: ServiceWorld) => w.leader(w.nodes)!;
const timeOf = (w: ServiceWorld): number => leaderOf(w).running.node.clusterTimeMs();
const stateOf = (w: ServiceWorld) => leaderOf(w).running.node.state;

/** Kills the nodes, and starts them again at once. */
function restart(w: ServiceWorld, lives = w.nodes): void {
  for (const life of lives) w.kill(life);
  w.nodes = w.nodes.map((life) => (lives.includes(life) ? w.begin(life.process.host) : life));
}

async function crashLeader(w: ServiceWorld): Promise<void> {
  const leader = leaderOf(w);
  w.kill(leader);
  await w.until('another leader', () => w.leader(w.nodes) !== undefined);
  restart(w, [leader]);
}

async function handOver(w: ServiceWorld): Promise<void> {
  await w.call('raft.transfer');
  await w.until('another leader', () => w.leader(w.nodes) !== undefined);
}

async function restartFollowersThenLeader(w: ServiceWorld): Promise<void> {
  const leader = leaderOf(w);
  for (const life of w.nodes.filter((each) => each !== leader)) {
    restart(w, [life]);
    await w.advance(2_000);
  }
  await crashLeader(w);
}

async function loseQuorum(w: ServiceWorld): Promise<void> {
  const leader = leaderOf(w);
  const followers = w.nodes.filter((life) => life !== leader);
  for (const life of followers) w.kill(life);
  await w.until('the end of the leadership', () => w.leader(w.nodes) === undefined);
  w.nodes = [leader, ...followers.map((life) => w.begin(life.process.host))];
  await w.until('a leader', () => w.leader(w.nodes) === leader);
}

describe('cluster time in a quiet cluster', () => {
  it.each([
    ['a crash of the leader', crashLeader],
    ['a hand-over', handOver],
    ['a restart of each node in turn', restartFollowersThenLeader],
  ])('neither goes back nor runs ahead with %s', async (_, elect) => {
    const w = await ServiceWorld.start();
    for (let round = 0; round < 2; round++) {
      await w.advance(QUIET_MS);
      const [beforeMs, atMs] = [timeOf(w), w.world.nowMs];
      await elect(w);
      // The answer of the old leader took a moment to arrive.
      expect(timeOf(w) - beforeMs).toBeGreaterThan(-20);
      expect(timeOf(w) - beforeMs).toBeLessThanOrEqual(Math.ceil(w.world.nowMs - atMs));
    }
  });

  it('goes on when the leader loses its quorum and is elected again', async () => {
    const w = await ServiceWorld.start();
    await w.advance(QUIET_MS);
    const beforeMs = timeOf(w);
    await loseQuorum(w);
    expect(timeOf(w)).toBeGreaterThanOrEqual(beforeMs);
  });

  it('loses at most 10 s of the time that a broker has been down when all nodes restart', async () => {
    const w = await ServiceWorld.start();
    const broker = await w.broker('b1');
    await w.call('resource.create', { name: 's', shards: 1, replicationFactor: 1 });
    await w.until('its copy', () => stateOf(w).assignments.get('stream:s/0')?.state === 'active');
    await w.outcome(broker.close());
    await w.advance(45_000);
    const beforeMs = timeOf(w);
    restart(w);
    await w.until('a leader', () => w.leader(w.nodes) !== undefined);
    expect(beforeMs - timeOf(w)).toBeLessThan(10_500);
  });
});

describe('two elections put off by no more than they take', () => {
  const WAIT_MS = 20_000;
  const rowOf = (w: ServiceWorld) => stateOf(w).brokers.get('b1');

  it.each<[string, (w: ServiceWorld) => Promise<unknown>, (w: ServiceWorld) => boolean, number]>([
    [
      'the end of a cordon',
      async (w) => {
        await w.broker('b2');
        await w.call('broker.cordon', { id: 'b1', forMs: WAIT_MS });
      },
      (w) => rowOf(w)?.cordon === undefined,
      WAIT_MS,
    ],
    [
      'the end of a pause',
      (w) => w.call('placement.pause', { broker: 'b1', forMs: WAIT_MS }),
      (w) => stateOf(w).stops.length === 0,
      WAIT_MS,
    ],
    [
      'the layout after a change has settled',
      async (w) => {
        await w.call('resource.create', { name: 's', shards: 2, replicationFactor: 1 });
        await w.advance(2_000);
        await w.call('placement.policy.set', { settleMs: WAIT_MS });
        await w.broker('b2');
      },
      (w) => stateOf(w).moving.size > 0,
      WAIT_MS,
    ],
    [
      'the end of a shutdown that never finishes',
      async (w) => {
        const { incarnation } = rowOf(w)!;
        const command = { type: 'setCondition', broker: 'b1', incarnation, stopping: true } as const;
        await w.outcome(leaderOf(w).running.node.propose(command, { deadlineMs: 1_000 }));
      },
      (w) => rowOf(w)?.shutdown === undefined,
      MAX_STOPPING_MS,
    ],
  ])('%s', async (_, begin, isDue, waitMs) => {
    const w = await ServiceWorld.start();
    await w.broker('b1');
    await begin(w);
    const beganMs = w.world.nowMs;
    let electingMs = 0;
    for (const elect of [crashLeader, handOver]) {
      await w.advance(7_000);
      const atMs = w.world.nowMs;
      await elect(w);
      electingMs += w.world.nowMs - atMs;
    }
    await w.until('the timer', () => isDue(w), waitMs + 20_000);
    expect(w.world.nowMs - beganMs).toBeGreaterThan(waitMs - 500);
    expect(w.world.nowMs - beganMs).toBeLessThan(waitMs + electingMs + 500);
  });
});
