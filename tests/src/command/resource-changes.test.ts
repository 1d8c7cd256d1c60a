import { describe, expect, it } from 'vitest';
import type { Resource } from '../../../placement/index.ts';
import {
  MAX_RESOURCE_CHANGES,
  MAX_RESOURCES,
  resourceChanges,
  selectorProblem,
  selects,
  type Command,
  type ResourceCommand,
  type ResourcePatch,
} from '../../../src/command/index.ts';
import { countRules } from '../../../src/views/index.ts';
import { createSystemClock } from '../../../src/platform/clock.ts';
import { rulesChecks } from '../../../src/health/rules.ts';
import { replicated } from '../../support/rows.ts';
import { Harness } from '../apply/harness.ts';
import { drained } from '../../support/drained.ts';

const A = replicated('a', 2, { labels: { team: 'x' } });
const B = replicated('b', 8, { labels: { team: 'x', env: 'test' } });
const C = replicated('c', 1, { kind: 'cache' });
const ALL = { kind: null, selector: null };

const apply = (resources: Resource[], selector?: string): Command => ({
  type: 'applyResources',
  resources,
  prune: selector === undefined ? null : { kind: null, selector },
  unchangedSince: null,
});
const alterAll = (patch: ResourcePatch): Command => ({
  type: 'alterResources',
  selection: ALL,
  patch,
  unchangedSince: null,
});
const alter = (name: string, patch: ResourcePatch): Command => ({
  type: 'alterResource',
  kind: 'stream',
  name,
  expectedRevision: null,
  ...patch,
});

function start(): Harness {
  const h = new Harness();
  h.register('b1', { zone: 'east', labels: { disk: 'ssd' } });
  h.register('b2', { zone: 'west', labels: { disk: 'hdd' } });
  expect(h.ok(apply([A, B, C]))).toEqual({ created: 3, altered: 0, deleted: 0 });
  return h;
}

/** Returns the message of a command that must write nothing. */
function refusal(h: Harness, command: Command): string {
  const { revision } = h.state;
  const { code, message } = h.refused(command);
  expect(h.state.revision).toBe(revision);
  return `${code}: ${message}`;
}

describe('a selector', () => {
  it.each([
    ['team=x', 'ab'],
    ['team == x, env!=test', 'a'],
    ['env!=test', 'ac'],
    ['env', 'b'],
    ['!team', 'c'],
    ['team=', ''],
    ['constructor', ''],
  ])('%s selects "%s"', (selector, names) => {
    expect(selectorProblem(selector)).toBeNull();
    expect(
      [A, B, C]
        .filter(selects({ kind: null, selector }))
        .map(({ name }) => name)
        .join(''),
    ).toBe(names);
  });

  it.each(['', ' ', 'a=b,', '=x', '!a=b', 'a=b c=d', 'env in (a)', 'k'.repeat(1_025)])(
    'is refused: case %#',
    (selector) => {
      expect(refusal(start(), apply([], selector))).toMatch(/^invalid_argument: .*selector/);
    },
  );
});

describe('a command for many resources', () => {
  it('writes only those that differ', () => {
    const h = start();
    const { revision } = h.state;
    expect(
      h.ok(
        apply([
          { ...A, protected: false, constraints: null },
          { ...B, labels: { env: 'test', team: 'x' } },
        ]),
      ),
    ).toMatchObject({ altered: 0 });
    expect(h.ok(alterAll({ shards: 8 }))).toMatchObject({ altered: 2 });
    expect(h.state.resources.get('stream:b')?.revision).toBe(revision);
  });

  it('writes nothing if its last resource is refused, or all together pass a limit', () => {
    const h = start();
    h.ok(alter('b', { protected: true }));
    expect(refusal(h, alterAll({ shards: 4 }))).toContain('stream:b has 8 shards');
    expect(
      refusal(
        h,
        apply([
          { ...A, shards: 3 },
          { ...B, durable: false },
        ]),
      ),
    ).toContain('cannot change');
    expect(refusal(h, apply([{ ...A, shards: 3 }], 'team'))).toContain('stream:b is protected');
    expect(refusal(h, apply([A, A]))).toContain('listed twice');
    expect(refusal(h, apply(Array.from({ length: 10 }, (_, i) => replicated(`n${i}`, 100_000))))).toContain(
      '1000011 shards',
    );
  });

  it('changes at most 10,000', () => {
    const h = start();
    const many = Array.from({ length: MAX_RESOURCE_CHANGES }, (_, i) => replicated(`n${i}`, 1));
    expect(refusal(h, apply([...many, A]))).toContain('limit_exceeded');
    expect(refusal(h, apply(many, 'env'))).toContain('10001 resources would change');
    expect(h.ok(apply(many))).toMatchObject({ created: 10_000 });
  });

  it('resets what a list leaves out, but keeps protection and id, and prunes only what is selected', () => {
    const h = start();
    h.ok(alter('a', { protected: true, leaderZones: ['east'], labels: { old: '1' } }));
    h.ok({ type: 'renameResource', kind: 'stream', name: 'a', to: 'z', expectedRevision: null });
    expect(h.ok(apply([{ ...A, name: 'z' }], 'team=x'))).toEqual({ created: 0, altered: 1, deleted: 1 });
    expect(h.state.resources.get('stream:z')).toEqual({
      ...A,
      name: 'z',
      id: 'stream:a',
      protected: true,
      createdRevision: 3,
      revision: 6,
    });
    expect(h.state.resources.has('cache:c')).toBe(true);
    h.ok(apply([{ ...A, name: 'z', protected: false }]));
    expect(h.state.resources.get('stream:z')).not.toHaveProperty('protected');
  });

  it('deletes nothing that its dry run did not show, and has one effect if it is sent twice', () => {
    const h = start();
    const remove = (unchangedSince: number): Command => ({
      type: 'deleteResources',
      selection: { ...ALL, kind: 'stream' },
      unchangedSince,
    });
    h.create('late');
    expect(refusal(h, remove(h.state.revision - 1))).toContain('conflict: stream:late');
    const request = { ...(h.ok({ type: 'openSession' }) as { session: number }), n: 1 };
    const command = remove(h.state.revision);
    for (let n = 0; n < 2; n++) expect(h.do(command, request)).toMatchObject({ value: { deleted: 3 } });
  });
});

describe('constraints and leader zones', () => {
  const ssd = { disk: 'ssd' };

  it.each<[string, ResourcePatch]>([
    ['name no label and no zone', { constraints: { brokers: {} } }],
    ['an empty list of zones', { constraints: { zones: [] } }],
    ['both require and exclude the label disk=ssd', { constraints: { brokers: ssd, notBrokers: ssd } }],
    ['both require and exclude zone east', { constraints: { zones: ['east'], notZones: ['east'] } }],
    ['where the constraints allow no copy', { constraints: { notZones: ['east'] }, leaderZones: ['east'] }],
    ['zone east twice', { leaderZones: ['east', 'east'] }],
    ['at most 16', { leaderZones: Array.from({ length: 17 }, (_, i) => `z${i}`) }],
    ['must begin with a letter', { leaderZones: [''] }],
    ['at most 4096', { constraints: { notBrokers: { disk: 'x'.repeat(4_096) } } }],
    [
      'no broker has the label disk=sdd; brokers have disk=hdd, disk=ssd',
      { constraints: { brokers: { disk: 'sdd' } } },
    ],
    ['no broker has the label rack=7', { constraints: { notBrokers: { rack: '7' } } }],
    ['no broker has the zone north; brokers have east, west', { leaderZones: ['east', 'north'] }],
    ['no broker has the zone south', { constraints: { notZones: ['south'] } }],
    ['no broker meets all constraints', { constraints: { brokers: ssd, zones: ['west'] } }],
    ['zone west, where no broker meets', { constraints: { brokers: ssd }, leaderZones: ['west'] }],
  ])('are refused on every path: %s', (message, patch) => {
    const resource = { ...A, ...patch, name: 'new', labels: {} };
    for (const command of [
      alter('a', patch),
      alterAll(patch),
      apply([resource]),
      { type: 'createResource', resource } as const,
    ]) {
      expect(refusal(start(), command)).toContain(message);
    }
  });

  it('are not checked again when another setting changes, and null removes them', () => {
    const h = start();
    h.ok(alter('a', { constraints: { brokers: ssd } }));
    h.ok({ type: 'setPolicy', expectedRevision: null, patch: { leaderZones: ['east'] } });
    h.register('b1');
    h.ok(alter('a', { shards: 3 }));
    h.ok(alter('a', { constraints: null }));
    h.ok({ type: 'setPolicy', expectedRevision: null, patch: { leaderZones: null } });
    expect(h.state.resources.get('stream:a')).not.toHaveProperty('constraints');
    expect(h.state.policy).not.toHaveProperty('leaderZones');
  });

  it('show in health', async () => {
    const h = start();
    const health = async () =>
      rulesChecks(await countRules(h.state, createSystemClock()))
        .map(({ ok, detail }) => `${ok}: ${detail}`)
        .join();
    h.place({
      shard: 'stream:a/0',
      next: {
        leader: 'b2',
        replicas: ['b2'],
        inSync: ['b2'],
        state: 'assigning',
        failedMoves: 0,
        move: null,
      },
    });
    expect(await health()).toBe('');
    h.ok({ type: 'setPolicy', expectedRevision: null, patch: { leaderZones: ['east', 'west'] } });
    expect(await health()).toMatch(/^true: .*outside their first zone: 1$/);
    h.ok(alter('a', { constraints: { brokers: ssd }, replicationFactor: 2, leaderZones: [] }));
    expect(await health()).toMatch(/^false: stream:a needs 1 more live broker that .* alter it$/);
    h.ok(alter('a', { replicationFactor: 1 }));
    expect(await health()).toMatch(/^false: stream:a has 1 copy where/);
  });
});

it('a selection that fits nothing is not_found, and one that changes nothing ignores later writes', () => {
  const h = start();
  const selection = { kind: 'cache', selector: 'team' } as const;
  expect(refusal(h, { type: 'deleteResources', selection, unchangedSince: null })).toMatch(/^not_found/);
  expect(
    h.ok({ type: 'alterResources', selection: ALL, patch: { replicationFactor: 2 }, unchangedSince: 0 }),
  ).toMatchObject({ altered: 0 });
});

it('each resource of a list has its own rules checked against the brokers', () => {
  const zoned = (name: string, zone: string) => replicated(name, 1, { leaderZones: [zone] });
  expect(refusal(start(), apply([zoned('x', 'east'), zoned('y', 'north')]))).toContain('stream:y');
});

it('a cluster may have exactly the most resources, and one that is deleted makes room in the same command', () => {
  const { resources } = start().state;
  const isAccepted = (size: number, command: Command) => {
    const counted = Object.defineProperty(new Map(resources), 'size', { value: size });
    return Array.isArray(
      drained(
        resourceChanges(
          { resources: counted, brokers: new Map(), shardCount: 0 },
          command as ResourceCommand,
        ),
      ),
    );
  };
  const one = [replicated('new')];
  expect([
    isAccepted(MAX_RESOURCES - 1, apply(one)),
    isAccepted(MAX_RESOURCES, apply(one)),
    isAccepted(MAX_RESOURCES, apply(one, 'env')),
  ]).toEqual([true, false, true]);
});

it('a broker with fixed shards refuses more only from cluster version 10, which every member applies alike', () => {
  const h = start();
  h.register('b3', { labels: { 'evenkeel/fixed-shards': 'true' } });
  const { brokers, resources } = h.state;
  const more = alter('a', { shards: 3 }) as ResourceCommand;
  const at = (clusterVersion: number) =>
    drained(resourceChanges({ brokers, resources, shardCount: 11, clusterVersion }, more));
  expect(at(9)).toMatchObject([{ after: { shards: 3 } }]);
  expect(at(10)).toMatchObject({ code: 'refused' });
});
