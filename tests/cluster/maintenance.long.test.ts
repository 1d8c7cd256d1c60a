import { expect, it } from 'vitest';
import type { Assignment } from '../../placement/index.ts';
import type { BrokerItem } from '../../src/wire/index.ts';
import { playRound, type Round } from '../chaos/round.ts';
import { until } from '../support/processes/cluster.ts';
import { Watcher } from '../support/clients/watcher.ts';

async function cli({ rig }: Round, line: string): Promise<void> {
  const { code, stderr } = await rig.cluster.cli(...line.split(' '));
  expect(code, stderr).toBe(0);
}

async function shown({ rig }: Round, id: string): Promise<BrokerItem> {
  return (await rig.rpc<{ broker: BrokerItem }>('broker.show', { id })).broker;
}

async function metrics({ rig }: Round): Promise<string> {
  return (await fetch(`http://${rig.cluster.address(await rig.cluster.leader())}/metrics`)).text();
}

/** Stops a broker, and starts it again once it is declared down. */
async function reboot(round: Round, id: string, signal: NodeJS.Signals): Promise<void> {
  await round.rig.broker(id).kill(signal);
  await until(`${id} down`, async () => (await shown(round, id)).lifecycle === 'down');
  await round.load.progress(3);
  await round.rig.startBroker(id);
  await round.rig.inSync();
}

async function maintenance(round: Round): Promise<void> {
  await round.rig.rpc('placement.policy.set', { settleMs: 0, restoreAfterMs: 0, maxConcurrentMoves: 6 });
  const led = async (): Promise<string[]> => {
    const { items } = await round.rig.rpc<{ items: Assignment[] }>('shard.list');
    return items.filter(({ leader }) => leader === 'b2').map(({ shard }) => shard);
  };
  const before = await led();
  expect(before).not.toEqual([]);
  await cli(round, 'broker maintenance b2 on --wait');
  await reboot(round, 'b2', 'SIGTERM');
  expect((await shown(round, 'b2')).leaders, 'leaders in maintenance').toBe(0);
  expect(await metrics(round)).toMatch(/_broker_mode\{broker="b2",mode="maintenance".*\} 1$/m);
  await cli(round, 'broker maintenance b2 off --wait');
  expect(await led(), 'leaders after maintenance').toEqual(before);
}

async function damping(round: Round): Promise<void> {
  await round.rig.rpc('placement.policy.set', { dampAfterDowns: 0, restoreAfterMs: 300_000 });
  await reboot(round, 'b3', 'SIGKILL');
  await until('a level cluster', async () => (await round.rig.cluster.status()).placement.level);
  expect((await shown(round, 'b3')).leaders, 'leaders while damped').toBe(0);
  await cli(round, 'broker undamp b3 --wait');
  expect((await shown(round, 'b3')).leaders, 'leaders after damping').toBeGreaterThan(0);
}

async function weightUnderCordon(round: Round): Promise<void> {
  const { leaders, copies } = await shown(round, 'b4');
  await round.rig.rpc('broker.cordon', { id: 'b4' });
  await cli(round, 'broker set b4 --weight 3 --wait');
  expect(await shown(round, 'b4')).toMatchObject({ leaders, copies, weight: 3 });
  expect(await metrics(round)).toMatch(/_broker_overrides\{broker="b4".*\} 1$/m);
  await cli(round, 'broker uncordon b4 --wait');
  expect((await shown(round, 'b4')).leaders, 'leaders by weight').toBe(3);
}

async function play(round: Round): Promise<void> {
  const watcher = new Watcher(round.rig.cluster.endpoints.split(','));
  try {
    await until('the watcher', async () => watcher.rows.size === round.rig.shards.length);
    await maintenance(round);
    await damping(round);
    expect(watcher.copyStarts, 'copies made').toEqual([]);
    await weightUnderCordon(round);
    expect(watcher.faults).toEqual([]);
  } finally {
    watcher.close();
  }
}

it('under load, maintenance, damping, a cordon and a new weight do their work and lose no record', async () => {
  const { failures, acknowledged, said } = await playRound({ name: 'modes', play }, 1);
  expect(failures, said).toEqual([]);
  expect(acknowledged).toBeGreaterThan(0);
}, 240_000);
