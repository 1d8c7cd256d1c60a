// Checks that the searches which readers make most find their guide or their error first, in the index of the built site.
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import MiniSearch from 'minisearch';
import { ROOT } from './pages.mjs';
import { MINI_SEARCH } from './search.mjs';

const FIRST_HITS = {
  backup: /guides\/backup/,
  throttle: /guides\/(kafka-runs|rebalancing)/,
  TLS: /guides\/secure/,
  'add a node': /guides\/deploy/,
  no_leader: /reference\/errors.*#no_leader$/,
  wrong_cluster: /reference\/errors.*#wrong_cluster$/,
  corrupt: /reference\/errors.*#corrupt$/,
};

const chunks = join(ROOT, 'dist-site', 'assets', 'chunks');
const file = readdirSync(chunks).find((name) => name.startsWith('@localSearchIndex'));
const { default: json } = await import(pathToFileURL(join(chunks, file)).href);
// These are the options of VitePress's search box.
const index = MiniSearch.loadJSON(json, {
  fields: ['title', 'titles', 'text'],
  storeFields: ['title', 'titles'],
  searchOptions: {
    fuzzy: 0.2,
    prefix: true,
    boost: { title: 4, text: 2, titles: 1 },
    ...MINI_SEARCH.searchOptions,
  },
  ...MINI_SEARCH.options,
});
for (const [query, wanted] of Object.entries(FIRST_HITS)) {
  const hits = index
    .search(query)
    .slice(0, 3)
    .map(({ id }) => id);
  const isRight = wanted.test(hits[0]);
  console.log(`${isRight ? 'ok' : 'WRONG'} "${query}": ${hits.join(', ')}`);
  if (!isRight) process.exitCode = 1;
}
