// Writes the software bill of materials (CycloneDX 1.5) from the lock file. `npm sbom --omit dev` leaves out every
// package that a development tool needs too, such as zod.
import { writeFileSync } from 'node:fs';
import { own, shipped } from './shipped.mjs';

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

const all = Object.entries(shipped).map(([path, entry]) =>
  component(path.split('node_modules/').at(-1), entry),
);
const bill = {
  bomFormat: 'CycloneDX',
  specVersion: '1.5',
  version: 1,
  metadata: { component: component(own.name, own) },
  components: [...new Map(all.map((each) => [each.purl, each])).values()],
};
writeFileSync(new URL('../dist/sbom.cdx.json', import.meta.url), `${JSON.stringify(bill, null, 2)}\n`);
