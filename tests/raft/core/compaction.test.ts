import { describe, expect, test } from 'vitest';
import { CoreCluster } from '../support/core-cluster.ts';
import { has, OneCore } from '../support/one-core.ts';

/** Whether a follower that has missed `missed` entries of 10 bytes is offered a snapshot of about `size` bytes. */
function getsSnapshot({ missed, size }: { missed: number; size: number }): boolean {
  const cluster = new CoreCluster(['a', 'b', 'c'], { limits: { trailingBytes: 400 } });
  const write = (count: number): void => {
    cluster.propose('a', ...Array.from({ length: count }, () => 'x'.repeat(10)));
    cluster.run(300);
  };
  cluster.elect('a');
  // This cluster's snapshots have one byte for each entry.
  write(size - missed);
  cluster.crash('c');
  write(missed);
  cluster.compact('a');
  cluster.restart('c');
  cluster.act('a', (core) => core.peerUp('c', 'boot2'));
  cluster.run(500);
  expect(cluster.core('c').log.lastIndex).toBe(cluster.core('a').log.lastIndex);
  return cluster.sent.some(({ type }) => type === 'snapshot');
}

describe('a follower behind a snapshot', () => {
  test.each([
    ['gets a few entries, however small the snapshot is', 9, 30, false],
    ['gets the snapshot if that is smaller than the entries', 20, 30, true],
    ['gets the entries if they are smaller than the snapshot', 20, 300, false],
    ['gets the snapshot if the entries exceed `trailingBytes`', 50, 900, true],
  ])('%s', (_, missed, size, expected) => {
    expect(getsSnapshot({ missed, size })).toBe(expected);
  });
});

test('a snapshot has the members at its index, not those of a change that may still be undone', () => {
  const { core } = OneCore.leader();
  core.proposeConfiguration([{ type: 'remove', id: 'c' }]);
  expect(core.log.configuration.voters).toEqual(['a', 'b']);
  expect(core.snapshotAt(core.log.commitIndex).configuration.voters).toEqual(['a', 'b', 'c']);
});

test.each([
  ['keeps the entries that a follower lacks, while it replies', { entries: 5, silentMs: 0 }, 3],
  ['drops them once the follower is silent', { entries: 5, silentMs: 1_000 }, 8],
  ['drops them if they exceed the bound in bytes', { entries: 11, silentMs: 0 }, 14],
])('a compaction %s', (_, { entries, silentMs }, firstIndex) => {
  const b = OneCore.leader({ limits: { trailingEntries: 0, trailingBytes: 400 } });
  const last = 2 + entries;
  b.core.propose(Array.from({ length: entries }, () => new Uint8Array(10)));
  for (let ms = 0; ms <= silentMs; ms += 100) {
    b.tick(100);
    b.hear('a', has(last));
  }
  b.core.compact({ meta: b.core.snapshotAt(last), bytes: 1, crc: 0 });
  expect(b.core.log.firstIndex).toBe(firstIndex);
});
