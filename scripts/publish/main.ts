// Packs and publishes a release (docs/internals/releasing.md). It imports no package, so Node runs it without an install.
import { ReleaseFolder } from './files.ts';
import { pack, PARTS, type Part } from './pack.ts';
import { findRepository } from './repository.ts';
import { TARGETS } from './targets.ts';
import { Refused } from './tools.ts';

const USAGE = `usage:
  pack FOLDER [${Object.keys(PARTS).join('|')} …]  makes the files of a release, by default all
  push FOLDER [${Object.keys(TARGETS).join('|')} …]       publishes them, by default all`;

/** Returns the named keys of the table, or all of them if none is named. */
function chosen<Key extends string>(table: Record<Key, unknown>, names: readonly string[]): Key[] {
  if (names.some((name) => !Object.hasOwn(table, name))) throw new Refused(USAGE);
  return (names.length === 0 ? Object.keys(table) : names) as Key[];
}

const [step, folder, ...names] = process.argv.slice(2);
try {
  if (folder === undefined) throw new Refused(USAGE);
  // npm keeps `--dry-run` for itself unless `--` comes first. Only its own commands would obey it.
  if (process.env['npm_config_dry_run'] === 'true')
    throw new Refused('this script has no dry run, so it has done nothing');
  if (step === 'pack') pack(folder, chosen<Part>(PARTS, names), findRepository(process.env));
  else if (step === 'push')
    for (const name of chosen(TARGETS, names)) TARGETS[name](new ReleaseFolder(folder));
  else throw new Refused(USAGE);
} catch (error) {
  if (!(error instanceof Refused)) throw error;
  console.error(error.message);
  process.exitCode = 1;
}
