import type { Disk } from '../../platform/disk/disk.ts';
import {
  freeBytes,
  list,
  makeDirectory,
  move,
  readWhole,
  remove,
  replaceFile,
} from '../../platform/disk/plain-files.ts';
import { lockBySocket } from '../../platform/disk/socket-lock.ts';

/** The file system under a directory of copies. The simulator has its own. */
export interface Files extends Pick<
  Disk,
  'makeDirectory' | 'list' | 'readFile' | 'replaceFile' | 'freeBytes' | 'lock'
> {
  /** Renames a directory, durably. */
  move(from: string, to: string): Promise<void>;
  /** Deletes a directory with all that it holds. */
  remove(path: string): Promise<void>;
}

export const SYSTEM_FILES: Files = {
  makeDirectory,
  list,
  readFile: readWhole,
  replaceFile,
  freeBytes,
  lock: lockBySocket,
  move,
  remove,
};
