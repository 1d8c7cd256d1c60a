import { expect, it } from 'vitest';
import { statingVersions, versionMismatch } from '../../../../src/wire/peer/versions.ts';

const mismatch = (bootId: string, clusterVersion: number) =>
  versionMismatch({ clusterId: 'c', memberId: 'n2', directoryId: 'd', bootId, bootCount: 1 }, clusterVersion);

it('a member that states no versions is let in only until the cluster has risen', () => {
  expect(mismatch('0a1b', 1)).toBeNull();
  expect(mismatch('0a1b', 2)).toMatchObject({
    code: 'upgrade_required',
    message: 'n2 speaks cluster version 1, but the cluster has risen to 2 and cannot go back: upgrade n2',
  });
});

it('a member of this or a later release is let in, also by one whose log is behind', () => {
  expect([mismatch(statingVersions('0a1b'), 2), mismatch('0a1b+v2-3', 1)]).toEqual([null, null]);
});

it('a member that shares no version with this release is refused', () => {
  expect(mismatch('0a1b+v90-91', 1)?.message).toContain('a release between the two');
});
