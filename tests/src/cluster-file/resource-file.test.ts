import { expect, it } from 'vitest';
import { parseResourceFile } from '../../../src/cluster-file/index.ts';

const HEAD = '# streams\nresources:\n  - name: a\n    shards: 2\n';

it.each([
  ['YAML', `${HEAD}  - { name: b, shards: 2 }`],
  ['YAML from Windows', `\uFEFF${HEAD}  - { name: b, shards: 2 }\n`.replaceAll('\n', '\r\n')],
  ['several documents', `---\n${HEAD}---\n${HEAD.replace(': a', ': b')}---\n`],
  [
    'a block of anchors',
    'x-base: &base { shards: 2 }\nresources:\n- { <<: *base, name: a }\n- { <<: *base, name: b }',
  ],
  ['empty labels and a choice in capitals', `${HEAD}    labels:\n  - { name: b, shards: 2, kind: Stream }`],
  [
    'JSON with a comma at the end',
    '{"resources": [{"name": "a", "shards": 2}, {"name": "b", "shards": 2},]}',
  ],
  [
    'the form of `resource list`',
    'command: resource list\nrevision: 3\nitems:\n- { name: a, shards: 2, resourceRevision: 1 }\n- { name: b, id: c, shards: 2, resourceRevision: 2 }',
  ],
  ['anchors', 'resources:\n  - &a { name: a, shards: 2 }\n  - { <<: *a, name: b }'],
  [
    'JSON with tabs',
    JSON.stringify({ version: 1, resources: ['a', 'b'].map((name) => ({ name, shards: 2 })) }, null, '\t'),
  ],
])('reads a list of resources in %s', (_form, text) => {
  const defaults = { kind: 'stream', durable: true, labels: {} };
  expect(parseResourceFile(text, 'f').resources.map(({ resource }) => resource)).toEqual(
    ['a', 'b'].map((name) => ({ name, shards: 2, ...defaults })),
  );
});

it.each([
  ['f:6: resources[1]: "shard" is not a known key', `${HEAD}  - name: b\n    shard: 1`],
  ['f:5: resources[1].shards: is missing', `${HEAD}  - name: b`],
  ['f:6: resources[0].labels.v: must be text: put it in quotes', `${HEAD}    labels:\n      v: 1.10`],
  ['f:5: resources[0].protected:', `${HEAD}    protected: maybe`],
  ['f:6: resources[0].constraints: "disk" is not a known key', `${HEAD}    constraints:\n      disk: ssd`],
  ['f:5: not valid YAML: an object has the key "shards" twice', `${HEAD}    shards: 3`],
  ['f:5: not valid YAML: tab characters must not be used', `${HEAD}\tdurable: true`],
  ['f:5: not valid YAML: unidentified alias "none"', `${HEAD}    labels: *none`],
  ['f:8: resource a: replicationFactor 17', `${HEAD}---\n${HEAD}    replicationFactor: 17`],
  ['f:1: write `resources:`', '- name: a'],
  ['f:1: resources:', 'resources:\n'],
  ['f: the file is empty', '# nothing\n---\n'],
  [
    'f:5: resources[0]: "replication_factor" is not a known key: did you mean replicationFactor?',
    `${HEAD}    replication_factor: 2`,
  ],
  ['"partitions" is not a known key: did you mean shards?', `${HEAD}    partitions: 2`],
  ['"colour" is not a known key: the keys are kind, name, shards', `${HEAD}    colour: 2`],
  ['f:1: "resource" is not a known key: did you mean resources?', 'resource: []'],
  ['f:5: not valid YAML: an object has the key "__proto__"', `${HEAD}    labels: { __proto__: x }`],
  ['f:5: not valid YAML: a key must be text', `${HEAD}    labels: {{ .Values.labels }}`],
  ['f:1: this is a cluster file', 'brokers: []\nresources: []'],
  ['f:1: values are nested more than 64 deep', '['.repeat(1_000_000)],
  ['at most 10000', `resources: [${'0,'.repeat(10_001)}]`],
])('refuses a list of resources with %s', (message, text) => {
  expect(() => parseResourceFile(text, 'f')).toThrow(message);
});

it('keeps the keys of labels as they are typed', () => {
  const [listed] = parseResourceFile(
    `${HEAD}    labels: { 1.10: a, 007: b, 0x1F: c, True: d, ~: e }`,
    'f',
  ).resources!;
  expect(listed?.resource.labels).toEqual({ '1.10': 'a', '007': 'b', '0x1F': 'c', True: 'd', '~': 'e' });
});
