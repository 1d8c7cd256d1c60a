import { chmodSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { CliCommand } from '../../../../src/cli/framework/command.ts';
import { addConnectionOptions, resolveConnection } from '../../../../src/cli/framework/connection.ts';
import type { CliEnvironment } from '../../../../src/cli/index.ts';
import type { ConnectOptions } from '../../../../src/platform/net/net.ts';
import { writePrivateFile } from '../../../../src/platform/disk/private-file.ts';
import { TestAuthority, writeKeys } from '../../../support/certificates.ts';
import { runCli } from '../../../support/worlds/cli.ts';
import { temporaryDirectory } from '../../../support/data-directories.ts';

const home = await temporaryDirectory();
afterAll(home.remove);
const authority = await TestAuthority.create();
const ann = await authority.issue('admin/ann');
writeKeys(home.path, ann);
for (const name of ['flag', 'saved', 'loose']) writePrivateFile(join(home.path, name), `${name}\n`);
chmodSync(join(home.path, 'loose'), 0o644);

const wordsOf = (line: string): string[] => line.replaceAll('~', home.path).split(' ').filter(Boolean);
const profile = (line: string, HOME = home.path) => runCli(['profile', ...wordsOf(line)], { env: { HOME } });
await profile('set prod --endpoints prod:1 --ca ~/ca.crt --token-file ~/saved');
await profile('set local --endpoints localhost:2');
await profile('use prod');

/** Returns a function that tells what a new connection would be opened with. */
async function dialer(line: string, env: Record<string, string> = {}) {
  let tls: ConnectOptions['tls'];
  const recorder = { connect: (_: string, options: ConnectOptions) => void (tls = options.tls) };
  const environment = { net: recorder, env: { HOME: home.path, ...env } } as unknown as CliEnvironment;
  const command = addConnectionOptions(new CliCommand()).parse(wordsOf(line), { from: 'user' });
  const { net, endpoints, token } = await resolveConnection(command, environment);
  return async () => {
    await net.connect('', { path: '', maxPayloadBytes: 0, timeoutMs: 0 });
    return {
      to: endpoints.join(),
      token: typeof token === 'function' ? await token() : token,
      tls: tls?.keys,
    };
  };
}

const TOKEN = { EVENKEEL_TOKEN: 'variable' };
const PROD = { to: 'prod:1', token: 'saved', tls: { ca: ann.ca } };

test.each<[string, string, Record<string, string>, object]>([
  ['the profile in use', '', {}, PROD],
  ['no profile for other endpoints', '--endpoints other:1', {}, { to: 'other:1' }],
  ['a list of endpoints', '--endpoints a:1,b:1,c:1', {}, { to: 'a:1,b:1,c:1' }],
  ['a variable before the profile', '', TOKEN, { ...PROD, token: 'variable' }],
  ['a flag before a variable', '--token-file ~/flag', TOKEN, { ...PROD, token: 'flag' }],
  ['--profile before the variables', '--profile prod', { ...TOKEN, EVENKEEL_ENDPOINTS: 'dev:1' }, PROD],
  ['the profile of a variable', '', { EVENKEEL_PROFILE: 'local' }, { to: 'localhost:2' }],
  [
    'a certificate without a leftover token',
    '--cert ~/tls.crt --key ~/tls.key',
    TOKEN,
    { to: 'prod:1', tls: ann },
  ],
  ['the public CAs for https', '--endpoints https://a:1', TOKEN, { to: 'a:1', token: 'variable', tls: {} }],
  ['a token in plain text if told so', '--endpoints http://a:1', TOKEN, { to: 'a:1', token: 'variable' }],
])('a command uses %s', async (_, line, env, expected) => {
  expect(await (await dialer(line, env))()).toEqual(expected);
});

test.each([
  ['--endpoints a:1 --token-file ~/flag', 'in plain text'],
  ['--token-file ~/loose', '(mode 644)'],
  [`--token-file evk_${'0'.repeat(16)}_0`, /^--token-file takes the path of a file, not the token itself$/],
  ['--cert ~/tls.crt', 'a certificate and its key together'],
  ['--ca ~/tls.key', 'is not a list of PEM certificates'],
  ['--profile constructor', 'no profile named'],
])('%s is refused', async (line, why) => {
  await expect(dialer(line)).rejects.toThrow(why);
});

test.each(['resource delete orders --yes', 'profile set twice'])(
  '%s refuses a repeated --endpoints',
  async (line) => {
    const words = wordsOf(`${line} --endpoints 127.0.0.1:1 --endpoints 127.0.0.1:2`);
    const { code, note } = await runCli(words, { env: { HOME: home.path } });
    expect(code).toBe(2);
    expect(note).toContain(
      '--endpoints is given twice. Give it once, with the nodes of one cluster: --endpoints a,b,c',
    );
  },
);

test('a running command follows a renewed certificate once both of its files have arrived', async () => {
  const [directory, renewed] = [join(home.path, 'b1'), await authority.issue('admin/ann')];
  writeKeys(directory, ann);
  const dial = await dialer('--cert ~/b1/tls.crt --key ~/b1/tls.key');
  writeKeys(directory, { key: renewed.key });
  expect((await dial()).tls).toEqual(ann);
  writeKeys(directory, renewed);
  expect((await dial()).tls).toEqual(renewed);
});

test('profile list marks the profile in use', async () => {
  expect(JSON.parse((await profile('list -o json')).out)).toMatchObject({
    items: [
      { name: 'prod', current: true },
      { name: 'local', current: false },
    ],
  });
});

test.each([
  ['{"profiles": {}}', 0o644, '(mode 644)'],
  ['s3cret', 0o600, 'it must have the form'],
  ['{"profiles": {"a": s3cret}}', 0o600, 'line 1, column 20'],
  ['{"profiles": {"a": {"token": "s3cret"}}}', 0o600, 'did you mean tokenFile?'],
])('the profile file %s is refused without being quoted', async (text, mode, why) => {
  const file = join(home.path, 'bad/.config/evenkeel/config.json');
  writePrivateFile(file, text);
  chmodSync(file, mode);
  const { note } = await profile('list', join(home.path, 'bad'));
  expect(note).toContain(why);
  expect(note).not.toContain('s3cret');
});

test('the profile file may be YAML, with a list of endpoints and paths below ~', async () => {
  const HOME = join(home.path, 'yaml');
  const text =
    'current: a\nprofiles:\n  a:\n    endpoints: [localhost:1, localhost:2]\n    tokenFile: ~/../saved';
  writePrivateFile(join(HOME, '.config', 'evenkeel', 'config.json'), text);
  const dial = await dialer('', { HOME });
  expect(await dial()).toEqual({ to: 'localhost:1,localhost:2', token: 'saved' });
});
