import { expect, it, vi } from 'vitest';
import { layout, reasons } from '../../../../placement/layout/index.ts';
import { InlinePlanner } from '../../../../src/control/index.ts';
import { about, brokersOf, Fixture } from './fixture.ts';

vi.mock('../../../../placement/layout/index.ts', { spy: true });

it('the explanation of a shard computes no layout, even if the cluster needs one', async () => {
  const f = new Fixture();
  f.importAll(brokersOf(4), 8, () => ['b00', 'b01', 'b02']);
  const explained = await new InlinePlanner(f.state).call('explain', about('stream:big/0'));
  expect(explained?.place[0]).toContain('b00 leads');
  expect(reasons).toHaveBeenCalledOnce();
  expect(layout).not.toHaveBeenCalled();
});
