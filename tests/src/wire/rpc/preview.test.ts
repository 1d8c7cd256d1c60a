import { afterEach, beforeEach, expect, it } from 'vitest';
import { takeSnapshot } from '../../../../src/control/planner/input.ts';
import { previewLayout } from '../../../../src/control/planner/preview.ts';
import { NO_REPORTS } from '../../../placement/support/rows.ts';
import { AdminNode } from '../../../support/fakes/admin-node.ts';

let admin: AdminNode;
beforeEach(async () => {
  admin = await AdminNode.start();
  const { harness } = admin.node;
  harness.register('b1', { labels: { disk: 'ssd' } });
  harness.register('b2');
  admin.node.serve('placement.price', async (intent) =>
    previewLayout(takeSnapshot(harness.state, 0), NO_REPORTS, intent),
  );
});
afterEach(() => admin.stop());

it.each([
  [true, { price: { conflicts: [{ rule: 'constraints', resource: 'stream:s' }] } }],
  [false, { error: { code: 'invalid_argument' } }],
])(
  'an HTTP caller that asks for a price with dryRun %s gets %j, and nothing is written',
  async (dryRun, answer) => {
    const resource = {
      name: 's',
      shards: 2,
      replicationFactor: 2,
      constraints: { brokers: { disk: 'ssd' } },
    };
    const response = await fetch(`${admin.url}/v1/resources`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ ...resource, dryRun, price: true }),
    });
    expect(await response.json()).toMatchObject(answer);
    expect(admin.node.harness.state.resources.size).toBe(0);
  },
);
