import { expect, it } from 'vitest';
import type { Broker } from '../../../placement/model/index.ts';
import { countCrashes } from '../../../src/views/crash-counts.ts';

const dead = (...downsAtMs: number[]) => ({ lifecycle: 'down', downsAtMs }) as Broker;
const live = (...downsAtMs: number[]) => ({ lifecycle: 'live', downsAtMs }) as Broker;
const stopped = (...downsAtMs: number[]) => ({ lifecycle: 'left', shutdown: 'stopped', downsAtMs }) as Broker;

it.each([
  ['a line whose last worker has stopped cleanly', [dead(1), stopped(1)], 1],
  ['a line of workers, each of which replaced the one before', [dead(1), dead(1, 2), live(1, 2)], 2],
  ['workers that died together, of which one has a successor', [dead(1), dead(1), dead(1), live(1)], 3],
])('counts each crash once in %s', (_, workers, crashes) => {
  expect(countCrashes(workers)).toBe(crashes);
});
