import { beforeEach, describe, expect, it } from 'vitest';
import type { HealthCheck } from '../../../../../src/health/check.ts';
import { HandState, NO_CONCERNS } from '../../../../support/fakes/hand-state.ts';
import { Callers } from '../callers.ts';

const DISK = { freeBytes: 1_024, reserveBytes: 2_048, nearlyFull: false, syncMs: 3_000, slow: false };
let state: HandState;
let c: Callers;
/** What n2 answers, by service. */
let other: Record<string, object>;

beforeEach(() => {
  state = new HandState('b1');
  c = new Callers(state);
  const { node } = c;
  node.members = ['n1', 'n2'].map((id) => ({ id, address: `${id}:1`, directory: id, voter: true }));
  node.serve('cluster.concerns', async () => NO_CONCERNS);
  const status = { role: 'follower', term: 3, commitIndex: 9, appliedIndex: 9, ready: true, version: null };
  other = { 'node.status': { ...status, stateHash: 'other', hashAt: state.view.hashAt } };
  const unreachable = node.onAskMember;
  node.onAskMember = async (id, service) => (id === 'n2' && other[service]) || unreachable(id, service);
});

/** The failed checks, as `name: detail`. */
async function failures(): Promise<string[]> {
  const { healthy, checks } = await c.call<{ healthy: boolean; checks: HealthCheck[] }>('cluster.health');
  const failed = checks.filter(({ ok }) => !ok);
  expect(healthy).toBe(failed.length === 0);
  return failed.map(({ name, detail }) => `${name}: ${detail}`);
}

const says = (fields: object): unknown => Object.assign(other['node.status']!, fields);
const applies = (isMember: boolean): unknown =>
  (c.node.applicants = [{ id: 'n2', address: '', directory: '', isMember, waitingMs: 0 }]);
const fills = (percent: number): unknown =>
  Object.assign(c.node, { maxStateBytes: (100 * (state.view.bytes - state.view.history.bytes)) / percent });

describe('cluster.health', () => {
  it.each<[string, () => unknown]>([
    ['members differ only in how far they are', () => null],
    ['a new node waits to become a member', () => applies(false)],
    ['the state fills 80 % of its limit', () => fills(80)],
    ['a member is late now and then', () => (other['node.cpu'] = { latePart: 0.2, isShort: false })],
    ['disks are in order', () => (other['node.disk'] = DISK)],
  ])('passes if %s', async (_, change) => {
    change();
    expect(await failures()).toEqual([]);
  });

  it.each<[string, () => unknown]>([
    ['members: n2 is still catching up', () => says({ ready: false })],
    ['members: n2 cannot be reached at n2:1', () => [(other = {}), (c.node.members[1].voter = false)]],
    ['hashes: n2 has another state than a member at the same index 1', () => says({ appliedIndex: 1 })],
    [
      'hashes: n2 has another state than a member at the same mark 0',
      () => says({ hashAt: { index: 0, hash: 'x' } }),
    ],
    ['directories: n2 has lost its data directory', () => applies(true)],
    ['disks: n2 has 1', () => (other['node.disk'] = { ...DISK, nearlyFull: true })],
    ['disks: a sync of n2 took 3 s', () => (other['node.disk'] = { ...DISK, slow: true })],
    [
      'cpu: the nodes lack CPU: n2 runs late 75 %',
      () => (other['node.cpu'] = { latePart: 0.75, isShort: true }),
    ],
    ['stateSize: the state fills 81 %', () => fills(80.1)],
    ['certificates: n2: it ends soon', () => (other['node.keys'] = { problems: ['it ends soon'] })],
    ['placement: the Raft leader did not report on placement: nobody serves', () => c.node.services.clear()],
  ])('fails with "%s"', async (text, change) => {
    change();
    const lines = await failures();
    expect(lines).toEqual([expect.stringContaining(text)]);
    expect(lines[0]).toMatch(/ \(docs\/guides\/health\.md#\w+\)$/);
  });

  it('says what it found in the checks of the group that pass', async () => {
    fills(50);
    const { checks } = await c.call<{ checks: HealthCheck[] }>('cluster.health');
    expect(checks.slice(0, 7).map(({ detail }) => detail)).toEqual([
      'n1 leads term 3',
      'every member is ready',
      'every member has its data directory',
      'disks have free space and sync in time',
      'members have the same state at the same index',
      `the state fills 50 % of its ${c.node.maxStateBytes} bytes`,
      'every shard has a serving leader',
    ]);
  });

  it('does not count the history towards the size of the state', async () => {
    fills(80);
    Object.defineProperty(state.view.history, 'bytes', { value: 1_000_000 });
    expect(await failures()).toEqual([]);
  });

  it('does not hide a malformed answer of the Raft leader', async () => {
    c.node.serve('cluster.concerns', async () => ({}));
    await expect(failures()).rejects.toMatchObject({ code: 'internal' });
  });

  it('fails without a Raft leader', async () => {
    c.node.leaderId = null;
    expect((await failures())[0]).toContain('leader: no Raft leader in term 3');
  });

  it.each([
    ['knows of no Raft leader', null],
    ['still takes itself for the Raft leader', 'n1'],
  ])('does not judge shards and brokers if the node has no majority and %s', async (_, leaderId) => {
    other = {};
    c.node.leaderId = leaderId;
    applies(true);
    const { checks } = await c.call<{ checks: HealthCheck[] }>('cluster.health');
    const text = checks.map(({ detail }) => detail).join('\n');
    expect(checks[0]).toMatchObject({
      ok: false,
      detail: expect.stringMatching(/1 of 2 voters.*health\.md#leader/),
    });
    expect(checks.filter(({ ok, unknown }) => !ok && unknown).map(({ name }) => name)).toEqual([
      'leaders',
      'copies',
      'brokers',
      'moves',
      'paused',
      'placement',
    ]);
    expect(text).not.toMatch(/every shard|member replace/);
    expect(text).toContain('unknown for n2; otherwise disks have free space');
  });

  describe('with brokers in the zones a, b, b and c', () => {
    beforeEach(() => {
      for (const id of ['a1', 'b1', 'b2', 'c1']) state.broker(id, { zone: id[0] });
    });

    const place = (zonePolicy, replicas, fields = {}) => {
      state.stream('s', 1, { replicationFactor: 3, zonePolicy });
      state.shard('stream:s/0', replicas, fields);
    };

    it.each(['majority', 'zone'])('fails if a shard breaks the zone policy %s', async (policy) => {
      place(policy, ['b1', 'b2', 'c1']);
      expect(await failures()).toEqual([
        expect.stringContaining(
          `zones: 1 shard breaks the zone policy ${policy}: stream:s/0 has 2 of its 3 copies in zone b`,
        ),
      ]);
    });

    it.each([
      ['majority', 1],
      ['zone', 0],
      ['broker', 0],
    ])(
      'once zone a is lost and the copies are restored, the policy %s fails %i checks',
      async (policy, count) => {
        state.broker('a1', { zone: 'a', lifecycle: 'left' });
        state.policy({ zonePolicy: policy });
        place(null, ['b1', 'b2', 'c1']);
        expect((await failures()).filter((line) => line.startsWith('zones'))).toHaveLength(count);
      },
    );

    it('passes while a copy moves within its zone', async () => {
      const move = { role: 'follower', from: 'b1', to: 'b2', drops: 'b1', step: 'staged' };
      place('majority', ['a1', 'b1', 'c1', 'b2'], { move });
      expect(await failures()).toEqual([]);
    });
  });

  it('includes the constraints of resources', async () => {
    state.stream('s', 1, { constraints: { zones: ['nowhere'] } });
    expect((await failures()).at(-1)).toContain('constraints: stream:s needs 2 more live brokers');
  });

  it.each(['node.status', 'node.disk', 'node.cpu', 'node.keys'])(
    'does not hide a malformed answer to %s',
    async (service) => {
      other[service] = {};
      await expect(failures()).rejects.toMatchObject({ code: 'internal' });
    },
  );

  it.each([
    [10_000, 1_000],
    [300, 290],
  ])('with a deadline of %i ms waits %i ms for each other node', async (deadlineMs, timeoutMs) => {
    const [timeouts, { node }] = [new Set<unknown>(), c];
    for (const name of ['askMember', 'askLeader'] as const) {
      const ask = node[name].bind(node) as (...args: unknown[]) => Promise<never>;
      node[name] = (...args: unknown[]) => (timeouts.add(args.at(-1)), ask(...args));
    }
    await c.call('cluster.health', { deadlineMs });
    expect([...timeouts]).toEqual([timeoutMs]);
  });
});
