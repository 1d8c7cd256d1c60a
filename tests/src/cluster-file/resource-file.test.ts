import { expect, it } from 'vitest';
import { parseResourceFile } from '../../../src/cluster-file/index.ts';

const HEAD = '# streams\nresources:\n  - name: a\n    shards: 2\n';

it.each([
  ['YAML', `${HEAD}  - { name: b, shards: 2 }`],
  ['YAML from Windows', `\uFEFF${HEAD}  - { name: b, shards: 2 }\n`.replaceAll('\n', '\r\n')],
  ['several documents', `---\n${HEAD}---\n${HEAD.replace(': a', ': b')}---\n`],
  ['anchors', 'resources:\n  - &a { name: a, shards: 2 }\n  - { <<: *a, name: b }'],
  [
    'JSON with tabs',
    JSON.stringify({ version: 1, resources: ['a', 'b'].map((name) => ({ name, shards: 2 })) }, null, '\t'),
  ],
])('reads a list of resources in %s', async (_form, text) => {
  const defaults = { kind: 'stream', replicationFactor: 1, durable: true, zonePolicy: null, labels: {} };
  expect((await parseResourceFile(text, 'f')).map(({ resource }) => resource)).toEqual(
    ['a', 'b'].map((name) => ({ name, shards: 2, ...defaults })),
  );
});

it.each([
  ['f:6: resources[1]: "shard" is not a known key', `${HEAD}  - name: b\n    shard: 1`],
  ['f:5: resources[1].shards: is missing', `${HEAD}  - name: b`],
  ['f:6: resources[0].labels.v: must be text: put it in quotes', `${HEAD}    labels:\n      v: 1.10`],
  ['f:5: resources[0].protected:', `${HEAD}    protected: no`],
  ['f:6: resources[0].constraints: "disk" is not a known key', `${HEAD}    constraints:\n      disk: ssd`],
  ['f:5: not valid YAML: Map keys must be unique', `${HEAD}    shards: 3`],
  ['f:5: not valid YAML: Tabs', `${HEAD}\tdurable: true`],
  ['not valid YAML: Unresolved alias', `${HEAD}    labels: *none`],
  ['f:8: resource a: replicationFactor 17', `${HEAD}---\n${HEAD}    replicationFactor: 17`],
  ['f:1: write `resources:`', '- name: a'],
  ['f:1: resources:', 'resources:\n'],
  ['f: the file is empty', '# nothing\n---\n'],
  ['f: the file is not UTF-8', Buffer.from(HEAD, 'utf16le').toString()],
])('refuses a list of resources with %s', async (message, text) => {
  await expect(parseResourceFile(text, 'f')).rejects.toThrow(message);
});
