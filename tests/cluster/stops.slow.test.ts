import { expect, it } from 'vitest';
import type { AdminResult } from '../../src/client/index.ts';
import { BROKERS } from '../chaos/rig.ts';
import { playRound, type Round } from '../chaos/round.ts';
import { rpc, until } from '../support/processes/cluster.ts';

/** A drain is paused, cancelled and redirected while clients write. Moves stay in flight by cut links. */
async function play({ rig, load }: Round): Promise<void> {
  const status = () => rig.rpc<AdminResult<'placement.status'>>('placement.status');
  const waitsAs = (code: string) =>
    until(`moves that wait as ${code}`, async () => {
      const { waiting, pending, movesInFlight } = await status();
      return pending === null && movesInFlight === 0 && waiting.some(({ reason }) => reason === code);
    });
  const shard = 'stream:two/0';
  const row = async () => (await rig.rows()).find((each) => each.shard === shard)!;
  const { leader, replicas } = await row();
  const follower = replicas.find((id) => id !== leader)!;
  const others = BROKERS.filter((id) => !replicas.includes(id));
  const links = others.flatMap((id) => [rig.link(id, leader), rig.link(leader, id)]);

  await rig.rpc('placement.policy.set', { settleMs: 0, moveStallMs: 600_000 });
  await rig.rpc('placement.pause', { broker: follower });
  await rig.rpc('broker.drain', { id: follower });
  await waitsAs('broker_paused');

  for (const link of links) link.cut();
  await rig.rpc('move.start', { shard, to: others[0] });
  await rig.rpc('move.start', { shard, to: others[1], replace: true });
  expect((await row()).replicas).toEqual([...replicas, others[1]]);
  expect(await rig.rpc('move.cancelAll')).toMatchObject({
    cancelled: expect.arrayContaining([shard]),
    refused: [],
  });
  for (const link of links) link.mend();

  await rig.rpc('placement.resume', { broker: follower });
  await rig.rpc('raft.transfer');
  await load.progress(3);
  await waitsAs('cancelled');
  expect((await row()).replicas).toEqual(replicas);

  // Each round cancels the drain at another step, and gives it longer.
  await rig.rpc('placement.policy.set', { maxConcurrentMoves: 4, maxConcurrentHandovers: 4 });
  for (const appends of [0, 1, 2]) {
    await rig.rpc('placement.rebalance');
    await load.progress(appends);
    await rig.rpc('move.cancelAll', { broker: follower });
  }
  await rig.rpc('placement.rebalance');
  await until('the end of the drain', async () => (await status()).level);
  expect((await rig.rows()).flatMap((each) => each.replicas)).not.toContain(follower);

  for (const node of [0, 1, 2]) {
    const { items } = await rpc<AdminResult<'history.list'>>(rig.cluster.address(node), 'history.list', {
      shard,
      by: 'anonymous',
    });
    expect(items.slice(1, 5).map(({ event }) => event)).toEqual([
      'move_started',
      'move_cancelled',
      'move_started',
      'move_cancelled',
    ]);
  }
}

it('pausing, replacing and cancelling moves under load loses no record', async () => {
  const { failures, said } = await playRound({ name: 'stops', play }, 1);
  expect(failures, said).toEqual([]);
});
