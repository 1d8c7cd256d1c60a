import { expect, test } from 'vitest';
import { SnapshotWaiters } from '../../../raft/node/snapshots.ts';

test('who waits for a snapshot is answered by the first on disk that reaches so far', async () => {
  const snapshots = new SnapshotWaiters(3);
  const answers: string[] = [];
  for (const index of [3, 5, 6]) void snapshots.reach(index).then((at) => answers.push(`${index}: ${at}`));
  const settle = (): Promise<void> => new Promise((resolve) => void setImmediate(resolve));
  await settle();
  expect(answers).toEqual(['3: 3']);
  snapshots.written(5);
  await settle();
  expect(answers).toEqual(['3: 3', '5: 5']);
  snapshots.written(9);
  await settle();
  expect(answers).toEqual(['3: 3', '5: 5', '6: 9']);
});
