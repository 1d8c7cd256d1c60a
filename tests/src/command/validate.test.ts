import { expect, it } from 'vitest';
import {
  DEFAULT_POLICY,
  MAX_COUNTER,
  type BrokerRegistration,
  type Override,
  type Broker,
  type Policy,
  type Resource,
} from '../../../placement/model/index.ts';
import { commandProblem, type Command, type ResourcePatch } from '../../../src/command/index.ts';
import { aimAt } from '../../placement/support/scene.ts';
import { broker, decided, registration, resource } from '../../support/rows.ts';
import { Harness, importOf } from '../apply/harness.ts';

const many = <T>(count: number, item: T): T[] => new Array<T>(count).fill(item);
const register = (fields: Partial<BrokerRegistration>): Command => ({
  type: 'registerBroker',
  broker: registration('b1', fields),
});
const create = (fields: Partial<Resource>): Command => ({
  type: 'createResource',
  resource: resource('s', 1, fields),
});
const alter = (patch: ResourcePatch): Command => ({
  type: 'alterResource',
  kind: 'stream',
  name: 's',
  expectedRevision: null,
  ...patch,
});
const override = (change: Override): Command => ({ type: 'overrideBroker', broker: 'b1', change });
const pause = (forMs: number, reason = ''): Command => ({
  type: 'setPause',
  scope: 'broker',
  name: 'b1',
  forMs,
  reason,
});
const setPolicy = (patch: Partial<Policy>): Command => ({ type: 'setPolicy', expectedRevision: null, patch });
const select = (type: 'alterResources' | 'deleteResources', selector: string) =>
  ({ type, selection: { kind: null, selector }, patch: {}, unchangedSince: null }) as Command;
const part = (rows: Parameters<typeof importOf>[0]) => importOf(rows)[0];
const FROM = { broker: 'b1', incarnation: 1 };
const ROW = new Harness().row({ next: decided(['b1']) });
const REPORTED = { shard: 'stream:s/0', generation: 1, inSync: null, drained: false };
const labelsOf = (bytes: number) => ({ a: 'x'.repeat(bytes - '{"a":""}'.length) });

it.each<[string, number, (n: number) => Command]>([
  [
    'addresses of a broker',
    16,
    (n) => register({ addresses: Object.fromEntries(many(n, 0).map((_, i) => [`a${i}`, 'h:1'])) }),
  ],
  ['bytes of an address', 256, (n) => register({ addresses: { a: `é${'x'.repeat(n - 2)}` } })],
  ['bytes of a store id', 128, (n) => register({ storeId: `é${'x'.repeat(n - 2)}` })],
  ['starts of a store', MAX_COUNTER, (starts) => register({ storeId: 's', starts })],
  ['copies on a broker', 1_000_000, (maxShards) => register({ maxShards })],
  ['weight of an override', 1_000, (weight) => override({ weight })],
  ['bytes of labels', 4_096, (n) => create({ labels: labelsOf(n) })],
  ['bytes of required labels', 4_096, (n) => create({ constraints: { brokers: labelsOf(n) } })],
  ['copies of a new resource', 16, (replicationFactor) => create({ replicationFactor })],
  ['copies of an altered resource', 16, (replicationFactor) => alter({ replicationFactor })],
  ['shards of an altered resource', 100_000, (shards) => alter({ shards })],
  ['minInSync of three copies', 3, (minInSync) => create({ replicationFactor: 3, minInSync })],
  ['leader zones of the policy', 16, (n) => setPolicy({ leaderZones: many(n, 0).map((_, i) => `z${i}`) })],
  ['characters of a selector', 1_024, (n) => select('deleteResources', 'k'.repeat(n))],
  [
    'resources to apply',
    10_000,
    (n) => ({ type: 'applyResources', resources: many(n, resource('s')), prune: null, unchangedSince: null }),
  ],
  ['rows of a placement', 500, (n) => ({ type: 'placement', rows: many(n, ROW) })],
  [
    'aims of a layout entry',
    500,
    (n) => ({
      type: 'layout',
      part: 0,
      aims: many(n, { shard: 'stream:s/0', ...aimAt(['b1']) }),
      last: null,
    }),
  ],
  ['shards of a report', 10_000, (n) => ({ type: 'report', ...FROM, shards: many(n, REPORTED) })],
  ['shards of a confirm', 10_000, (n) => ({ type: 'confirm', ...FROM, shards: many(n, REPORTED) })],
  [
    'silent brokers beside one that is down',
    4_096,
    (n) => ({ type: 'setLifecycle', ...FROM, lifecycle: 'down', silentSinceMs: 0, unheard: many(n, 'b') }),
  ],
  [
    'silent brokers beside an evicted one',
    4_096,
    (n) => ({ type: 'evictBroker', broker: 'b1', unresponsive: null, force: false, unheard: many(n, 'b') }),
  ],
  ['used tokens', 500, (n) => ({ type: 'useTokens', ids: many(n, 't'), atMs: 0 })],
  ['ms of a pause', 365 * 86_400_000, (forMs) => pause(forMs)],
  ['bytes of the reason for a pause', 256, (n) => pause(1, 'x'.repeat(n))],
  ['parts of an import', 10_000, (parts) => importOf({}, { parts })[1]],
  [
    'slots of an imported policy',
    1_000,
    (maxConcurrentMoves) => importOf({}, { policy: { ...DEFAULT_POLICY, maxConcurrentMoves } })[1],
  ],
  [
    'bytes of the reason for an imported mode',
    256,
    (n) => part({ brokers: [broker('b1', { cordon: { untilMs: 1, reason: 'x'.repeat(n) } })] }),
  ],
  [
    'weight that an imported broker registered with',
    1_000,
    (weight) => part({ brokers: [broker('b1', { registered: { weight } })] }),
  ],
  [
    'shards of an imported resource',
    100_000,
    (shards) => part({ resources: [resource('r'), resource('s', shards)] }),
  ],
])('the limit on the %s is exactly %d', (_, limit, command) => {
  expect(commandProblem(command(limit))).toBeNull();
  expect(commandProblem(command(limit + 1))).not.toBeNull();
});

it.each<[string, Command]>([
  ['address name "a b"', register({ addresses: { 'a b': 'h:1' } })],
  ['address a takes 0 bytes', register({ addresses: { a: '' } })],
  ['nothing to change', override({ unset: [] })],
  ['weight is both set and unset', override({ weight: 2, unset: ['zone', 'weight'] })],
  ['zone "a b"', override({ zone: 'a b' })],
  ['control character', override({ labels: { a: '\n' } })],
  ['not a valid selector', select('alterResources', '=')],
  ['zone "a b"', part({ brokers: [broker('b1', { registered: { zone: 'a b' } })] })],
  ['send its storeId too', part({ brokers: [{ ...broker('b1'), starts: 1 } as Broker] })],
  ['constraints.zones has zone a twice', create({ constraints: { zones: ['a', 'a'] } })],
  ['constraints.notZones has zone a twice', create({ constraints: { notZones: ['a', 'a'] } })],
  ['an empty list of zones', create({ constraints: { notZones: [] } })],
  [
    'zone b, where the constraints allow no copy',
    create({ constraints: { zones: ['a'] }, leaderZones: ['b'] }),
  ],
  [
    'token name "a b"',
    {
      type: 'createToken',
      token: {
        id: 'i',
        name: 'a b',
        role: '',
        verifier: '',
        bootstrap: false,
        createdBy: '',
        createdAtMs: 0,
        expiresAtMs: null,
      },
    },
  ],
])('a command is invalid in any state: %s', (message, command) => {
  expect(commandProblem(command)?.message).toContain(message);
});

it('the smallest settings are valid, and so is one label that is required with one value and excluded with another', () => {
  const commands = [
    register({ storeId: 's', starts: 1, addresses: { a: 'h' }, maxShards: 0 }),
    override({ unset: ['zone'] }),
    create({ constraints: { brokers: { a: '1' }, notBrokers: { a: '2' } } }),
  ];
  expect(commands.map((command) => commandProblem(command))).toEqual([null, null, null]);
});
