import { expect, it } from 'vitest';
import { RecordStore } from '../../../../../src/broker/store/record-store.ts';
import { Comparisons } from '../../../../../src/client/kit/copy/comparisons.ts';
import { SyncTimes } from '../../../../../src/platform/disk/sync-times.ts';
import { ManualStore } from '../../../../support/fakes/manual-disk.ts';
import { logsOf } from '../../../../support/fakes/shard-logs.ts';
import { VirtualClock } from '../../../../support/fakes/virtual-clock.ts';

/** `3a` is the record `a` of epoch 3. */
async function logOf(records: string) {
  const log = await logsOf(await RecordStore.open(new ManualStore())).openShard('s/0', 1);
  await log.append(
    records
      .split(' ')
      .map(([epoch, ...text]) => ({ epoch: Number(epoch), payload: Buffer.from(text.join('')) })),
  );
  return log;
}

async function verdictOf(leader: string, copy: string, { hasDigest = true } = {}) {
  const [own, other] = [await logOf(leader), await logOf(copy)];
  const { end } = other;
  const digest = hasDigest ? (await other.digestsBefore(end))?.digest : undefined;
  const request = { broker: 'b2', incarnation: 1, end, lastEpoch: other.epochBefore(end), digest, send() {} };
  return new Promise((resolve, reject) =>
    new Comparisons(own, new SyncTimes(new VirtualClock()), reject).compare(request, resolve),
  );
}

const SAME_TAIL = Array.from({ length: 40 }, () => '3z').join(' ');

it.each([
  ['a beginning of the log', '1a 3b 3c', '1a 3b', 'continues'],
  ['the whole log', '1a 3b 3c', '1a 3b 3c', 'continues'],
  ['a shorter log with other records at the same epoch', '1a 3b 3c', '1a 3x', 'differs'],
  ['as many records, at the same epoch', '1a 3b', '1a 3x', 'differs'],
  ['the same bytes, split otherwise', '3ab 3c', '3a 3bc', 'differs'],
  ['a log whose epoch began otherwise, long ago', `1a 3b ${SAME_TAIL}`, `1a 3x ${SAME_TAIL}`, 'differs'],
  ['a longer log of an earlier epoch', '1a 3b', '1a 1x 1y', 'parts'],
])('a leader judges %s by its content', async (_what, leader, copy, kind) => {
  expect(await verdictOf(leader, copy)).toMatchObject({ kind });
});

it('a copy of release 0.3.0 sends no digest, and is judged by its epoch', async () => {
  expect(await verdictOf('1a 3b 3c', '1a 3b', { hasDigest: false })).toEqual({ kind: 'continues' });
  expect(await verdictOf('1a 3b', '1a 1x', { hasDigest: false })).toEqual({ kind: 'parts', to: 1 });
});
