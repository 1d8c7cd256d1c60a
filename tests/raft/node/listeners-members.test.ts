import { expect, test } from 'vitest';
import { encodeConfiguration, type Transport } from '../../../raft/index.ts';
import { RaftLog } from '../../../raft/core/log.ts';
import { TransportMembers } from '../../../raft/node/listeners.ts';
import { EMPTY_DISK } from '../support/disk.ts';
import { FIVE, THREE } from '../support/one-core.ts';

test('the transport is told once of each configuration, and once more when that is committed', () => {
  const told: unknown[] = [];
  const configure: Transport['configure'] = ({ voters }, { index, isCommitted }) =>
    void told.push([voters.length, index, isCommitted]);
  const members = new TransportMembers({ configure } as Transport);
  const log = new RaftLog(EMPTY_DISK, THREE);
  const change = (index: number) =>
    log.append([{ index, term: 1, kind: 'config', data: encodeConfiguration(FIVE) }]);
  for (const step of [
    () => {},
    () => change(1),
    () => change(2),
    () => log.commitTo(1),
    () => log.commitTo(2),
  ]) {
    step();
    members.update(log);
    members.update(log);
  }
  expect(told).toEqual([
    [3, 0, true],
    [5, 1, false],
    [5, 2, false],
    [5, 2, true],
  ]);
});
