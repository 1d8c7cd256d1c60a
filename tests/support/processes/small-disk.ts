import { execFileSync } from 'node:child_process';
import { closeSync, mkdirSync, openSync, rmSync, writeSync } from 'node:fs';
import { join } from 'node:path';

const BALLAST = 'ballast';

/** A small file system of its own, in memory. */
export class SmallDisk {
  readonly #path: string;

  private constructor(path: string) {
    this.#path = path;
  }

  /** Mounts one at the path. Returns null if this user may not mount. */
  static mount(path: string, mebibytes: number): SmallDisk | null {
    mkdirSync(path, { recursive: true });
    try {
      execFileSync('mount', ['-t', 'tmpfs', '-o', `size=${mebibytes}m`, 'tmpfs', path], { stdio: 'ignore' });
      return new SmallDisk(path);
    } catch {
      return null;
    }
  }

  /** Fills all free space. */
  fill(): void {
    const file = openSync(join(this.#path, BALLAST), 'w');
    try {
      for (let bytes = 1024 * 1024; bytes >= 1;) {
        try {
          writeSync(file, new Uint8Array(bytes));
        } catch {
          bytes = Math.floor(bytes / 4);
        }
      }
    } finally {
      closeSync(file);
    }
  }

  makeRoom(): void {
    rmSync(join(this.#path, BALLAST));
  }

  unmount(): void {
    execFileSync('umount', ['-l', this.#path]);
  }
}
