import { appendFileSync, closeSync, existsSync, fchmodSync, lstatSync, openSync, renameSync } from 'node:fs';

/** How many full files are kept: `FILE.1`, the newest, to `FILE.9`. */
export const ROTATED_FILES = 9;

/**
 * A file of lines that is rotated by size, with mode 0600. Writes are synchronous, unlike those of the streams that
 * libraries offer: a line that was written survives the end of the process. It is not synced to disk.
 */
export class RotatingFile {
  readonly #path: string;
  readonly #maxBytes: number;
  #descriptor: number | null = null;
  #bytes = 0;

  /** @throws the system's error if the file cannot be opened */
  constructor(path: string, maxBytes: number) {
    this.#path = path;
    this.#maxBytes = maxBytes;
    this.#open();
  }

  /** @throws the system's error. A later call tries again. */
  write(line: string): void {
    const bytes = Buffer.byteLength(line);
    if (this.#bytes > 0 && this.#bytes + bytes > this.#maxBytes) this.#rotate();
    appendFileSync(this.#descriptor ?? this.#open(), line);
    this.#bytes += bytes;
  }

  /** A later `write` opens the file again. */
  close(): void {
    if (this.#descriptor !== null) closeSync(this.#descriptor);
    this.#descriptor = null;
  }

  #open(): number {
    this.#descriptor = openSync(this.#path, 'a', 0o600);
    const found = lstatSync(this.#path);
    // A device or link such as /dev/stdout must be neither renamed nor made private.
    if (!found.isFile()) {
      this.close();
      throw new Error(`${this.#path} is not a regular file`);
    }
    fchmodSync(this.#descriptor, 0o600);
    this.#bytes = found.size;
    return this.#descriptor;
  }

  #rotate(): void {
    this.close();
    const nameOf = (age: number): string => (age === 0 ? this.#path : `${this.#path}.${age}`);
    // Only up to the first gap, so that a rotation that fails again and again deletes nothing more.
    let free = 0;
    while (free < ROTATED_FILES && existsSync(nameOf(free))) free += 1;
    for (let age = free; age > 0; age -= 1) renameSync(nameOf(age - 1), nameOf(age));
  }
}
