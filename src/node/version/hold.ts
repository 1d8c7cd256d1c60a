import { join } from 'node:path';
import * as z from 'zod';
import { EvenkeelError } from '../../errors.ts';
import type { Disk } from '../../platform/disk/disk.ts';

const holdSchema = z.object({
  /**
   * The cluster version at which the hold applies. The hold means nothing once the cluster has risen further.
   */
  version: z.int(),
  /** Whether the hold is in force. It is `false` once it has been released. */
  held: z.boolean(),
  /**
   * Orders the holds and releases of one version. It is the wall time in ms, but always above the previous
   * serial.
   */
  serial: z.int(),
});

/** An operator's latest decision on whether the cluster's version may rise by itself. */
export type Hold = Readonly<z.infer<typeof holdSchema>>;

export const NEVER_HELD: Hold = { version: 0, held: false, serial: 0 };

export function holdsAt(hold: Hold, version: number): boolean {
  return hold.held && hold.version === version;
}

/** Returns the later of two decisions. If they are simultaneous, a hold wins over a release. */
export function laterHold(a: Hold, b: Hold): Hold {
  const order = b.version - a.version || b.serial - a.serial || Number(b.held) - Number(a.held);
  return order > 0 ? b : a;
}

/** Returns a hold or a release that comes after `last`. */
export function nextHold(last: Hold, wanted: Omit<Hold, 'serial'>, wallMs: number): Hold {
  return { ...wanted, serial: Math.max(last.serial + 1, Math.floor(wallMs)) };
}

/**
 * The latest hold that this member knows, in a file of its data directory.
 *
 * A hold is not in the log, because it is needed exactly while some members could not read it there. The version rises
 * only after every member has been asked, so one member that knows the hold is enough.
 */
export class HoldFile {
  readonly #disk: Disk;
  readonly #path: string;
  #hold = NEVER_HELD;
  #writes: Promise<unknown> = Promise.resolve();

  private constructor(disk: Disk, directory: string) {
    this.#disk = disk;
    this.#path = join(directory, 'version-hold.json');
  }

  /** @throws EvenkeelError `corrupt` */
  static async open(disk: Disk, directory: string): Promise<HoldFile> {
    const file = new HoldFile(disk, directory);
    const bytes = await disk.readFile(file.#path);
    if (bytes !== null) file.#hold = parse(bytes, file.#path);
    return file;
  }

  get hold(): Hold {
    return this.#hold;
  }

  async holdAt(version: number, wallMs: number): Promise<void> {
    await this.merge(nextHold(this.#hold, { version, held: true }, wallMs));
  }

  /** Keeps the later of the given hold and the known one. Resolves with that hold once it is synced. */
  merge(told: Hold): Promise<Hold> {
    const merged = this.#writes.then(async () => {
      const hold = laterHold(this.#hold, told);
      if (hold !== this.#hold) await this.#disk.replaceFile(this.#path, Buffer.from(JSON.stringify(hold)));
      this.#hold = hold;
      return hold;
    });
    this.#writes = merged.catch(() => {});
    return merged;
  }
}

function parse(bytes: Uint8Array, path: string): Hold {
  try {
    return holdSchema.parse(JSON.parse(Buffer.from(bytes).toString('utf8')));
  } catch {
    throw new EvenkeelError(
      'corrupt',
      `${path} is damaged: delete it, and start with --hold-cluster-version if the version must not rise`,
    );
  }
}
