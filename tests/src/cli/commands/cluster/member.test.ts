import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { EvenkeelError } from '../../../../../src/errors.ts';
import type { NodeStatus } from '../../../../../src/node/index.ts';
import { AdminNode } from '../../../../support/fakes/admin-node.ts';
import { runCli, type CliRun } from '../../../../support/worlds/cli.ts';

let admin: AdminNode;
beforeEach(async () => {
  admin = await AdminNode.start();
});
afterEach(() => admin.stop());

const run = (line: string): Promise<CliRun> => runCli([...line.split(' '), '--endpoints', admin.address]);
const N4 = { id: 'n4', address: '10.0.0.4:7501', directory: 'd4' };

describe('evenkeel member', () => {
  it('list shows the nodes that wait, and what to run', async () => {
    admin.node.applicants = [
      { ...N4, isMember: false, waitingMs: 5 },
      { id: 'n1', address: '10.0.0.1:7501', directory: 'd9', isMember: true, waitingMs: 5 },
    ];
    const { out } = await run('member list');
    expect(out).toContain('n4 at 10.0.0.4:7501 waits to become a member: run `evenkeel member add n4`\n');
    expect(out).toContain('waits with an empty data directory: run `evenkeel member replace n1`\n');
    const health = await run('cluster health');
    expect(health.out).toContain('[-] directories: n1 has lost its data directory: run `evenkeel member');
  });

  it('add --wait waits for the node to run, and then until it votes', async () => {
    const asked: unknown[] = [];
    admin.node.serve('member.change', async (change) => {
      asked.push(change);
      if (asked.length === 1) throw new EvenkeelError('not_found', 'n4 does not run yet');
      admin.node.members = [...admin.node.members, { ...N4, voter: false }];
      return { id: 'n4', changed: true, warning: '4 voters survive no more failures than 3' };
    });
    const own: NodeStatus = await admin.node.askMember('n1', 'node.status', {});
    let polls = 0;
    admin.node.onAskMember = async () => {
      polls += 1;
      if (polls === 1) admin.node.members = admin.node.members.map((each) => ({ ...each, voter: true }));
      return { ...own, role: 'learner', ready: polls > 1, appliedIndex: polls };
    };
    const { code, note } = await run('member add n4 --promote --wait');
    expect(code).toBe(0);
    expect(asked[1]).toMatchObject({ action: 'add', id: 'n4', address: null, promote: true });
    expect(note.split('\n')).toEqual([
      'waiting until n4 has caught up and votes',
      'waiting: n4 does not run yet',
      'added n4, to become a voter',
      'warning: 4 voters survive no more failures than 3',
      expect.stringMatching(/^n4 has applied 1 of \d+ entries$/),
      'n4 has caught up and votes',
      '',
    ]);
  });

  it('add --wait is not misled by a node that has not heard of the change yet', async () => {
    admin.node.serve('member.change', async () => {
      admin.node.onBarrier = async () => {
        admin.node.members = [...admin.node.members, { ...N4, voter: false }];
      };
      return { id: 'n4', changed: true, warning: null };
    });
    const own: NodeStatus = await admin.node.askMember('n1', 'node.status', {});
    admin.node.onAskMember = async () => ({ ...own, role: 'learner' });
    expect(await run('member add n4 --wait')).toMatchObject({
      code: 0,
      note: expect.stringContaining('n4 has caught up\n'),
    });
  });

  it('passes on a refusal, with its exit code', async () => {
    admin.node.serve('member.change', async () => {
      throw new EvenkeelError('refused', 'n3 was removed');
    });
    expect(await run('member promote n3')).toMatchObject({
      code: 4,
      note: 'error: n3 was removed (refused)\n',
    });
    expect((await run('member update n3')).code).toBe(2);
  });
});
