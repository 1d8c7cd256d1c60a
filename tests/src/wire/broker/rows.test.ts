import { expect, it } from 'vitest';
import { MAX_KEPT_COUNTER } from '../../../../src/command/index.ts';
import type { StateView } from '../../../../src/state/index.ts';
import { watchedAssignment, watchedChange } from '../../../../src/wire/broker/rows.ts';
import { assignment, assignmentRow } from '../../../support/rows.ts';

const RENAMED = assignmentRow('stream:new/2', ['b1'], { resourceId: 'stream:old' });
const STATE = {
  keysById: new Map([['stream:old', 'stream:new']]),
  resources: new Map([['stream:new', { id: 'stream:old', createdRevision: 8, revision: 9, minInSync: 2 }]]),
} as unknown as StateView;

it('a broker sees a renamed shard by its id, with its name and the settings of its resource', () => {
  const shown = { shard: 'stream:old/2', name: 'stream:new/2', resourceRevision: 8, minInSync: 2 };
  expect(watchedAssignment(RENAMED, STATE)).toMatchObject(shown);
  const removal = watchedChange({ kind: 'removed', shard: RENAMED.shard, previous: RENAMED }, STATE);
  expect(removal).toEqual({ kind: 'removed', shard: 'stream:old/2' });
});

it('a broker does not take the row of a deleted resource for one of the resource that has its name now', () => {
  const shown = watchedAssignment(assignmentRow('stream:new/0', ['b1']), STATE);
  expect(shown).toEqual({ ...assignment('stream:new/0', ['b1']), resourceRevision: null });
});

it('a broker sees where its leader has resumed only in that epoch, and only if the end is known', () => {
  const seen = (epoch: number, end: number) =>
    watchedAssignment({ ...RENAMED, epoch, resumed: { epoch: 7, lastEpoch: 3, end } }, STATE).resumedAt;
  expect([seen(7, 40), seen(8, 40), seen(7, MAX_KEPT_COUNTER)]).toEqual([
    { lastEpoch: 3, end: 40 },
    undefined,
    undefined,
  ]);
});
