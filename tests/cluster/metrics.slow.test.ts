import { describe, expect, it } from 'vitest';
import { rpc, until } from '../support/processes/cluster.ts';
import { clusterFile, skewed } from '../support/plans/layouts.ts';
import { Stage } from '../support/processes/stage.ts';

/**
 * The tests depend on broker silence. These times are long enough for the heartbeats of a busy machine, four
 * a second.
 */
const TIMINGS = ['--expiry-ms', '5000', '--lease-ms', '4000', '--margin-ms', '500'];
/** Only the Raft leader counts the planner's steps, so a pause of a busy machine must not cause an election. */
const FLAGS = [...TIMINGS, '--election-timeout-ms', '4000'];
/** A test holds some steps back. These timeouts never pass, however slow the machine. */
const PATIENT = { fenceTimeoutMs: 3_600_000, moveStallMs: 3_600_000, moveTimeoutMs: 7_200_000 };

type Figures = Readonly<Record<string, number>>;

describe('/metrics of a real quorum', () => {
  const stage = new Stage();
  const three = ['b1', 'b2', 'b3'];
  const rows = () => [...stage.watcher.rows.values()];

  /** Returns values by name and labels, without `evenkeel_` and the node's own label. */
  async function scrape(node: number): Promise<Figures> {
    const text = await (await fetch(`http://${stage.cluster.address(node)}/metrics`)).text();
    const figures: Record<string, number> = {};
    for (const [, name = '', labels = '', value] of text.matchAll(/^evenkeel_(\w+)\{(.*)\} (\S+)$/gm)) {
      const own = labels.split(',').filter((label) => !label.startsWith('node='));
      figures[own.length === 0 ? name : `${name}{${own.join(',')}}`] = Number(value);
    }
    return figures;
  }

  /** Waits until every node shows these values. */
  async function everywhere(figures: Figures): Promise<void> {
    for (const node of [0, 1, 2]) await shown(node, figures);
  }

  async function shown(node: number, figures: Figures): Promise<void> {
    await until(JSON.stringify(figures), async () => {
      const now = await scrape(node);
      const wrong = Object.entries(figures).filter(
        ([name, value]) => !Object.is(now[`placement_${name}`], value),
      );
      if (wrong.length === 0) return true;
      throw new Error(
        `n${node + 1}: ${wrong.map(([name]) => `${name} is ${now[`placement_${name}`]}`).join(', ')}`,
      );
    });
  }

  async function sum(name: string): Promise<number> {
    const nodes = await Promise.all([0, 1, 2].map(scrape));
    return nodes.reduce((all, figures) => all + (figures[name] ?? 0), 0);
  }

  const leader = (): Promise<number> => stage.cluster.leader();

  it('shows a skewed cluster, a balanced one and the moves still needed', async () => {
    const skew = skewed({
      name: 's',
      brokers: three,
      leaders: [4, 2, 0],
      replicationFactor: 2,
      among: ['b1', 'b2'],
    });
    const level = skewed({ name: 't', brokers: three, leaders: [1, 1, 1], replicationFactor: 3 });
    await stage.set(clusterFile(three, [skew, level], { paused: true }), { flags: FLAGS });
    await everywhere({
      ...{ paused: 1, max_leader_spread_per_resource: 4, resources_out_of_level: 1 },
      ...{ leader_spread: 4, copy_spread: 6, leaderless: 0, under_replicated: 0 },
    });
    await shown(await leader(), { minimum_leader_moves: 2 });
    await rpc(stage.cluster.address(0), 'placement.resume');
    await stage.level();
    await everywhere({
      ...{ paused: 0, max_leader_spread_per_resource: 0, resources_out_of_level: 0 },
      ...{ leader_spread: 0, copy_spread: 0, leaderless: 0, under_replicated: 0 },
    });
    const node = await leader();
    await shown(node, {
      minimum_known: 1,
      minimum_leader_moves: 0,
      'steps_total{step="cutOver",reason="balance"}': 2,
    });
    const figures = await scrape(node);
    expect(figures['placement_passes_total']).toBeGreaterThan(0);
    expect(figures['placement_failed_passes_total']).toBe(0);
    expect(figures['placement_last_pass_seconds']).toBeGreaterThan(0);
    expect(figures['placement_moves_total{reason="balance",result="finished"}']).toBe(2);
    expect(figures['placement_move_seconds_count{role="leader",result="finished"}']).toBe(2);
    expect(figures['broker_leaders{broker="b3"}']).toBe(3);
    expect(figures['broker_copies{broker="b3"}']).toBe(7);
    const peer = `{peer="n${((node + 1) % 3) + 1}"}`;
    const busy = [
      'leader_changes_total',
      'proposals_total{result="ok"}',
      'commit_seconds_sum',
      'apply_seconds_sum',
    ];
    for (const name of busy) expect(figures[`raft_${name}`], name).toBeGreaterThan(0);
    expect(figures['state_sessions']).toBeGreaterThan(0);
    await until('a peer without lag', async () => {
      const now = await scrape(node);
      return (
        now[`raft_peer_lag_entries${peer}`] === 0 && (now[`raft_peer_round_trip_seconds${peer}`] ?? 0) > 0
      );
    });
    await until('a heartbeat', async () => (await sum('broker_heartbeats_total{result="ok"}')) > 0);
    expect(await sum('broker_connections')).toBeGreaterThanOrEqual(3);
    expect(await sum('watches{surface="broker"}')).toBeGreaterThanOrEqual(3);
    await until(
      'a delay',
      async () => ((await scrape(node))['event_loop_delay_seconds{percentile="99.9"}'] ?? 0) > 0,
    );
  });

  it('shows a drain without enough capacity, a change of leader, a dead broker and the last copy of a shard', async () => {
    const small = skewed({ name: 's', brokers: three, leaders: [2, 2, 2], replicationFactor: 2 });
    const policy = { ...PATIENT, maxConcurrentMoves: 2, restoreAfterMs: 3_600_000 };
    await stage.set(clusterFile(three, [small], policy), { flags: FLAGS, caps: { b1: 5, b3: 5 } });
    await stage.level();
    for (const broker of stage.brokers.values()) broker.hold.copy = true;
    await rpc(stage.cluster.address(0), 'broker.drain', { id: 'b2' });
    // Two of its four copies find capacity elsewhere. The test holds them while they copy.
    const joining = 'moves_in_flight{step="joining",reason="drain"}';
    await everywhere({ [joining]: 2, under_replicated: 0, leaderless: 0 });
    await shown(await leader(), {
      'waiting{reason="no_room"}': 2,
      'steps_total{step="join",reason="drain"}': 2,
    });
    stage.release();
    await everywhere({ [joining]: 0 });
    await shown(await leader(), {
      'steps_total{step="seat",reason="drain"}': 2,
      'waiting{reason="no_room"}': 2,
    });
    expect((await scrape(0))['state_brokers{lifecycle="draining"}']).toBe(1);

    // The planner moves to another node, which now has these metrics instead.
    const old = await leader();
    const { to } = await rpc<{ to: string }>(stage.cluster.address(0), 'raft.transfer');
    const next = Number(to.slice(1)) - 1;
    // Only copies wait for capacity. The leaders are level, so no leadership has to move.
    await shown(next, { 'waiting{reason="no_room"}': 2, minimum_known: 1, minimum_leader_moves: 0 });
    await shown(old, { 'waiting{reason="no_room"}': 0 });

    await rpc(stage.cluster.address(0), 'broker.undrain', { id: 'b2' });
    await stage.level();
    await shown(next, { minimum_known: 1, minimum_leader_moves: 0 });
    await shown(old, { minimum_known: 0 });
    const led = rows().filter((row) => row.leader === 'b3').length;
    const held = rows().filter(({ replicas }) => replicas.includes('b3')).length;
    expect(led).toBe(2);
    stage.kill('b3');
    await everywhere({ under_replicated: held, leaderless: 0 });
    expect((await scrape(next))['broker_up{broker="b3"}']).toBe(0);
    await shown(next, {
      'steps_total{step="promote",reason="failover"}': led,
      'unplaceable{reason="only_copy_unavailable"}': 0,
    });

    const last = rows().filter(({ inSync }) => inSync.length === 1 && inSync[0] === 'b1').length;
    expect(last).toBeGreaterThan(0);
    stage.kill('b1');
    await everywhere({ leaderless: last });
    await shown(next, { 'unplaceable{reason="only_copy_unavailable"}': last });
    expect((await scrape(next))['state_brokers{lifecycle="down"}']).toBe(2);
  });
});
