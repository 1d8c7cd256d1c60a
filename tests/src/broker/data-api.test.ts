import { beforeEach, describe, expect, it } from 'vitest';
import { serveData } from '../../../src/broker/data-api.ts';
import type { LedShard } from '../../../src/broker/led-shard.ts';
import { EvenkeelError } from '../../../src/errors.ts';
import type { Connection } from '../../../src/platform/net.ts';

const SHARD = 'stream:orders/0';

/** Promises that the test resolves. */
class Held {
  readonly #waiting: (() => void)[] = [];

  wait<T>(value: T): Promise<T> {
    return new Promise((resolve) => this.#waiting.push(() => resolve(value)));
  }

  async release(): Promise<void> {
    for (const go of this.#waiting.splice(0)) go();
    for (let i = 0; i < 10; i++) await Promise.resolve();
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
      readableEnd: 1,
      append: () => disk.wait(7),
      log: { read: (from: number, limit: number) => disk.wait(records.slice(from, from + limit)) },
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
    serveData({ idOf: (name) => name, serve, mayAcknowledge: (one) => one === served }, connection);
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

  it('returns no records that were read from disk while the lease or the epoch ended', async () => {
    for (const later of [null, led(5)]) {
      served = led(3);
      ask('read', { from: 0 });
      served = later;
      await disk.release();
      expect(answers.pop()).toMatchObject({ type: 'error', error: { code: 'unavailable', retriable: true } });
    }
  });
});
