// What the bundles of the binary and of the client package have in common.
import { readdirSync, readFileSync } from 'node:fs';
import { join, sep } from 'node:path';

/** A `transform` that leaves out the optional native code of `ws`. */
export const WITHOUT_NATIVE_WS = {
  define: { 'process.env.WS_NO_BUFFER_UTIL': 'true', 'process.env.WS_NO_UTF_8_VALIDATE': 'true' },
};

/** A `resolve` that takes the ES modules of `jsonc-parser`. Its main file hides its calls of `require` from bundlers. */
export const WITH_JSONC_MODULES = { alias: { 'jsonc-parser': 'jsonc-parser/lib/esm/main.js' } };

/** Returns the text of a file with the licences of the packages that these chunks contain. */
export function licencesText(chunks) {
  return `${licences(chunks).join(`\n\n${'-'.repeat(80)}\n\n`)}\n`;
}

function licences(chunks) {
  const ids = chunks.flatMap(({ moduleIds = [] }) => moduleIds.map((id) => id.replaceAll(sep, '/')));
  const folders = new Set(ids.flatMap((id) => /^.*\/node_modules\/(?:@[^/]+\/)?[^/]+/.exec(id) ?? []));
  return [...folders]
    .sort((a, b) => (a < b ? -1 : 1))
    .map((folder) => {
      const { name, version, license } = JSON.parse(readFileSync(join(folder, 'package.json'), 'utf8'));
      const files = readdirSync(folder).filter((file) => /^(licen[cs]e|notice)/i.test(file));
      const texts = files.map((file) => readFileSync(join(folder, file), 'utf8').trim());
      return [`${name} ${version} (${license})`, ...texts].join('\n\n');
    });
}
