import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { AdminNode } from '../../../../support/fakes/admin-node.ts';
import { runCli } from '../../../../support/worlds/cli.ts';
import { importedBroker, replicated } from '../../../../support/rows.ts';
import { importOf } from '../../../apply/harness.ts';

let admin: AdminNode;
beforeAll(async () => {
  admin = await AdminNode.start();
  const brokers = ['b1', 'b2', 'east-1'].map((id) => importedBroker(id));
  const resources = [replicated('orders', 12), replicated('kv', 1, { kind: 'cache' })];
  for (const command of importOf({ brokers, resources, assignments: [] })) admin.node.harness.ok(command);
});
afterAll(() => admin.stop());

async function candidates(line: string, endpoints = admin.address): Promise<string> {
  const { out } = await runCli(['__complete', '--', ...line.split(' ')], {
    env: { EVENKEEL_ENDPOINTS: endpoints },
  });
  return out.replace(/\t.*/g, '').trim().replaceAll('\n', ' ');
}

describe('completion', () => {
  it.each([
    ['pla', 'placement plan'],
    ['_', ''],
    ['placement res', 'resume'],
    ['broker drain b1 --w', '--wait --wait-timeout'],
    ['broker drain ', 'b1 b2 east-1'],
    ['-o json broker describe b', 'b1 b2'],
    ['broker drain --timeout 5s e', 'east-1'],
    ['move start orders/1 --to=e', '--to=east-1'],
    ['move start orders/1 --role ', 'leader follower'],
    ['broker ls -o ', 'table wide json yaml name'],
    ['raft transfer ', 'n1'],
    ['resource show ', 'cache:kv orders'],
    ['resource show stream:', 'stream:orders'],
    ['cache delete ', 'kv'],
    ['stream create ', ''],
    ['shard show ', 'cache:kv/ orders/'],
    ['shard show orders/1', 'orders/1 orders/10 orders/11'],
    ['placement policy paused=true resto', 'restoreAfter='],
    ['placement policy zonePolicy=m', 'zonePolicy=majority'],
    ['serve --initial-cluster-state ', 'new existing'],
    ['serve --log-level w', 'warn'],
    ['plan -f ', ':files'],
    ['doctor ', ':directories'],
    ['completion ', 'bash zsh fish'],
  ])('of "%s" offers "%s"', async (line, expected) => {
    expect(await candidates(line)).toBe(expected);
  });

  it('asks the cluster that the line names, and offers nothing without a cluster', async () => {
    expect(await candidates(`--endpoints ${admin.url} broker show e`, '127.0.0.1:1')).toBe('east-1');
    expect(await candidates('broker show e', '127.0.0.1:1')).toBe('');
  });
});
