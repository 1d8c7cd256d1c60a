import { setImmediate } from 'node:timers/promises';
import { beforeEach, describe, expect, it } from 'vitest';
import { serveData } from '../../../../src/client/kit/data-api.ts';
import type { LedShard } from '../../../../src/client/kit/led-shard.ts';
import { EvenkeelError } from '../../../../src/errors.ts';
import type { Connection } from '../../../../src/platform/net/net.ts';
import { someRecords } from '../../../support/fakes/manual-disk.ts';
import { ScriptedConnection } from '../../../support/fakes/scripted-net.ts';

const SHARD = 'stream:orders/0';

/** Promises that the test resolves. */
class Held {
  readonly #waiting: (() => void)[] = [];

  wait<T>(value: T): Promise<T> {
    return new Promise((resolve) => this.#waiting.push(() => resolve(value)));
  }

  async release(): Promise<void> {
    await setImmediate();
    for (const go of this.#waiting.splice(0)) go();
    await setImmediate();
  }
}

describe('the data API of a broker', () => {
  let disk: Held;
  let answers: Readonly<Record<string, unknown>>[];
  /** The shard that the broker leads under its lease; `null` once the lease is over. */
  let served: LedShard | null;
  let ask: (type: string, fields: object) => void;

  /** The second record is not on every copy yet. */
  const records = ['old', 'new'].map((text) => ({ epoch: 1, payload: Buffer.from(text) }));

  function led(epoch: number): LedShard {
    const one = {
      recordEpoch: epoch,
      readableFrom: () => ({ until: 1, end: 1 }),
      append: () => disk.wait(7),
      row: {},
      rounds: { join: async () => {} },
      log: { start: 0 },
      read: (from: number, limit: number) => disk.wait(records.slice(from, from + limit)),
    };
    return one as unknown as LedShard;
  }

  beforeEach(() => {
    disk = new Held();
    answers = [];
    served = led(3);
    const connection = {
      send: (frame: string) => void answers.push(JSON.parse(frame) as Record<string, unknown>),
    } as unknown as Connection;
    const serve = (): LedShard => {
      if (served === null) throw new EvenkeelError('unavailable', 'not served here', { leader: 'b2' });
      return served;
    };
    serveData(
      {
        idOf: (name) => name,
        serve,
        addLoad: () => {},
        beforeAppend: () => {},
        mayAcknowledge: (one) => one === served,
        whyBlocked: () => null,
      },
      connection,
    );
    ask = (type, fields) => connection.onMessage?.(JSON.stringify({ id: 1, type, shard: SHARD, ...fields }));
  });

  it('returns the offset of appended records while the lease runs', async () => {
    ask('append', { records: ['a'] });
    await disk.release();
    ask('read', { from: 0 });
    await disk.release();
    expect(answers).toEqual([
      { id: 1, type: 'append.ok', offset: 7, epoch: 3 },
      { id: 1, type: 'read.ok', end: 1, records: [{ offset: 0, epoch: 1, value: 'old' }] },
    ]);
  });

  it('returns outcome_unknown for an append if the lease or the epoch ended during it', async () => {
    for (const later of [null, led(5)]) {
      served = led(3);
      ask('append', { records: ['a'] });
      served = later;
      await disk.release();
      expect(answers.pop()).toMatchObject({ type: 'error', error: { code: 'outcome_unknown' } });
    }
  });

  it('returns outcome_unknown for an append if the disk failed during it: the records may be there', async () => {
    const failed = new EvenkeelError('disk_failed', 'no space is left');
    served = Object.assign(led(3), { append: () => Promise.reject(failed) });
    ask('append', { records: ['a'] });
    await disk.release();
    expect(answers).toMatchObject([{ type: 'error', error: { code: 'outcome_unknown' } }]);
  });

  it.each([
    ['append', { records: [] }, 'invalid_argument'],
    ['append', { records: 'a' }, 'invalid_argument'],
    ['append', { records: ['a', 1] }, 'invalid_argument'],
    ['read', { from: -1 }, 'invalid_argument'],
    ['read', { from: 0.5 }, 'invalid_argument'],
    ['read', { limit: -1 }, 'invalid_argument'],
    ['read', { shardId: SHARD }, 'invalid_argument'],
    ['read', { shard: 7 }, 'invalid_argument'],
    ['read', { shard: undefined, shardId: 7 }, 'invalid_argument'],
    ['delete', {}, 'unknown_method'],
  ])('refuses %s %j with %s', async (type, fields, code) => {
    ask(type, fields);
    await disk.release();
    expect(answers).toMatchObject([{ id: 1, type: 'error', error: { code, retriable: false } }]);
  });

  it.each([
    [{}, 0, 1_000],
    [{ limit: 1_001 }, 0, 1_000],
    [{ from: 7, limit: 2 }, 7, 2],
    [{ limit: 0 }, undefined, 0],
    [{ from: 1_499 }, 1_499, 1],
    [{ from: 1_501 }, undefined, 0],
  ])('reads %j of 1,500 acknowledged records from %s on: %d records', async (fields, first, count) => {
    const read = async (_from: number, limit: number) => someRecords(limit, 1);
    served = Object.assign(led(3), { readableFrom: () => ({ until: 1_500, end: 1_500 }), read });
    ask('read', fields);
    await disk.release();
    const found = answers[0]?.['records'] as { offset: number }[];
    expect([answers[0]?.['end'], found[0]?.offset, found.length]).toEqual([1_500, first, count]);
  });

  it.each([
    [new EvenkeelError('too_few_in_sync', 'one copy'), 'too_few_in_sync'],
    [new Error('input/output error'), 'outcome_unknown'],
  ])('answers an append that fails with %s by %s', async (error, code) => {
    served = Object.assign(led(3), { append: () => Promise.reject(error) });
    ask('append', { records: ['a'] });
    await disk.release();
    expect(answers).toMatchObject([{ error: { code, retriable: true } }]);
  });

  it('answers a read that fails for an unknown reason as internal', async () => {
    served = Object.assign(led(3), { read: () => Promise.reject(new Error('broken')) });
    ask('read', {});
    await disk.release();
    expect(answers).toMatchObject([{ error: { code: 'internal' } }]);
  });

  it.each(['{', 'null', '{"type":"read"}', '{"id":1.5}'])('closes with 4002 after the frame %s', (frame) => {
    const connection = new ScriptedConnection();
    serveData(
      { idOf: (name) => name, serve: () => led(3), addLoad: () => {}, mayAcknowledge: () => true },
      connection,
    );
    connection.onMessage(frame);
    expect(connection.closedWith).toBe(4002);
  });

  it('returns no records that were read from disk while the lease or the epoch ended', async () => {
    for (const later of [null, led(5)]) {
      served = led(3);
      ask('read', { from: 0 });
      await setImmediate();
      served = later;
      await disk.release();
      expect(answers.pop()).toMatchObject({ type: 'error', error: { code: 'unavailable', retriable: true } });
    }
  });
});
