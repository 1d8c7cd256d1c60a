// Writes the software bill of materials (CycloneDX 1.5) from the lock file. `npm sbom --omit dev` leaves out every
// package that a development tool needs too, such as zod.
import { readFileSync, writeFileSync } from 'node:fs';

const lock = JSON.parse(readFileSync(new URL('../package-lock.json', import.meta.url), 'utf8'));
const { '': own, ...packages } = lock.packages;

function component(name, { version, license, integrity, optional }) {
  const digest = /sha512-(\S+)/.exec(integrity ?? '')?.[1];
  return {
    type: 'library',
    name,
    version,
    scope: optional ? 'optional' : 'required',
    purl: `pkg:npm/${name.replace('@', '%40')}@${version}`,
    licenses: license && [{ expression: license }],
    hashes: digest && [{ alg: 'SHA-512', content: Buffer.from(digest, 'base64').toString('hex') }],
  };
}

/** Built into the console, so they ship even if nobody installs them. */
const inConsole = JSON.parse(readFileSync(new URL('../console/bundled.json', import.meta.url), 'utf8'));

const shipped = Object.entries(packages)
  .filter(([path, { dev }]) => !dev || inConsole.includes(path.replace('node_modules/', '')))
  .map(([path, entry]) => component(path.split('node_modules/').at(-1), entry));
const bill = {
  bomFormat: 'CycloneDX',
  specVersion: '1.5',
  version: 1,
  metadata: { component: component(own.name, own) },
  components: [...new Map(shipped.map((each) => [each.purl, each])).values()],
};
writeFileSync(new URL('../dist/sbom.cdx.json', import.meta.url), `${JSON.stringify(bill, null, 2)}\n`);
