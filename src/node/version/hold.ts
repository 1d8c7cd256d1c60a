import { join } from 'node:path';
import * as z from 'zod';
import { hasReached, hasReachedFloor } from '../../../placement/model/features.ts';
import { EvenkeelError } from '../../errors.ts';
import type { Disk } from '../../platform/disk/disk.ts';
import { CLUSTER_VERSIONS, OLDEST_PEER_RELEASE } from '../../version.ts';

const FILE_NAME = 'version-hold.json';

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

/** Returns the highest version to which a hold lets a cluster rise. A hold that it has passed means nothing. */
export function ceilingOf(hold: Omit<Hold, 'serial'>, clusterVersion: number): number {
  return hold.held && !hasReached({ clusterVersion }, hold.version + 1) ? hold.version : Infinity;
}

/**
 * Returns `upgrade_required` if a hold keeps the cluster below the floor, or else `null`. To rise in spite of
 * the hold would take away the operator's way back to the earlier release.
 */
export function holdRefusal(hold: Omit<Hold, 'serial'>, clusterVersion: number): EvenkeelError | null {
  if (hasReachedFloor({ clusterVersion: ceilingOf(hold, clusterVersion) })) return null;
  return new EvenkeelError(
    'upgrade_required',
    `the cluster is held at version ${hold.version}, and this release needs version ${CLUSTER_VERSIONS.min}. ` +
      `To go on without a stop, run ${OLDEST_PEER_RELEASE} on all nodes, end the hold with \`evenkeel cluster version release\`, and upgrade then. ` +
      `Otherwise delete ${FILE_NAME} and remove --hold-cluster-version, on every node that is refused; there is no way back after that. ` +
      'To stay, start the earlier release again',
  );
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
 * above the floor only after every member has been asked, so one member that knows the hold is enough.
 */
export class HoldFile {
  readonly #disk: Disk;
  readonly #path: string;
  #hold = NEVER_HELD;
  #writes: Promise<unknown> = Promise.resolve();

  private constructor(disk: Disk, directory: string) {
    this.#disk = disk;
    this.#path = join(directory, FILE_NAME);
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
