// The folder of a release. It is made and tested once, and every later step publishes from it and builds nothing.
import { createHash } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import type { Repository } from './repository.ts';
import { Refused } from './tools.ts';

const RECORD = 'release.json';
/** The folder has one image for each of these, as `image-NAME.tar`. */
export const ARCHITECTURES = ['amd64', 'arm64'] as const;

export interface Release extends Repository {
  readonly version: string;
  /** Whether all parts were packed, which is done only from a clean checkout of the tag. Other folders are for tests. */
  readonly isWhole: boolean;
  /** The SHA-512 of each file of the folder, in the form of npm's `integrity`. */
  readonly files: Readonly<Record<string, string>>;
}

function integrityOf(path: string): string {
  return `sha512-${createHash('sha512').update(readFileSync(path)).digest('base64')}`;
}

/** Records what the folder contains now. */
export function seal(folder: string, facts: Omit<Release, 'files'>): void {
  const names = readdirSync(folder, { withFileTypes: true }).flatMap((entry) =>
    entry.isFile() ? entry.name : [],
  );
  const files = Object.fromEntries(names.map((name) => [name, integrityOf(join(folder, name))]));
  const release: Release = { ...facts, files };
  writeFileSync(join(folder, RECORD), `${JSON.stringify(release, null, 2)}\n`);
}

export class ReleaseFolder {
  readonly release: Release;
  readonly #folder: string;

  /** @throws Refused if the folder was not made by `pack` */
  constructor(folder: string) {
    if (!existsSync(join(folder, RECORD)))
      throw new Refused(`${folder} has no ${RECORD}: run the step pack first`);
    this.release = JSON.parse(readFileSync(join(folder, RECORD), 'utf8')) as Release;
    this.#folder = folder;
  }

  /**
   * Returns the absolute path of a file.
   * @throws Refused unless it is the file that was packed
   */
  path(name: string): string {
    const path = resolve(this.#folder, name);
    if (!existsSync(path)) throw new Refused(`${path} is missing`);
    if (integrityOf(path) !== this.release.files[name])
      throw new Refused(`${path} is not the file that was packed`);
    return path;
  }
}
