// The parts of the nightly suite. CONTRIBUTING.md says which part to run after a change.

export interface Part {
  readonly name: string;
  /** The part runs the long suite's files whose paths begin with one of these. The longest match of all parts wins. */
  readonly paths: readonly string[];
  /** The npm scripts that the part runs after its files. */
  readonly scripts: readonly string[];
}

/** Each part should take at most half an hour on two cores. Split one that outgrows that. */
export const PARTS: readonly Part[] = [
  { name: 'units', paths: ['tests/'], scripts: [] },
  { name: 'simulator', paths: ['tests/sim/'], scripts: [] },
  { name: 'planted', paths: [], scripts: ['sim:planted'] },
  { name: 'cluster', paths: ['tests/cluster/'], scripts: [] },
  {
    name: 'services',
    paths: ['tests/cluster/services/', 'tests/cluster/console/', 'tests/cluster/manual/'],
    scripts: [],
  },
  { name: 'upgrades', paths: ['tests/cluster/rolling/'], scripts: ['check:install'] },
];

/** Returns the name of the part that runs a test file. Every file under `tests/` has exactly one. */
export function partOfFile(file: string): string | undefined {
  return PARTS.flatMap(({ name, paths }) => paths.map((path) => ({ name, path })))
    .filter(({ path }) => file.startsWith(path))
    .sort((a, b) => b.path.length - a.path.length)[0]?.name;
}
