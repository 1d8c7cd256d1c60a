// Says which names in the sources of a built release are exports of its package.
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join, relative } from 'node:path';

/** The folders that the package is built from. */
export const SOURCE_FOLDERS = ['raft', 'placement', 'src'];

const load: (path: string) => Record<string, unknown> = createRequire(import.meta.url);

interface EntryPoint {
  /** What a program imports, such as `evenkeel/client`. */
  readonly specifier: string;
  readonly file: string;
}

export class PackageExports {
  readonly #release: string;
  readonly #entries: readonly EntryPoint[];

  /** @param release the folder of a built release */
  constructor(release: string) {
    const { name, exports } = JSON.parse(readFileSync(join(release, 'package.json'), 'utf8')) as {
      name: string;
      exports: Record<string, string | { default: string }>;
    };
    this.#release = release;
    this.#entries = Object.entries(exports).flatMap(([path, target]) =>
      typeof target === 'string'
        ? []
        : { specifier: name + path.slice(1), file: join(release, target.default) },
    );
  }

  isSource(file: string): boolean {
    return SOURCE_FOLDERS.includes(relative(this.#release, file).split('/')[0]!);
  }

  /**
   * Returns the entry point that exports a name of a source file, or `undefined` if the name is private.
   * @param name `*` stands for the whole module.
   */
  specifierOf(source: string, name: string): string | undefined {
    const built = join(this.#release, 'dist', relative(this.#release, source).replace(/\.ts$/, '.js'));
    // The values are compared, because a private function may have the name of an exported one.
    const exportsIt = ({ file }: EntryPoint): boolean =>
      file === built || (name in load(file) && load(file)[name] === load(built)[name]);
    return this.#entries.find(exportsIt)?.specifier;
  }
}
