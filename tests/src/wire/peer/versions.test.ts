import { expect, it } from 'vitest';
import { statingVersions, versionMismatch } from '../../../../src/wire/peer/versions.ts';

const mismatch = (bootId: string, clusterVersion: number) =>
  versionMismatch({ clusterId: 'c', memberId: 'n2', directoryId: 'd', bootId, bootCount: 1 }, clusterVersion);

it.each([
  ['0a1b', '1'],
  ['0a1b+v8-9', '8 to 9'],
])(
  'a member below the floor is refused with the way out, whatever the cluster is at: %s',
  (bootId, speaks) => {
    for (const clusterVersion of [1, 9, 10])
      expect(mismatch(bootId, clusterVersion)).toMatchObject({
        code: 'upgrade_required',
        message:
          `n2 speaks cluster version ${speaks}, and this node works only beside release 0.12.0 or later: ` +
          'stop all nodes, then start the new release on each (docs/guides/upgrade.md)',
      });
  },
);

it('a member of the previous release is let in only until the cluster has risen', () => {
  expect([mismatch('0a1b+v9-10', 1), mismatch('0a1b+v9-10', 10)]).toEqual([null, null]);
  expect(mismatch('0a1b+v9-10', 11)).toMatchObject({
    code: 'upgrade_required',
    message:
      'n2 speaks cluster version 9 to 10, but the cluster has risen to 11 and cannot go back: upgrade n2',
  });
});

it('a member of this or a later release is let in, also by one whose log is behind', () => {
  expect([mismatch(statingVersions('0a1b'), 2), mismatch('0a1b+v11-13', 1)]).toEqual([null, null]);
});

it('a member that shares no version with this release is refused', () => {
  expect(mismatch('0a1b+v90-91', 1)?.message).toContain('stop all nodes');
});
