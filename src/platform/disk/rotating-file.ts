import {
  appendFileSync,
  closeSync,
  constants,
  existsSync,
  fchmodSync,
  fstatSync,
  lstatSync,
  openSync,
  renameSync,
  type Stats,
} from 'node:fs';

/** How many full files are kept: `FILE.1`, the newest, to `FILE.9`. */
export const ROTATED_FILES = 9;

const APPEND = constants.O_WRONLY | constants.O_APPEND | constants.O_CREAT | constants.O_NOFOLLOW;

/** An open file and its size. */
interface Target {
  readonly descriptor: number;
  readonly bytes: number;
}

/**
 * A file of lines that is rotated by size, with mode 0600. Writes are synchronous, unlike those of the streams that
 * libraries offer: a line that was written survives the end of the process. It is not synced to disk.
 * Another program may move, delete or truncate the file at any time: the next line goes to the path again.
 */
export class RotatingFile {
  readonly #path: string;
  readonly #maxBytes: number;
  #file: { readonly descriptor: number; readonly opened: Stats } | null = null;

  /** @throws the system's error if the file cannot be opened */
  constructor(path: string, maxBytes: number) {
    this.#path = path;
    this.#maxBytes = maxBytes;
    this.#open();
  }

  /** @throws the system's error. A later call tries again. */
  write(line: string): void {
    const { descriptor, bytes } = this.#current();
    const isFull = bytes > 0 && bytes + Buffer.byteLength(line) > this.#maxBytes;
    if (isFull) this.#rotate();
    appendFileSync(isFull ? this.#open().descriptor : descriptor, line);
  }

  /** A later `write` opens the file again. */
  close(): void {
    if (this.#file !== null) closeSync(this.#file.descriptor);
    this.#file = null;
  }

  /**
   * Returns the file that is at the path now, and opens it if another program has moved or deleted the old
   * one.
   */
  #current(): Target {
    if (this.#file === null) return this.#open();
    const { descriptor, opened } = this.#file;
    try {
      const found = lstatSync(this.#path, { throwIfNoEntry: false });
      const isSame = found?.ino === opened.ino && found.dev === opened.dev;
      return isSame ? { descriptor, bytes: found.size } : this.#open();
    } catch (error) {
      // logrotate makes the new file before it gives it to this user. Until then, the moved file takes the lines.
      if (fstatSync(descriptor).nlink > 0) return { descriptor, bytes: 0 };
      throw error;
    }
  }

  /** Opens the file at the path. If that fails, the file that was open stays open. */
  #open(): Target {
    // A device or link such as /dev/stdout must be neither renamed nor made private.
    if (lstatSync(this.#path, { throwIfNoEntry: false })?.isFile() === false)
      throw new Error(`${this.#path} is not a regular file`);
    const descriptor = openSync(this.#path, APPEND, 0o600);
    const opened = fstatSync(descriptor);
    this.close();
    this.#file = { descriptor, opened };
    // Only its owner may change the mode of a file.
    if ([0, opened.uid].includes(process.getuid?.() ?? 0)) fchmodSync(descriptor, 0o600);
    return { descriptor, bytes: opened.size };
  }

  #rotate(): void {
    this.close();
    const nameOf = (age: number): string => (age === 0 ? this.#path : `${this.#path}.${age}`);
    // Files are shifted only up to the first missing number, so that a rotation that fails repeatedly deletes
    // no further files.
    let free = 0;
    while (free < ROTATED_FILES && existsSync(nameOf(free))) free += 1;
    for (let age = free; age > 0; age -= 1) renameSync(nameOf(age - 1), nameOf(age));
  }
}
