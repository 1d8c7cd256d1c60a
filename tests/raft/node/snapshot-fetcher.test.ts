import { expect, test } from 'vitest';
import { checkedLimits, type Snapshot } from '../../../raft/index.ts';
import { SnapshotFetcher } from '../../../raft/node/snapshot-fetcher.ts';
import { wholeSnapshot } from '../../support/snapshot-data.ts';
import { HeldStorage } from '../support/node-cluster.ts';
import { flush, Gate } from '../support/outcome.ts';

/** Six chunks of two bytes, but the last has one. */
const DATA = Uint8Array.from({ length: 11 }, (_, at) => at);
const SENT = wholeSnapshot(9, 1, DATA);

async function fetching() {
  const storage = new HeldStorage();
  await storage.load();
  const requests: {
    text: string;
    offset: number;
    answer(chunk: Uint8Array | null): void;
    lose(error: Error): void;
  }[] = [];
  const log = { isBehind: true };
  const ends: unknown[] = [];
  const fetcher = new SnapshotFetcher({
    storage,
    transport: {
      fetchChunk: (peer, { meta }, offset) =>
        new Promise(
          (answer, lose) =>
            void requests.push({ text: `${peer} ${meta.index}:${offset}`, offset, answer, lose }),
        ),
    },
    limits: checkedLimits({ snapshotChunkBytes: 2, snapshotIdleMs: 5_000 }),
    isNeeded: () => log.isBehind,
    onFetched: ({ meta }) => ends.push(meta.index),
    onFailed: (error) => ends.push(error),
  });
  const offer = (from = 'a', snapshot: Snapshot = SENT): Promise<void> => (
    fetcher.fetch({ from, snapshot }),
    flush()
  );
  /** Replies to the oldest requests. */
  const answer = async (count: number, data = DATA): Promise<void> => {
    for (let left = count; left > 0; left--) {
      const request = requests.shift();
      request?.answer(data.subarray(request.offset, request.offset + 2));
      await flush();
    }
  };
  const open = (): string[] => requests.map(({ text }) => text);
  const storedBytes = async (): Promise<number> => (await storage.receiveSnapshot(SENT)).offset;
  await offer();
  return { fetcher, storage, requests, log, ends, offer, answer, open, storedBytes };
}

test('a snapshot is fetched four chunks at a time, never past its end, and reported once', async () => {
  const { answer, open, ends } = await fetching();
  expect(open()).toEqual(['a 9:0', 'a 9:2', 'a 9:4', 'a 9:6']);
  await answer(1);
  expect(open()).toEqual(['a 9:2', 'a 9:4', 'a 9:6', 'a 9:8']);
  await answer(4);
  expect([open(), ends]).toEqual([['a 9:10'], []]);
  await answer(1);
  expect([open(), ends]).toEqual([[], [9]]);
});

test.each([
  ['the same snapshot from the same peer changes nothing', 'a', 9, undefined],
  ['an older snapshot from the same peer changes nothing', 'a', 8, undefined],
  ['a newer snapshot starts over', 'a', 10, 'a 10:0'],
  ['the same snapshot from another peer continues there', 'c', 9, 'c 9:2'],
])('during a transfer, an offer of %s', async (_, from, index, next) => {
  const { offer, answer, open } = await fetching();
  await answer(1);
  await offer(from, wholeSnapshot(index, 1, DATA));
  expect(open()[4]).toBe(next);
});

test('a late chunk from a peer that was given up is not stored, and does not end the next transfer', async () => {
  const { offer, answer, storedBytes, ends } = await fetching();
  await offer('c');
  await answer(4);
  expect(await storedBytes()).toBe(0);
  await answer(6);
  expect(ends).toEqual([9]);
});

test('the next transfer begins behind a chunk that the last one was still storing', async () => {
  const { storage, offer, answer, open } = await fetching();
  const disk = new Gate();
  disk.close();
  storage.beforeChunk = () => disk.pass();
  await answer(1);
  await offer('c');
  await disk.open();
  expect(open().slice(3)).toEqual(['c 9:2', 'c 9:4', 'c 9:6', 'c 9:8']);
});

test.each([
  ['is lost', 2, 'a 9:2'],
  ['no longer has the snapshot', 0, 'a 9:0'],
  ['sends what the log has meanwhile', 0, 'a 9:0'],
])(
  'a transfer whose peer %s ends with %i bytes stored, and the next offer is taken',
  async (how, bytes, next) => {
    const { requests, log, offer, answer, open, storedBytes, ends } = await fetching();
    await answer(1);
    if (how === 'is lost') requests[0]?.lose(new Error('the socket closed'));
    if (how === 'no longer has the snapshot') requests[0]?.answer(null);
    log.isBehind = how !== 'sends what the log has meanwhile';
    await answer(4);
    expect([open(), ends, await storedBytes()]).toEqual([[], [], bytes]);
    await offer();
    expect(open()[0]).toBe(next);
  },
);

test('data with a wrong checksum are not reported, and the next offer is taken', async () => {
  const { offer, answer, open, ends } = await fetching();
  await answer(6, DATA.toReversed());
  await offer();
  expect([ends, open()[0]]).toEqual([[], 'a 9:0']);
});

test('a peer is given up exactly the idle time after its offer or its last chunk', async () => {
  const { fetcher, offer, answer, requests, open } = await fetching();
  const isGivenUpAt = async (nowMs: number): Promise<boolean> => {
    const before = requests.length;
    fetcher.observe(nowMs);
    await offer();
    return open().length > before;
  };
  expect(await isGivenUpAt(4_999)).toBe(false);
  await answer(1);
  expect([await isGivenUpAt(9_998), await isGivenUpAt(9_999)]).toEqual([false, true]);
  expect([await isGivenUpAt(14_998), await isGivenUpAt(14_999)]).toEqual([false, true]);
});

test('a transfer that is stopped before it has begun asks for nothing', async () => {
  const { fetcher, open } = await fetching();
  fetcher.fetch({ from: 'c', snapshot: SENT });
  fetcher.stop();
  await flush();
  expect(open()).toHaveLength(4);
});

test('a snapshot that ends with a whole chunk is not asked for beyond it', async () => {
  const { offer, open } = await fetching();
  await offer('c', wholeSnapshot(9, 1, DATA.subarray(0, 4)));
  expect(open().slice(4)).toEqual(['c 9:0', 'c 9:2']);
});
