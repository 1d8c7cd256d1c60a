import { beforeEach, expect, it } from 'vitest';
import { CliWorld } from '../../../../support/worlds/cli-world.ts';

let world: CliWorld;
const out = async (line: string): Promise<string> => (await world.cli(line)).out;
const moving = async (): Promise<string[]> => (await out('move list -o name')).split('\n').filter(Boolean);
const held = async (): Promise<string> => out('shard list --broker b2 -o name');

/** b2 drains, and its three copies are on their way. */
beforeEach(async () => {
  world = await CliWorld.start();
  await world.cli('placement policy maxConcurrentMoves=9');
  await world.cli('broker drain b2');
  await world.advance(1_000);
});

it('a cancelled move waits, also after a restart of the node, until a rebalance', async () => {
  await world.cli('move cancel cache:kv/0');
  world.killHost('n1');
  world.begin('n1', {}, ['n1']);
  await world.advance(30_000);
  expect(await held()).toBe('cache:kv/0\n');
  expect(await out('shard explain cache:kv/0')).toMatch(/an operator has cancelled it[^]*move_cancelled/);
  await world.cli('placement rebalance');
  await world.advance(15_000);
  expect(await held()).toBe('');
});

it('move cancel --all ends the moves of its scope only', async () => {
  expect(await moving()).toHaveLength(3);
  expect((await world.cli('move cancel --all --resource orders')).note).toMatch(/^cancelled 2 moves/);
  expect(await moving()).toEqual(['cache:kv/0']);
  await world.advance(15_000);
  expect(await held()).toBe('stream:orders/0\nstream:orders/1\n');
});

it('move cancel --all leaves no move, at whichever step it meets them', async () => {
  let rounds = 0;
  await world.cli('move cancel --all');
  await world.cli('placement policy maxConcurrentHandovers=9 ephemeralMovesPerBroker=3');
  await world.cli('stream create many --shards 150 --replication-factor 2 --ephemeral --wait');
  await world.cli('broker undrain b2');
  for (let ms = 0; ms < 12; ms++) {
    // The status waits for the pass that follows the last cancellation, so each round begins at rest.
    await world.cli('placement status');
    await world.cli('placement rebalance');
    await world.advance(ms);
    const { code, note } = await world.cli('move cancel --all --wait');
    expect([code, await moving()], note).toEqual([0, []]);
    if (!note.startsWith('cancelled 0')) rounds++;
  }
  expect(rounds).toBeGreaterThan(3);
});

it('a pause holds a drain, fails the health check, and ends by itself', async () => {
  await world.cli('placement pause --broker b2 --for 20s --reason backup');
  await world.cli('move cancel --all');
  await world.cli('placement rebalance');
  await world.advance(10_000);
  expect(await world.cli('cluster health')).toMatchObject({
    code: 10,
    out: expect.stringMatching(/drains or re-replications \(3\) wait .*\(backup\)/),
  });
  expect(JSON.parse(await out('export'))).toMatchObject({
    timeMs: expect.any(Number),
    stops: [{ name: 'b2' }],
  });
  await world.advance(25_000);
  expect(await held()).toBe('');
  expect(await out('history --broker b2')).toMatch(
    /pause_began .* for 20 s \(backup\)[^]*pause_ended .* its time is over/,
  );
});

it('placement pause --wait returns once the moves in flight have finished', async () => {
  await world.cli('placement pause --resource cache:kv --wait');
  expect(await held()).not.toContain('kv');
});

it('placement resume says if nothing was paused, and resume and rebalance wait for the moves', async () => {
  await world.cli('placement pause --broker b2');
  expect((await world.cli('placement resume --broker b3')).note).toMatch(/^b3 had no pause of its own/);
  await world.cli('move cancel --all');
  const { note } = await world.cli('placement rebalance --wait-timeout 10s');
  expect(note).toMatch(/3 waiting, broker_paused[^]*deadline_exceeded/);
  expect((await world.cli('placement resume --broker b2 --wait')).note).toMatch(/^resumed/);
  expect(await held()).toBe('');
});

it('--wait for one resource names the stop of another that keeps it waiting', async () => {
  await world.cli('move cancel --all --resource cache:kv');
  const { note } = await world.cli('stream alter orders --label a=b --wait-timeout 30s');
  expect(note).toMatch(/1 waiting, cancelled/);
});

it('a late retry of move.cancelAll spares the moves that have started since', async () => {
  const { node } = world.lives[0]!.running;
  const { value } = await world.outcome(node.propose({ type: 'openSession' }, { deadlineMs: 1_000 }));
  const request = { ...(value as { session: number }), n: 1 };
  const cancel = () =>
    world.outcome(node.askLeader('move.cancelAll', { scope: 'all', name: '', request }, 5_000));
  expect((await cancel()).cancelled).toHaveLength(3);
  await world.cli('placement rebalance');
  await world.advance(500);
  expect((await cancel()).cancelled).toEqual([]);
  expect(await moving()).toHaveLength(3);
});

it('the status names a pause also when every move is cancelled', async () => {
  await world.cli('placement pause');
  await world.cli('move cancel --all');
  expect(await out('placement status')).toContain(
    'placement is paused: no move starts until `evenkeel placement resume`',
  );
});
