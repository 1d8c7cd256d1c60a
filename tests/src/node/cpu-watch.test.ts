import { beforeEach, expect, it } from 'vitest';
import { CpuWatch, SAMPLE_EVERY_MS, SAMPLES } from '../../../src/node/cpu-watch.ts';
import { SILENT_LOGGER } from '../../../src/platform/logging/logger.ts';
import { VirtualClock } from '../../support/fakes/virtual-clock.ts';

let clock: VirtualClock;
let watch: CpuWatch;
let logged: string[];
let areHeartbeatsSlow: boolean;

beforeEach(() => {
  clock = new VirtualClock();
  logged = [];
  areHeartbeatsSlow = false;
  const log = (_: object, message: string) => void logged.push(message);
  watch = new CpuWatch(clock, { ...SILENT_LOGGER, info: log, warn: log }, () => areHeartbeatsSlow);
  watch.start();
});

async function samples(count: number, lateMs: number): Promise<void> {
  for (let n = 0; n < count; n++) {
    clock.jump(SAMPLE_EVERY_MS + lateMs);
    await clock.advance(0);
  }
}

it('calls neither one long stall nor a little lateness a shortage', async () => {
  await samples(1, 60_000);
  await samples(SAMPLES - 1, 49);
  expect([watch.status, logged]).toEqual([{ latePart: 1 / SAMPLES, isShort: false }, []]);
});

it('logs a shortage once, and its end when three quarters of the timers are on time again', async () => {
  await samples(SAMPLES, 80);
  expect(watch.status).toEqual({ latePart: 1, isShort: true });
  await samples(0.75 * SAMPLES, 0);
  expect(watch.status.isShort).toBe(true);
  await samples(1, 0);
  expect(watch.status.isShort).toBe(false);
  expect(logged).toEqual([expect.stringContaining('lacks CPU'), expect.stringContaining('enough CPU')]);
});

it('needs only two late timers close together while heartbeats are slow, and then names the shortage for ten seconds', async () => {
  areHeartbeatsSlow = true;
  await samples(1, 60_000);
  await samples(2, 0);
  await samples(1, 800);
  await samples(SAMPLES, 0);
  expect(logged).toEqual([]);
  await samples(2, 50);
  expect(watch.status.isShort).toBe(true);
  await samples(SAMPLES - 2, 0);
  expect(watch.status.isShort).toBe(true);
  await samples(1, 0);
  expect(watch.status.isShort).toBe(false);
});

it('leaves no timer when it stops', () => {
  watch.stop();
  expect(clock.timers).toBe(0);
});
