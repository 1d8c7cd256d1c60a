import { X509Certificate } from 'node:crypto';
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { checkServerIdentity } from 'node:tls';
import { afterAll, expect, test } from 'vitest';
import { runCli } from '../../../../support/worlds/cli.ts';
import { temporaryDirectory } from '../../../../support/data-directories.ts';

const root = await temporaryDirectory();
afterAll(root.remove);

function directory(name: string) {
  const path = join(root.path, name);
  return {
    path,
    run: (line: string) => runCli(['security', ...line.split(' '), '--dir', path]),
    read: (file: string) => readFileSync(join(path, file), 'utf8'),
  };
}

test('init names cluster, member and hosts in each certificate, and prints no secret', async () => {
  const { run, read } = directory('names');
  const { code, out, note } = await run(
    'init --cluster-id Prod --members N1=one:7501,n2=[fd00::2]:1 --hosts lb -o json',
  );
  expect(code).toBe(0);
  expect(out + note).not.toMatch(/evk_|PRIVATE/);
  expect(new X509Certificate(read('member/N1/tls.crt')).subjectAltName).toContain(
    'URI:evenkeel://Prod/member/N1, DNS:one, DNS:lb, DNS:localhost',
  );
  expect(new X509Certificate(read('member/n2/tls.crt')).checkIP('fd00::2')).toBeDefined();
});

test('init again adds members, renews only if asked, and never replaces the CA or the token', async () => {
  const { run, read, path } = directory('again');
  const files = () => ['ca.crt', 'admin.verifier', 'member/n1/tls.key'].map(read);
  await run('init --cluster-id prod --members n1=a');
  const before = files();
  const unchanged = () => files().map((text, i) => text === before[i]);
  rmSync(join(path, 'admin.token'));
  expect((await run('init --members n1=a,n2=b')).out).toContain('Kept the certificates of n1.');
  expect(new X509Certificate(read('member/n2/tls.crt')).subjectAltName).toContain('//prod/member/n2');
  expect(unchanged()).toEqual([true, true, true]);
  await run('init --members n1=a --renew');
  rmSync(join(path, 'ca.key'));
  expect((await run('init --members n3=c')).note).toContain('ca.key: it does not exist');
  expect((await run('init --members n1=a --cluster-id other')).note).toContain('belongs to cluster prod');
  expect(unchanged()).toEqual([true, true, false]);
});

test('a renewed certificate keeps its hosts, unless others are given', async () => {
  const { run, read } = directory('hosts');
  const namesAfter = async (options: string) => {
    await run(`init --members n1=a ${options}`);
    return new X509Certificate(read('member/n1/tls.crt')).subjectAltName;
  };
  const before = await namesAfter('--hosts lb,10.0.0.9,fd00::9');
  expect(await namesAfter('--renew')).toBe(before);
  expect(await namesAfter('--renew --hosts other')).not.toContain('DNS:lb');
});

test('issue makes a certificate for clients only, with the life that was asked for', async () => {
  const { run, read } = directory('issue');
  await run('init --members n1=a');
  await run('issue broker/b1 --valid-for 7d');
  const { subjectAltName, keyUsage, validTo } = new X509Certificate(read('broker/b1/tls.crt'));
  expect([subjectAltName, keyUsage]).toEqual(['URI:evenkeel://evenkeel/broker/b1', ['1.3.6.1.5.5.7.3.2']]);
  expect(Math.round((Date.parse(validTo) - Date.now()) / 86_400_000)).toBe(7);
});

test('issue --copy-tls makes a certificate that serves too, but for no host', async () => {
  const { run, read } = directory('copy');
  await run('init --members n1=a');
  await run('issue broker/localhost --copy-tls');
  const certificate = new X509Certificate(read('broker/localhost/tls.crt'));
  expect(certificate.keyUsage).toEqual(['1.3.6.1.5.5.7.3.1', '1.3.6.1.5.5.7.3.2']);
  expect(checkServerIdentity('localhost', certificate.toLegacyObject())).toBeInstanceOf(Error);
});

test.each([
  ['issue view/ann --copy-tls', 'only for a broker'],
  ['issue broker/w1 --copy-tls --resources carts', 'only for a broker'],
  ['init --members n1', 'as id=host'],
  ['init --members n1=a,n1=b', 'each member once'],
  ['init --members ../n1=a', 'must begin with a letter'],
  ['init --members n1=a/b', 'is not a host name'],
  ['init --members n1=a --valid-for 1s', 'from 1m to 3650d'],
  ['issue member/n1', 'Give broker/ID'],
  ['issue admin/../ann', 'must begin with a letter'],
  ['issue admin/ann', 'run `evenkeel security init` first'],
])('security %s is refused', async (line, why) => {
  const { code, note } = await directory('refused').run(line);
  expect(note).toContain(why);
  expect(code).not.toBe(0);
});
