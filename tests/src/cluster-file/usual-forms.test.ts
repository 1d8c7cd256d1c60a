import { expect, test } from 'vitest';
import { toYaml } from '../../../src/cli/framework/output/yaml.ts';
import { parseClusterFile, parseEvents, readClusterFile } from '../../../src/cluster-file/index.ts';

const FILE = readClusterFile({
  version: 1,
  brokers: [{ id: 'b1', zone: 'no' }],
  resources: [{ kind: 'cache', name: '007', shards: 2 }],
  policy: { restoreAfterMs: 90_000, zonePolicy: 'zone' },
});

test.each([
  ['the YAML of an export', toYaml(FILE)],
  ['an answer over HTTP', JSON.stringify({ revision: 7, term: 1, leaderId: 'n1', cluster: FILE })],
  [
    'an answer of JSON-RPC',
    JSON.stringify({ jsonrpc: '2.0', id: 1, result: { revision: 7, cluster: FILE } }),
  ],
  [
    'YAML as people write it',
    `x-policy: &policy { restoreAfterMs: 1m30s, zonePolicy: Zone }
version: '1'
brokers:
- { id: b1, zone: no, lifecycle: LIVE, drain: off, x-note: old }
resources:
- kind: Cache
  name: '007'
  shards: "2"
  durable: Yes
  labels:
assignments:
policy: *policy`,
  ],
])('a cluster file may be %s', (_form, text) => {
  expect(parseClusterFile(text)).toEqual(FILE);
});

test("the caller's value is not changed", () => {
  const policy = Object.freeze({ restoreAfterMs: '90s', zonePolicy: 'zone' });
  expect(readClusterFile(Object.freeze({ ...FILE, $schema: 'x', policy }))).toEqual(FILE);
});

test.each([
  [{ policy: { restoreAfterMs: 'soon' } }, 'policy.restoreAfterMs: must be a duration such as "5m"'],
  [{ policy: { restoreAfter: '5m' } }, 'did you mean restoreAfterMs?'],
  [{ brokers: [{ id: 1 }] }, 'brokers[0].id: must be text: put it in quotes'],
  [{ brokers: [{ id: 'b1', weight: '1,5' }] }, 'brokers[0].weight: must be a whole number'],
  [{ policy: { loadTolerance: 0.05 } }, 'policy.loadTolerance: must be a whole number, not 0.05'],
  [{ policy: { loadTolerance: -1 } }, 'policy.loadTolerance: must be at least 0, not -1'],
  [{ assignments: [{ load: 1e13 }] }, 'load: must be at most 1,000,000,000,000, not 10000000000000'],
  [{ resources: null }, 'resources: has no value'],
  [{ version: undefined, error: { code: 'unauthenticated' } }, 'has the error of a failed call'],
])('%j is refused', (change, message) => {
  expect(() => parseClusterFile(JSON.stringify({ ...FILE, ...change }))).toThrow(message);
});

test('events may be YAML, with durations', () => {
  const text = '- maintenance: { id: b1, forMs: 10m }\n- cancelAll:\n  afterMs: 5s\n- placement: Approve';
  expect(parseEvents(text, 'f')).toMatchObject([
    { action: { type: 'setMode', forMs: 600_000 } },
    { action: { type: 'cancelAll', scope: 'all' }, afterMs: 5_000 },
    { action: { type: 'placement', verb: 'approve' } },
  ]);
  expect(() => parseEvents('- { down: b1, after_ms: 5 }', 'f')).toThrow('did you mean afterMs?');
});
