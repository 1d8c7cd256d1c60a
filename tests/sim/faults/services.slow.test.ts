import { expect, it } from 'vitest';
import { drawPlan, runPlan, SERVER_TARGET } from '../../../sim/index.ts';
import { scaled } from '../../support/scale.ts';

const seeds = (count: number): number[] => Array.from({ length: scaled(count) }, (_, i) => i + 1);

it.each(seeds(3))('no bad shard, release or outage takes a service down, in seed %i', async (seed) => {
  const result = await runPlan(drawPlan(seed, { brokers: true, only: ['serviceTroubles'] }), SERVER_TARGET);
  expect(result.failure).toBeNull();
  expect(result.virtualMs).toBeGreaterThan(400_000);
});

it.each(seeds(2))(
  'nodes that lack CPU cost no lease, and the services become level, in seed %i',
  async (seed) => {
    const result = await runPlan(drawPlan(seed, { brokers: true, only: ['nodesOverloaded'] }), SERVER_TARGET);
    expect(result.failure).toBeNull();
    expect(result.virtualMs).toBeGreaterThan(30_000);
  },
);

/** In this seed a lone worker crashes before it can hand a shard to its hotfix. */
const HOTFIX_FOR_LONE_WORKER = 102;

it.each([...seeds(20), HOTFIX_FOR_LONE_WORKER])(
  'containment does no more harm than the failure, in seed %i',
  async (seed) => {
    const result = await runPlan(
      drawPlan(seed, { brokers: true, only: ['containmentCompared'] }),
      SERVER_TARGET,
    );
    expect(result.failure).toBeNull();
    expect(result.virtualMs).toBeGreaterThan(120_000);
  },
);

it.each(seeds(10))('a shard has one owner however its workers die, in seed %i', async (seed) => {
  const result = await runPlan(drawPlan(seed, { brokers: true, only: ['workerDeaths'] }), SERVER_TARGET);
  expect(result.failure).toBeNull();
  expect(result.virtualMs).toBeGreaterThan(60_000);
});

it.each(seeds(10))('a shard has one owner whatever timings the nodes have, in seed %i', async (seed) => {
  const result = await runPlan(drawPlan(seed, { brokers: true, only: ['unequalNodes'] }), SERVER_TARGET);
  expect(result.failure).toBeNull();
  expect(result.virtualMs).toBeGreaterThan(60_000);
});

it.each(seeds(40))('a service loses no change whatever its store does, in seed %i', async (seed) => {
  const result = await runPlan(drawPlan(seed, { brokers: true, only: ['storeTroubles'] }), SERVER_TARGET);
  expect(result.failure).toBeNull();
  expect(result.virtualMs).toBeGreaterThan(60_000);
});

it.each(seeds(60))('calls by key keep their promises under moves and faults, in seed %i', async (seed) => {
  const result = await runPlan(drawPlan(seed, { brokers: true, only: ['callTroubles'] }), SERVER_TARGET);
  expect(result.failure).toBeNull();
  expect(result.virtualMs).toBeGreaterThan(10_000);
});
