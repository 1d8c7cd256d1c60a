import { expect, it } from 'vitest';
import { verdictRefusal, type Cause, type LayoutHeader } from '../../../../placement/model/index.ts';
import { layoutHeader } from '../../../support/rows.ts';
import { pending } from '../../support/scene.ts';

it.each<[string, Partial<LayoutHeader> | null, Cause['event'], number | null, string | null]>([
  ['the layout that stands', {}, 'in_sync_changed', 5, null],
  ['whichever layout stands', {}, 'in_sync_changed', null, null],
  ['no layout', null, 'in_sync_changed', 5, 'no layout yet'],
  ['an earlier layout', {}, 'in_sync_changed', 4, 'layout 5 has replaced layout 4'],
  ['a later layout', {}, 'in_sync_changed', 6, 'there is no layout 6 yet'],
  ['an outdated layout', {}, 'broker_joined', 5, 'about to replace layout 5'],
  ['a discarded layout', { discarded: true }, 'in_sync_changed', 5, 'was discarded'],
])("the answer to an operator's verdict on %s", (_, fields, event, id, refusal) => {
  const layout = fields && layoutHeader({ id: 5, ...fields });
  expect(verdictRefusal({ layout, events: [pending(event)] }, id)).toEqual(
    refusal && expect.stringContaining(refusal),
  );
});
