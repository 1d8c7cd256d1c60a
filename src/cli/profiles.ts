import { existsSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { quote } from '../command/names.ts';
import { EvenkeelError } from '../errors.ts';
import { readPrivateFile, writePrivateFile } from '../platform/private-file.ts';
import { parseStrictJson } from '../platform/strict-json.ts';
import type { CliEnvironment } from './environment.ts';
import { didYouMean, similar } from '../platform/similar.ts';

const PATH_SETTINGS = ['ca', 'cert', 'key', 'tokenFile'] as const;
const SETTINGS: readonly string[] = ['endpoints', ...PATH_SETTINGS];

/** How to reach one cluster. Each field has the value of the option with its name. It names files, and has no secret. */
export type Profile = { [Setting in 'endpoints' | (typeof PATH_SETTINGS)[number]]?: string };

export interface Profiles {
  /** The profile for commands that are given no endpoints. */
  readonly current: string | null;
  readonly profiles: ReadonlyMap<string, Profile>;
}

type Env = CliEnvironment['env'];

function pathOf({ XDG_CONFIG_HOME, HOME, USERPROFILE }: Env): string | null {
  const home = HOME || USERPROFILE;
  const base = XDG_CONFIG_HOME || (home && join(home, '.config'));
  return base ? join(base, 'evenkeel', 'config.json') : null;
}

/**
 * Reads `~/.config/evenkeel/config.json`, if it exists. Its paths may be relative to its directory. It decides where a
 * token is sent, so other users may have no access to it.
 * @throws EvenkeelError `invalid_argument`
 */
export function readProfiles(env: Env): Profiles {
  const path = pathOf(env);
  if (path === null || !existsSync(path)) return { current: null, profiles: new Map() };
  const invalid = (problem: string): Error => new EvenkeelError('invalid_argument', `${path}: ${problem}`);
  const file = parseJson(readPrivateFile(path));
  const { current = null, profiles } = isObject(file) ? file : {};
  if (!isObject(profiles) || (current !== null && typeof current !== 'string'))
    throw invalid(
      'it must be JSON of the form {"current": "name", "profiles": {"name": {…}}}, with no key twice',
    );
  const entries = Object.entries(profiles).map(([name, profile]): [string, Profile] => {
    if (isProfile(profile)) return [name, withAbsolutePaths(profile, dirname(path))];
    throw invalid(`profile ${quote(name)} may only have the texts ${SETTINGS.join(', ')}`);
  });
  return { current, profiles: new Map(entries) };
}

export function writeProfiles(env: Env, { current, profiles }: Profiles): void {
  const path = pathOf(env);
  if (path === null) throw new EvenkeelError('invalid_argument', 'profiles need HOME or XDG_CONFIG_HOME');
  writePrivateFile(path, `${JSON.stringify({ current, profiles: Object.fromEntries(profiles) }, null, 2)}\n`);
}

/** @throws EvenkeelError `not_found` */
export function profileNamed({ profiles }: Profiles, name: string): Profile {
  const profile = profiles.get(name);
  if (profile !== undefined) return profile;
  const hint = didYouMean(similar(name, [...profiles.keys()])) ?? '`evenkeel profile list` shows them';
  throw new EvenkeelError('not_found', `no profile named ${name}; ${hint}`);
}

export function withAbsolutePaths(profile: Profile, base: string): Profile {
  const absolute = { ...profile };
  for (const setting of PATH_SETTINGS) {
    if (profile[setting] !== undefined) absolute[setting] = resolve(base, profile[setting]);
  }
  return absolute;
}

/** The parser's own message would quote the file, into which somebody may have pasted a token. */
function parseJson(text: string): unknown {
  try {
    return parseStrictJson(text, 'the file');
  } catch {
    return null;
  }
}

// Checked by hand: every command reads this file, and loading zod would slow its start.
function isProfile(value: unknown): value is Profile {
  return (
    isObject(value) &&
    Object.entries(value).every(([key, text]) => SETTINGS.includes(key) && typeof text === 'string')
  );
}

function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
