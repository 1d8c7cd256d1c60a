import { expect, it, vi } from 'vitest';
import * as z from 'zod';
import { MAX_REPORT_SHARDS } from '../../../../src/command/index.ts';
import { REQUESTS } from '../../../../src/protocol/requests.ts';
import { ProtocolFault, readEnvelope, readRequest } from '../../../../src/wire/broker/requests.ts';
import { registration } from '../../../support/rows.ts';

const report = { shard: 'stream:r/0', generation: 3, leaderOffset: 7, followers: { b2: 5 } };
const resolve = { resource: 'stream:r', key: 'k' };

it.each([
  [
    'register',
    { clusterId: 'c', incarnation: null, broker: { id: 'b1', addresses: {}, weight: null } },
    { clusterId: 'c', incarnation: null, broker: registration('b1') },
  ],
  ['watch', { filter: null }, { fromRevision: null, broker: null }],
  [
    'report',
    { incarnation: 1, shards: [report] },
    { incarnation: 1, shards: [{ ...report, inSync: null, drained: false }] },
  ],
  ['resolve', { ...resolve, shard: null }, { ...resolve, shard: null, linearizable: false }],
  ['leave', { incarnation: 1 }, { incarnation: 1, drain: false }],
])(
  'the request %s gets defaults for fields that a broker leaves out or sends as null',
  (type, sent, read) => {
    expect(readRequest(type, { id: 1, type, ...sent, fieldOfALaterVersion: 1 })).toEqual({ type, ...read });
  },
);

it.each([
  ['register', { clusterId: 'c', broker: { id: 'b1', addresses: new Uint8Array(0) } }, 'addresses must be'],
  ['heartbeat', { incarnation: 2 ** 53 }, 'incarnation must be'],
  ['unwatch', {}, 'watchId must be'],
  ['watch', { filter: { broker: 1 } }, 'broker must be'],
  ['leave', { incarnation: 1, drain: 'yes' }, 'drain must be'],
  ['confirm', { incarnation: 1, shards: [null] }, 'shards[0] must be'],
  ['report', { incarnation: 1, shards: [{ ...report, inSync: [1] }] }, 'inSync must be'],
  ['report', { incarnation: 1, shards: [{ ...report, followers: { b2: -1 } }] }, 'b2 must be'],
  ['resolve', { ...resolve, consistency: 'strong' }, 'consistency must be'],
  ['resolve', { ...resolve, shard: 0 }, 'either a shard or a key'],
  ['resolve', { resource: 'stream:r' }, 'either a shard or a key'],
])('the request %s with %j is refused, and the error names the field', (type, fields, message) => {
  const error = { code: 'invalid_argument', message: expect.stringContaining(message) as string };
  expect(() => readRequest(type, fields)).toThrow(expect.objectContaining(error) as Error);
});

it('a request of an unknown type, or with too many shards, is refused', () => {
  const withCode = (code: string): Error => expect.objectContaining({ code }) as Error;
  const shards = Array.from({ length: MAX_REPORT_SHARDS + 1 }, () => report);
  expect(() => readRequest('constructor', {})).toThrow(withCode('unknown_method'));
  expect(() => readRequest('report', { incarnation: 1, shards })).toThrow(withCode('limit_exceeded'));
  expect(readRequest('report', { incarnation: 1, shards: shards.slice(1) })).toMatchObject({
    incarnation: 1,
  });
});

it('a frame without an integer id and a type is a protocol fault', () => {
  expect(readEnvelope({ id: 1, type: 'watch' })).toMatchObject({ id: 1, type: 'watch' });
  const malformed = [null, [], new Uint8Array(1), { type: 'watch' }, { id: 0.5, type: 'watch' }, { id: 1 }];
  for (const frame of malformed) expect(() => readEnvelope(frame)).toThrow(ProtocolFault);
});

const BROKER = { id: 'b1', addresses: {} };

it.each([
  ['register', { clusterId: 'c', incarnation: 0, lineage: 0, broker: registration('b1', { weight: 2 }) }],
  ['lastStart', { broker: 'b1', storeId: 's' }],
  ['report', { incarnation: 1, disk: 'slow', shards: [{ ...report, inSync: ['b1'], drained: true }] }],
  ['confirm', { incarnation: 2 ** 53 - 1, shards: [{ shard: 's/0', generation: 0 }] }],
  ['leave', { incarnation: 1, drain: false, leaseEnded: true }],
  ['leave', { incarnation: 1, drain: true }],
  ['shutdown', { incarnation: 1, step: 'stopping', timeoutMs: 20_000 }],
])('the request %s keeps every field of %j', (type, fields) => {
  expect(readRequest(type, fields)).toEqual({ type, ...fields });
});

it.each([
  ['register', { clusterId: 'c', lineage: -1, broker: BROKER }, 'lineage'],
  ['register', { clusterId: 'c', broker: { addresses: {} } }, 'id'],
  ['register', { clusterId: 'c', broker: { ...BROKER, labels: { rack: 1 } } }, 'rack'],
  ['register', { clusterId: 'c', broker: { ...BROKER, labels: { ['__proto__']: 'x' } } }, 'labels'],
  ['lastStart', { broker: 'b1' }, 'storeId'],
  ['watch', { fromRevision: -1 }, 'fromRevision'],
  ['report', { incarnation: 1, shards: {} }, 'shards'],
  ['report', { incarnation: 1, shards: [], disk: 'wet' }, 'disk'],
  ['report', { incarnation: 1, shards: [{ ...report, inSync: 'b1' }] }, 'inSync'],
  ['report', { incarnation: 1, shards: [{ ...report, leaderOffset: -1 }] }, 'leaderOffset'],
  ['report', { incarnation: 1, shards: [{ ...report, drained: 1 }] }, 'drained'],
  ['confirm', { incarnation: 1, shards: [{ shard: 's/0' }] }, 'generation'],
  ['leave', { incarnation: 1, drain: true, leaseEnded: true }, 'leaseEnded'],
  ['shutdown', { incarnation: 1, step: 'soon' }, 'step'],
])('the request %s with %j is refused for its %s', (type, fields, name) => {
  expect(() => readRequest(type, fields)).toThrow(`${name} must be`);
});

it('the length of every list and map is checked before its items', () => {
  const list = new Array(10_001).fill(null);
  const map = Object.fromEntries(list.entries());
  for (const [type, fields, place] of [
    ['confirm', { shards: list }, 'shards'],
    ['report', { shards: [{ inSync: list }] }, 'shards.0.inSync'],
    ['report', { shards: [{ followers: map }] }, 'shards.0.followers'],
    ['register', { broker: { labels: map } }, 'broker.labels'],
    ['register', { broker: { addresses: map } }, 'broker.addresses'],
  ] as const)
    expect(() => readRequest(type, fields)).toThrow(`the request: ${place} has 10001 items, at most 10000`);
});

it('a heartbeat loses the fields that are null, false, empty or unknown', () => {
  const counts = { ended: 1, failed: 0, receivedHops: 0 };
  const sent = {
    incarnation: 1,
    unserved: null,
    checking: false,
    links: { failing: [], reached: null },
    requests: { ...counts, neverReached: false, failedHops: [] },
    keyLoads: [{ resource: 'stream:r', loaded: { agoMs: 1, tookMs: 2, meanMs: 3 }, counts: {} }],
  };
  expect(readRequest('heartbeat', sent)).toStrictEqual({
    type: 'heartbeat',
    incarnation: 1,
    links: {},
    requests: counts,
    keyLoads: [{ resource: 'stream:r', loaded: { agoMs: 1, tookMs: 2 } }],
  });
});

it.each([
  ['stream:a/0', true],
  ['cache:a/b/c@12/999', true],
  ['stream:a/b/c/d/0', false],
  ['stream:a/01', false],
  ['stream:a', false],
  ['a/0', false],
])('%s counts as the id of a shard: %s', (id, isValid) => {
  const fields = { incarnation: 1, unsaved: { saving: [id], stuck: [], stuckKeys: 0 } };
  expect(REQUESTS.heartbeat.safeParse(fields).success).toBe(isValid);
});

it('the check of a request stops at its first wrong row', () => {
  const read = vi.fn<() => string>(() => 's/0');
  const shards = [{}, Object.defineProperty({}, 'shard', { get: read })];
  expect(() => readRequest('confirm', { incarnation: 1, shards })).toThrow(
    'shards[0].shard must be a string',
  );
  expect(read).not.toHaveBeenCalled();
});

it.each(Object.entries(REQUESTS))(
  'zod can compile the schema of %s, which keeps it cheap',
  (_type, schema) => {
    expect(() => z.compile(schema, { strict: true })).not.toThrow();
  },
);
