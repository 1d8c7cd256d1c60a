import { expect, it } from 'vitest';
import { Discards } from '../../../../src/client/kit/discards.ts';
import { ShardLogs } from '../../../../src/client/kit/index.ts';
import { VirtualClock } from '../../../support/fakes/virtual-clock.ts';

const shard = 'stream:orders/0';

/** A storage as release 0.2.0 asked for it, with two records, and a cluster whose first answer is lost. */
async function withOldStorage() {
  const clock = new VirtualClock({ thorough: true });
  const events: unknown[] = [];
  const log = { append() {}, read: () => [], truncate() {}, drop: (keep: boolean) => events.push({ keep }) };
  const records = new ShardLogs({ create: () => log }, [
    { shard, resourceRevision: 1, log, end: 2, epochs: [[4, 0]] },
  ]);
  let questions = 0;
  const client = {
    isReady: true,
    reportDiscards: async () => (++questions === 1 ? Promise.reject(new Error('lost')) : new Set([shard])),
    reportKept: async (kept: object) => void events.push(kept),
  };
  const warn = (_: object, message: string) => void events.push(message);
  return {
    clock,
    events,
    records,
    discards: new Discards(
      client,
      { records, catalog: { isUnleased: () => false } },
      { clock, log: { info() {}, warn } },
    ),
  };
}

it('a broker asks again until the cluster says whether to keep a copy', async () => {
  const { clock, records, discards } = await withOldStorage();
  const verdict = discards.mustKeep(records.get(shard)!);
  await clock.advance(1_000);
  expect(await verdict).toBe(true);
});

it('the kit warns, and tells health, if its storage does not list a copy that it must keep', async () => {
  const { events, discards } = await withOldStorage();
  await discards.drop(shard, true);
  expect(events).toEqual([
    { keep: true },
    expect.stringContaining('the storage does not list the copy as kept'),
    { copies: 1, records: 2, shards: [shard], unlisted: true },
  ]);
});
