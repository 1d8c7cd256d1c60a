import { afterEach, beforeEach, expect, it } from 'vitest';
import { SCRAPED_CHECKS, type CheckName, type HealthCheck } from '../../../src/health/index.ts';
import { AdminNode } from '../../support/fakes/admin-node.ts';
import { NO_CONCERNS } from '../../support/fakes/hand-state.ts';

let admin: AdminNode;
beforeEach(async () => {
  admin = await AdminNode.start();
  admin.node.harness.register('b1');
  hasConcerns({});
});
afterEach(() => admin.stop());

function hasConcerns(concerns: object): void {
  admin.node.serve('cluster.concerns', async () => ({ ...NO_CONCERNS, ...concerns }));
}

function hasPeerWithHash(stateHash: string): void {
  const { node } = admin;
  const { appliedIndex, hashAt } = node.state;
  const status = {
    role: 'follower',
    term: 3,
    commitIndex: appliedIndex,
    appliedIndex,
    ready: true,
    version: null,
  };
  const unreachable = node.onAskMember;
  node.members = [...node.members, { id: 'n2', address: 'n2:1', directory: 'd2', voter: true }];
  node.onAskMember = async (id, service) =>
    service === 'node.status' ? { ...status, stateHash, hashAt } : unreachable(id, service);
}

function hasTwin(): void {
  const { state } = admin.node;
  Object.defineProperty(state, 'origin', { value: { ...state.origin, restore: { floor: 0 } } });
  admin.node.serve('node.twins', async () => [{ id: 'n2', address: 'n2:1' }]);
}

function hasExpiredToken(): void {
  const token = { name: 'last', role: 'admin', createdAtMs: 0, expiresAtMs: 1, lastUsedAtMs: null };
  Object.defineProperty(admin.node.state, 'tokens', { value: new Map([['last', token]]) });
}

async function failingInMetrics(): Promise<string[]> {
  const text = await (await fetch(`${admin.url}/metrics`)).text();
  return Array.from(
    text.matchAll(/^evenkeel_health_check_failing\{check="(\w+)".* 1$/gm),
    ([, name]) => name!,
  );
}

it.each<[string, CheckName[], () => void]>([
  ['members agree', [], () => hasPeerWithHash(admin.node.state.stateHash)],
  ['members differ', ['hashes'], () => hasPeerWithHash('other')],
  ['a second quorum runs', ['twins'], hasTwin],
  ['the last admin token has expired', ['tokens'], hasExpiredToken],
  ['a broker is spared', ['unresponsive'], () => hasConcerns({ spared: [{ broker: 'b1', why: 'alone' }] })],
  ['the planner hangs', ['placement'], () => hasConcerns({ planner: { forMs: 60_000, error: null } })],
])('if %s, the metrics and cluster health both fail the checks %j', async (_, failing, change) => {
  change();
  const { checks } = (await (await fetch(`${admin.url}/v1/cluster/health`)).json()) as {
    checks: HealthCheck[];
  };
  const failingInHealth = SCRAPED_CHECKS.filter((check) =>
    checks.some(({ name, ok }) => name === check && !ok),
  );
  expect([await failingInMetrics(), failingInHealth]).toEqual([failing, failing]);
});

it.each([
  ['follows another node', { leaderId: 'n2' }],
  ['has not caught up', { ready: false }],
])('the metrics of a node that %s show no failing check', async (_, status) => {
  hasExpiredToken();
  Object.assign(admin.node, status);
  expect(await failingInMetrics()).toEqual([]);
});
