import { spawnSync } from 'node:child_process';

/** A reason not to go on, which the person who releases can act on. */
export class Refused extends Error {}

export interface Outcome {
  readonly isOk: boolean;
  readonly stdout: string;
  /** Both outputs. */
  readonly text: string;
}

/** @throws Refused if the program is not installed */
export function attempt(program: string, args: readonly string[]): Outcome {
  const { status, stdout, stderr, error } = spawnSync(program, args, {
    encoding: 'utf8',
    maxBuffer: 2 ** 26,
  });
  if (error !== undefined) throw new Refused(`${program} cannot be run: ${error.message}`);
  return { isOk: status === 0, stdout: stdout.trim(), text: stdout + stderr };
}

/**
 * Returns the program's standard output.
 * @throws Refused if it fails
 */
export function run(program: string, args: readonly string[]): string {
  const { isOk, stdout, text } = attempt(program, args);
  if (!isOk) throw new Refused(`${program} ${args.join(' ')} has failed:\n${text}`);
  return stdout;
}

/**
 * Runs a program that looks something up. Returns `null` only if its error matches `absent`, because an outage of a registry
 * must not pass for a version that is not published yet.
 */
export function lookUp(program: string, args: readonly string[], absent: RegExp): string | null {
  const { isOk, stdout, text } = attempt(program, args);
  if (isOk) return stdout;
  if (absent.test(text)) return null;
  throw new Refused(`${program} ${args.join(' ')} has failed:\n${text}`);
}
