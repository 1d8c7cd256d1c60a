import { existsSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';
import { isObject } from '../../platform/encoding/is-object.ts';
import { quote } from '../../platform/text/printable.ts';
import { EvenkeelError } from '../../errors.ts';
import { parseDocument } from '../../platform/encoding/document.ts';
import { readPrivateFile, writePrivateFile } from '../../platform/disk/private-file.ts';
import { didYouMean, similar } from '../../platform/text/similar.ts';

const PATH_SETTINGS = ['ca', 'cert', 'key', 'tokenFile'] as const;
const SETTINGS: readonly string[] = ['endpoints', ...PATH_SETTINGS, 'tlsServerName'];

/**
 * The saved settings for reaching one cluster. Each field means the same as the option of that name. A
 * profile holds paths of files, and never a secret.
 */
export type Profile = {
  [Setting in 'endpoints' | 'tlsServerName' | (typeof PATH_SETTINGS)[number]]?: string;
};

export interface Profiles {
  /** The profile for commands that are given no endpoints. */
  readonly current: string | null;
  readonly profiles: ReadonlyMap<string, Profile>;
}

export type Env = Readonly<Record<string, string | undefined>>;

function homeOf({ HOME, USERPROFILE }: Env): string | undefined {
  return HOME || USERPROFILE;
}

function pathOf(env: Env): string | null {
  const home = homeOf(env);
  const base = env['XDG_CONFIG_HOME'] || (home && join(home, '.config'));
  return base ? join(base, 'evenkeel', 'config.json') : null;
}

/**
 * Reads the profiles in `~/.config/evenkeel/config.json`, if the file exists. Its paths may be relative to
 * its directory, or begin with `~/`. The file decides where a token is sent, so it is refused if other users
 * have access to it.
 * @throws EvenkeelError `invalid_argument`
 */
export function readProfiles(env: Env): Profiles {
  const path = pathOf(env);
  if (path === null || !existsSync(path)) return { current: null, profiles: new Map() };
  const invalid = (problem: string): Error => new EvenkeelError('invalid_argument', `${path}: ${problem}`);
  const file = parseDocument(readPrivateFile(path), path);
  const { current = null, profiles } = isObject(file) ? file : {};
  if (!isObject(profiles) || (current !== null && typeof current !== 'string'))
    throw invalid('it must have the form {"current": "name", "profiles": {"name": {…}}}');
  const entries = Object.entries(profiles).map(([name, fields]): [string, Profile] => {
    const profile = parseProfile(fields, env, (problem) => invalid(`profile ${quote(name)}: ${problem}`));
    return [name, withAbsolutePaths(profile, dirname(path))];
  });
  return { current, profiles: new Map(entries) };
}

// A profile is validated by hand, because every command reads this file and loading zod would slow its start.
function parseProfile(fields: unknown, env: Env, invalid: (problem: string) => Error): Profile {
  const rule = `it may only have the texts ${SETTINGS.join(', ')}`;
  if (!isObject(fields)) throw invalid(rule);
  const home = homeOf(env);
  const settings = Object.entries(fields).map(([key, value]): [string, string] => {
    if (!SETTINGS.includes(key))
      throw invalid(`${quote(key)} is not a known key: ${didYouMean(similar(key, SETTINGS)) ?? rule}`);
    if (key === 'endpoints' && Array.isArray(value)) return [key, value.join(',')];
    if (typeof value !== 'string') throw invalid(`${key} must be text`);
    return [key, home && value.startsWith('~/') ? join(home, value.slice(2)) : value];
  });
  return Object.fromEntries(settings);
}

export function writeProfiles(env: Env, { current, profiles }: Profiles): void {
  const path = pathOf(env);
  if (path === null) throw new EvenkeelError('invalid_argument', 'profiles need HOME or XDG_CONFIG_HOME');
  writePrivateFile(path, `${JSON.stringify({ current, profiles: Object.fromEntries(profiles) }, null, 2)}\n`);
}

/**
 * Returns the profile with this name.
 * @throws EvenkeelError `not_found`
 */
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
