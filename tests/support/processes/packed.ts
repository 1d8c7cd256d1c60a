import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

const ROOT = join(import.meta.dirname, '../../..');

/** A file of the tarball, as npm lists it. */
interface PackedFile {
  readonly path: string;
}

export interface Packed {
  readonly tarball: string;
  readonly files: readonly string[];
}

/** Packs what `npm test` has built. */
export function pack(directory: string): Packed {
  const args = ['pack', '--json', '--ignore-scripts', '--pack-destination', directory];
  const [packed] = JSON.parse(execFileSync('npm', args, { cwd: ROOT, encoding: 'utf8' })) as [
    { filename: string; files: PackedFile[] },
  ];
  return { tarball: join(directory, packed.filename), files: packed.files.map(({ path }) => path) };
}

/** The packages that npm installs with the tarball. */
export function dependencies(): string[] {
  const manifest = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8')) as {
    dependencies: Record<string, string>;
  };
  return Object.keys(manifest.dependencies);
}

/**
 * Makes a project with only the tarball and the named packages installed. Needs no registry, because it takes
 * the packages from this checkout.
 */
export function installed(directory: string, { tarball }: Packed, packages: readonly string[]): string {
  const modules = join(directory, 'node_modules');
  mkdirSync(join(modules, 'evenkeel'), { recursive: true });
  execFileSync('tar', ['-xzf', tarball, '--strip-components=1', '-C', join(modules, 'evenkeel')]);
  for (const name of packages) {
    mkdirSync(dirname(join(modules, name)), { recursive: true });
    symlinkSync(join(ROOT, 'node_modules', name), join(modules, name));
  }
  writeFileSync(join(directory, 'package.json'), '{ "type": "module", "private": true }\n');
  return directory;
}
