import { expect, it } from 'vitest';
import { assignmentWithId, ClusterState, resourceWithId } from '../../../../src/state/index.ts';
import { assignmentRow, resource } from '../../../support/rows.ts';

it('an id finds its resource and shards under any name, and a name that is not an id finds nothing', () => {
  const state = new ClusterState();
  for (const row of [resource('new', 1, { id: 'stream:old' }), resource('plain')]) {
    state.putResource({ ...row, createdRevision: 1 });
    state.putAssignment(assignmentRow(`stream:${row.name}/0`, ['b1']));
  }
  const ids = ['stream:old', 'stream:plain', 'stream:new', 'stream:none'];
  expect(ids.map((id) => resourceWithId(state, id)?.name)).toEqual(['new', 'plain', undefined, undefined]);
  expect(ids.map((id) => assignmentWithId(state, `${id}/0`)?.shard)).toEqual([
    'stream:new/0',
    'stream:plain/0',
    undefined,
    undefined,
  ]);
  expect(assignmentWithId(state, 'stream:old/00')).toBeUndefined();
});
