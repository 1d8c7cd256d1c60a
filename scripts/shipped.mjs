// The packages that ship, from the lock file. The audit and the bill of materials both cover exactly these.
import { readFileSync } from 'node:fs';

const read = (path) => JSON.parse(readFileSync(new URL(`../${path}`, import.meta.url), 'utf8'));

const { '': root, ...packages } = read('package-lock.json').packages;
/** Built into the console, so they ship even if nobody installs them. */
const inConsole = read('console/bundled.json');

/** The lock file's entry of evenkeel itself, with the console's packages among its dependencies. */
export const own = {
  name: root.name,
  version: root.version,
  license: root.license,
  dependencies: {
    ...Object.fromEntries(inConsole.map((name) => [name, root.devDependencies[name]])),
    ...root.dependencies,
  },
};

/** The other entries, by their paths. */
export const shipped = Object.fromEntries(
  Object.entries(packages)
    .filter(([path, { dev }]) => !dev || inConsole.includes(path.replace('node_modules/', '')))
    .map(([path, entry]) => [path, { ...entry, dev: false }]),
);
