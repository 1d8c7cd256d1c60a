import { expect, it } from 'vitest';
import { drawPlan, runPlan, SERVER_TARGET } from '../../../sim/index.ts';
import { scaled } from '../../support/scale.ts';

it.each([1, 2, 3, 4, 5, 6, 7, 8])(
  'copies catch up and moves end under busy producers, in seed %i',
  async (seed) => {
    const result = await runPlan(drawPlan(seed, { brokers: true, only: ['busyStreams'] }), SERVER_TARGET);
    expect(result.failure).toBeNull();
    expect(result.virtualMs).toBeGreaterThan(20_000);
  },
);

it.each(Array.from({ length: scaled(20) }, (_, n) => n + 1))(
  'a burst of appends over a slow link costs no copy, in seed %i',
  async (seed) => {
    const result = await runPlan(drawPlan(seed, { brokers: true, only: ['appendBursts'] }), SERVER_TARGET);
    expect(result.failure).toBeNull();
  },
);

it.each(Array.from({ length: scaled(10) }, (_, n) => n + 1))(
  'brokers whose disks fill warn, stay up, and take appends after a trim, in seed %i',
  async (seed) => {
    const result = await runPlan(drawPlan(seed, { brokers: true, only: ['brokerDisksFill'] }), SERVER_TARGET);
    expect(result.failure).toBeNull();
  },
);

// In seed 12, a full copy reaches a new leader before the sound copy does.
it.each([...new Set([12, ...Array.from({ length: scaled(30) }, (_, n) => n + 1)])])(
  'one sick broker of three stops no shard for long, in seed %i',
  async (seed) => {
    const result = await runPlan(drawPlan(seed, { brokers: true, only: ['sickBroker'] }), SERVER_TARGET);
    expect(result.failure).toBeNull();
  },
);

it.each(Array.from({ length: scaled(30) }, (_, n) => n + 1))(
  'nothing urgent waits for layouts that take minutes, in seed %i',
  async (seed) => {
    const result = await runPlan(drawPlan(seed, { brokers: true, only: ['slowLayouts'] }), SERVER_TARGET);
    expect(result.failure).toBeNull();
  },
);

it.each(Array.from({ length: scaled(80) }, (_, n) => n + 1))(
  'damage that a broker finds after its start costs no acknowledged record, in seed %i',
  async (seed) => {
    const result = await runPlan(drawPlan(seed, { brokers: true, only: ['lateDamage'] }), SERVER_TARGET);
    expect(result.failure).toBeNull();
  },
);

// Eighteen seeds in a row play each scene on each layer.
it.each(Array.from({ length: Math.max(18, scaled(108)) }, (_, n) => n + 1))(
  'three copies survive one fault by themselves, in seed %i',
  async (seed) => {
    const result = await runPlan(drawPlan(seed, { brokers: true, only: ['threeCopies'] }), SERVER_TARGET);
    expect(result.failure).toBeNull();
  },
);

it.each(Array.from({ length: scaled(100) }, (_, n) => n + 1))(
  'no late step breaks an order, and no command waits for a layout, in seed %i',
  async (seed) => {
    const result = await runPlan(drawPlan(seed, { brokers: true, only: ['lateOrders'] }), SERVER_TARGET);
    expect(result.failure).toBeNull();
  },
);

// The first five seeds play each kind of work in a large cluster.
it.each(Array.from({ length: Math.max(5, scaled(20)) }, (_, n) => n + 1))(
  'moves on other brokers finish beside a broker in a crash loop, in seed %i',
  async (seed) => {
    const result = await runPlan(drawPlan(seed, { brokers: true, only: ['brokerCrashLoop'] }), SERVER_TARGET);
    expect(result.failure).toBeNull();
  },
);

// The first six seeds play each kind of cut.
it.each(Array.from({ length: Math.max(6, scaled(60)) }, (_, n) => n + 1))(
  'shards take appends and come to rest while brokers are cut from each other, in seed %i',
  async (seed) => {
    const result = await runPlan(drawPlan(seed, { brokers: true, only: ['brokerCuts'] }), SERVER_TARGET);
    expect(result.failure).toBeNull();
  },
);
