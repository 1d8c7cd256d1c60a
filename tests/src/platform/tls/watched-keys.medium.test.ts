import { chmodSync, rmSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { createAuthority } from '../../../../src/platform/tls/certificate-authority.ts';
import { createSystemClock } from '../../../../src/platform/clock.ts';
import { WatchedKeys } from '../../../../src/platform/tls/watched-keys.ts';
import { MemberNames } from '../../../../src/wire/peer/member-names.ts';
import { Bell } from '../../../support/fakes/bell.ts';
import { inDays, loggerInto, TestAuthority, writeKeys, type Keys } from '../../../support/certificates.ts';
import { temporaryDirectory } from '../../../support/data-directories.ts';

const [old, next] = [await TestAuthority.create(), await TestAuthority.create()];
const [first, second] = [await old.issue('member/n1'), await next.issue('member/n1')];
const root = await temporaryDirectory();
afterAll(root.remove);
let count = 0;

function directoryWith(keys: Partial<Keys>): string {
  const directory = join(root.path, String((count += 1)));
  writeKeys(directory, keys);
  return directory;
}

/** The test decides when the files are looked at. */
async function watch(directory: string, wallNow = Date.now) {
  const lines: string[] = [];
  const timers: (() => void)[] = [];
  const bell = new Bell();
  const setTimeout = (callback: () => void): object => {
    timers.push(callback);
    bell.ring();
    return {};
  };
  const keys = await WatchedKeys.open({
    ...{ directory, clock: { ...createSystemClock(), setTimeout, wallNow }, logger: loggerInto(lines) },
    check: (certificate) => new MemberNames('test', new Map()).problem(certificate, 'n1'),
  });
  const look = (): Promise<void> => {
    timers.pop()?.();
    return bell.until(() => timers.length > 0);
  };
  return { keys, lines, look };
}

test.each<[string, Partial<Keys>]>([
  ['tls.key is not the key of', { key: second.key }],
  ['tls.key is not a PEM key', { key: first.key.slice(0, 100) }],
  ['tls.crt is not a PEM certificate', { cert: '' }],
  ['ca.crt is not a list of PEM certificates', { ca: first.ca + second.ca.slice(0, 200) }],
  ['tls.crt is not signed by a trusted CA', { ca: second.ca }],
  ['tls.crt names member n2, not n1', await old.issue('member/n2')],
  ['tls.crt has expired', await old.issue('member/n1', { notBefore: inDays(-2), notAfter: inDays(-1) })],
  ['tls.crt is not meant for this use', await old.issue('member/n1', { uses: ['serverAuth'] })],
])('if %s, a node does not start, and a running one keeps its keys and says so once', async (why, change) => {
  const directory = directoryWith(first);
  const { keys, lines, look } = await watch(directory);
  expect(keys.areFilesUnusable).toBe(false);
  writeKeys(directory, change);
  await look();
  await look();
  expect([keys.current, keys.areFilesUnusable]).toEqual([first, true]);
  expect(lines).toEqual([expect.stringContaining(why)]);
  await expect(watch(directory)).rejects.toThrow(why);
});

test('a missing key is refused, and so is one that other users can read', async () => {
  await expect(watch(directoryWith({ ca: first.ca, cert: first.cert }))).rejects.toThrow(
    'tls.key: it does not exist',
  );
  const directory = directoryWith(first);
  chmodSync(join(directory, 'tls.key'), 0o640);
  await expect(watch(directory)).rejects.toThrow('(mode 640): run `chmod 600');
});

test('keys follow a link that is swapped, and only the removal of a CA counts as distrust', async () => {
  const link = join(root.path, 'link');
  symlinkSync(directoryWith(first), link);
  const { keys, look } = await watch(link);
  const distrusted: unknown[] = [];
  keys.onDistrust(() => distrusted.push(keys.current));
  const ca = first.ca + second.ca;
  for (const step of [{ ...first, ca }, { ...second, ca }, second]) {
    rmSync(link);
    symlinkSync(directoryWith(step), link);
    await look();
    expect(keys.current).toEqual(step);
  }
  expect(distrusted).toEqual([second]);
});

test("the log warns in the last tenth of a certificate's life, and not at each look", async () => {
  const { lines, look } = await watch(
    directoryWith(await old.issue('member/n1', { notBefore: inDays(-10) })),
  );
  await look();
  await look();
  expect(lines).toEqual([expect.stringContaining('renew it')]);
});

test('a certificate that ends while it is in use is called expired', async () => {
  let wallMs = Date.now();
  const { keys } = await watch(directoryWith(first), () => wallMs);
  wallMs = keys.expiresAtMs + 1;
  expect(keys.problems).toEqual([expect.stringMatching(/^the certificate expired at .*renew it$/)]);
});

test('the keys expire with the first certificate of their chain', async () => {
  const notAfter = new Date(inDays(0.5).setMilliseconds(0));
  const { cert } = await createAuthority({ notBefore: inDays(-100), notAfter });
  const { keys } = await watch(directoryWith({ ...first, cert: first.cert + cert }));
  expect(keys.expiresAtMs).toBe(notAfter.getTime());
  expect(keys.problems).toEqual([expect.stringContaining('an issuer')]);
});
