import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { EvenkeelError } from '../../errors.ts';
import { invalid } from '../words.ts';
import { PLAN_FILE } from './files.ts';

/**
 * Writes the files of a plan in their order, and creates the directory if necessary.
 * @throws EvenkeelError `already_exists` if the directory has another plan, whose rollback may be the only
 * record of the earlier layout
 */
export function writePlan(directory: string, files: ReadonlyMap<string, string>): void {
  try {
    mkdirSync(directory, { recursive: true });
    const present = readdirSync(directory).filter((name) => PLAN_FILE.test(name));
    const other = present
      .sort()
      .find((name) => readFileSync(join(directory, name), 'utf8') !== files.get(name));
    if (other !== undefined) {
      throw new EvenkeelError(
        'already_exists',
        `${directory} has ${other} of another plan, whose rollback you may still need: choose another directory, or remove that plan`,
      );
    }
    for (const [name, text] of files) {
      // A file that is already there is identical. It may be a running script, so it is not written again.
      if (present.includes(name)) continue;
      writeFileSync(join(directory, name), text, { mode: name.endsWith('.sh') ? 0o777 : 0o666 });
    }
  } catch (error) {
    if (error instanceof EvenkeelError) throw error;
    const { code = String(error) } = error as NodeJS.ErrnoException;
    const why = code === 'EEXIST' || code === 'ENOTDIR' ? `it is not a directory (${code})` : code;
    throw invalid(`cannot write the plan to ${directory}: ${why}`);
  }
}
