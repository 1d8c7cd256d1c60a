import { expect, it } from 'vitest';
import { putBack } from '../../../../../src/cli/commands/broker/put-back.ts';
import { EvenkeelError } from '../../../../../src/errors.ts';

const numbered = (count: number, from = 0) => Array.from({ length: count }, (_, i) => `record ${from + i}`);

function kept(values: readonly (string | Buffer)[]) {
  const records = values.map((value) => ({ epoch: 1, payload: Buffer.from(value) }));
  return { end: records.length, read: async (from, limit) => records.slice(from, from + limit) };
}

/** A shard that has the first records of the copy, and goes on at epoch 2. */
function shardWith(common: readonly string[], later: readonly string[]) {
  const values = [...common, ...later];
  const shard = {
    values,
    appendsLeft: Infinity,
    read: async (from) => ({
      records: values
        .slice(from, from + 700)
        .map((value, i) => ({ offset: from + i, epoch: from + i < common.length ? 1 : 2, value })),
    }),
    async append(records) {
      expect(records.length).toBeLessThanOrEqual(1_000);
      expect(Buffer.byteLength(JSON.stringify(records))).toBeLessThan(2 ** 20);
      if (shard.appendsLeft-- <= 0) throw new EvenkeelError('unavailable', 'the leader has changed');
      values.push(...records);
    },
  };
  return shard;
}

it('appends what the shard lacks, in order, and nothing a second time', async () => {
  const [log, shard] = [kept(numbered(2_510)), shardWith(numbered(10), ['new'])];
  expect(await putBack(log, undefined, shard)).toEqual({ from: 10, found: 0, appended: 2_500 });
  expect(await putBack(log, undefined, shard)).toEqual({ from: 10, found: 2_500, appended: 0 });
  expect(shard.values).toEqual([...numbered(10), 'new', ...numbered(2_500, 10)]);
});

it('goes on where a failed run has stopped, although others have written since', async () => {
  const [log, shard] = [kept(numbered(2_500)), shardWith([], [])];
  shard.appendsLeft = 1;
  await expect(putBack(log, undefined, shard)).rejects.toThrow(
    '1000 records were appended. Run the command again',
  );
  shard.values.push('other');
  shard.appendsLeft = Infinity;
  expect(await putBack(log, undefined, shard)).toEqual({ from: 0, found: 1_000, appended: 1_500 });
  expect(shard.values).toEqual([...numbered(1_000), 'other', ...numbered(1_500, 1_000)]);
});

it('appends from a given offset whatever the shard has', async () => {
  const shard = shardWith(['a', 'b'], []);
  await putBack(kept(['a', 'b']), 1, shard);
  expect(shard.values).toEqual(['a', 'b', 'b']);
});

it('splits large records over several requests', async () => {
  const values = ['a', 'b', 'c'].map((letter) => `${letter}${'"'.repeat(200_000)}`);
  const shard = shardWith([], []);
  await putBack(kept(values), undefined, shard);
  expect(shard.values).toEqual(values);
});

it('appends nothing if a record is not text', async () => {
  const shard = shardWith([], []);
  await expect(putBack(kept([...numbered(1_500), Buffer.of(0xff)]), undefined, shard)).rejects.toThrow(
    'offset 1500 is not UTF-8',
  );
  expect(shard.values).toEqual([]);
});
