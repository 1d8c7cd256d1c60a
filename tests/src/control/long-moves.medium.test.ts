import { expect, it } from 'vitest';
import type { AdminResult } from '../../../src/client/index.ts';
import { ReportingWorld } from '../../support/worlds/reporting-world.ts';

const MOVE = 'move start s/0 --role follower --from b2 --to b3';

async function moving(rates: ReportingWorld['rates']): Promise<ReportingWorld> {
  const world = await ReportingWorld.open();
  world.rates = rates;
  expect((await world.cli(MOVE)).code).toBe(0);
  return world;
}

it('a move that gains outlasts moveTimeoutMs and a new Raft leader', async () => {
  const world = await moving({ copied: 1_500, appended: 1_000 });
  await world.advance(100_000);
  await world.restartNode();
  await world.advance(130_000);
  expect(world.row).toMatchObject({ inSync: ['b1', 'b3'], move: null, failedMoves: 0 });
});

it('a move that recovers from a burst is kept', async () => {
  const world = await moving({ copied: 1_500, appended: 10_000 });
  await world.advance(30_000);
  world.rates = { copied: 3_000, appended: 1_000 };
  await world.advance(200_000);
  expect(world.row).toMatchObject({ inSync: ['b1', 'b3'], move: null, failedMoves: 0 });
});

it('a move that keeps losing ground frees its slot, and its destination is not blamed', async () => {
  const world = await moving({ copied: 1_100, appended: 1_500 });
  await world.advance(40_000);
  const { out } = await world.cli('cluster health');
  expect(out).toMatch(/stream:s\/0 on b3 .* copies 1\d{3} records a second, while b1 appends 1\d{3}/);
  expect(out).toContain('--copy-bandwidth');
  await world.advance(25_000);
  expect(world.row).toMatchObject({ move: null, failedMoves: 1 });
  expect((await world.cli('shard explain s/0')).out).toContain('b1 appended faster than b3 could copy');
  expect(world.row.failures ?? []).toEqual([]);
  expect((await world.cli('cluster health')).out).not.toContain('b3');
});

it('a destination that receives nothing is still blamed', async () => {
  const world = await moving({ copied: 0, appended: 1_500 });
  await world.advance(40_000);
  expect((await world.cli('cluster health')).out).toContain('see the logs of b3 and b1');
  await world.advance(25_000);
  expect(world.row).toMatchObject({ move: null, failures: [{ to: 'b3' }] });
});

it('health does not say to wait for a follower that loses ground', async () => {
  const world = await ReportingWorld.open(['b1']);
  world.rates = { copied: 1_100, appended: 1_500 };
  await world.advance(40_000);
  const { out } = await world.cli('cluster health -o json');
  const { checks } = JSON.parse(out) as AdminResult<'cluster.health'>;
  expect(checks.find(({ name }) => name === 'lag')?.findings).toMatchObject([
    { code: 'copy_losing_ground', fields: { shard: 'stream:s/0', broker: 'b2', leader: 'b1' } },
  ]);
  expect(out).not.toContain('wait for new copies');
  world.rates = { copied: 2_000, appended: 1_500 };
  await world.advance(15_000);
  expect((await world.cli('cluster health')).out).not.toContain('ground');
});

const FIGURES = /\d+ records left at 1\d{3} a second \(\d+ appended\), about \d m \d+ s/;

it('move start, move list and shard show tell what is left, the rate and the time left', async () => {
  const world = await ReportingWorld.open();
  world.rates = { copied: 1_500, appended: 1_000 };
  expect((await world.cli(`${MOVE} --wait-timeout 15s`)).note).toMatch(FIGURES);
  expect((await world.cli('shard show s/0')).out).toMatch(FIGURES);
  expect((await world.cli('move list')).out).toMatch(
    /LEFT +RATE +TIME LEFT\n.* 9\d{4} +1\d{3}\/s +3 m \d+ s/,
  );
});

it('a drain tells them too', async () => {
  const world = await ReportingWorld.open();
  world.rates = { copied: 1_500, appended: 1_000 };
  await world.cli('placement resume');
  expect((await world.cli('broker drain b2 --wait-timeout 15s')).note).toMatch(FIGURES);
});
