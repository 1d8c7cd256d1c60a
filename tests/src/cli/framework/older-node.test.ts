import { expect, it } from 'vitest';
import { blameOlderNode } from '../../../../src/cli/framework/older-node.ts';
import { AdminClient } from '../../../../src/client/index.ts';
import { VERSION } from '../../../../src/version.ts';
import { outcomeOf } from '../../../support/fakes/scripted-net.ts';
import { NodeForAdmins } from '../../../support/fakes/scripted-node.ts';

const bug = new TypeError('a field is missing');

async function blamed(member: object): Promise<unknown> {
  const node = new NodeForAdmins();
  node.always['cluster.status'] = { members: [{ id: 'n1', role: 'leader', ...member }] };
  const client = new AdminClient({ net: node.net, clock: node.clock, endpoints: ['n1:1'] });
  const outcome = outcomeOf(blameOlderNode(bug, client));
  await node.clock.advance(1_000);
  return outcome.now;
}

it.each([{}, { version: '0.1.0' }])(
  'an unreadable answer of a member with %j asks for an upgrade',
  async (member) => {
    expect(await blamed(member)).toMatchObject({
      code: 'upgrade_required',
      message: expect.stringContaining(`needs release ${VERSION} on n1`),
    });
  },
);

it.each([{ version: VERSION }, { version: '10.0.0' }, { role: 'unreachable', version: null }])(
  'a bug is not blamed on a member with %j',
  async (member) => expect(await blamed(member)).toBe(bug),
);
