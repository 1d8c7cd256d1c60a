import 'reflect-metadata';
import { KeyObject, webcrypto } from 'node:crypto';
import * as x509 from '@peculiar/x509';
import { expect, onTestFinished, test } from 'vitest';
import { issueCertificate } from '../../../../src/platform/tls/certificate-authority.ts';
import { createSystemClock } from '../../../../src/platform/clock.ts';
import { createWebSocketNet } from '../../../../src/platform/net/websocket-net.ts';
import { WatchedKeys } from '../../../../src/platform/tls/watched-keys.ts';
import { inDays, loggerInto, TestKeys, writeKeys } from '../../../support/certificates.ts';
import { temporaryDirectory } from '../../../support/data-directories.ts';

const ALGORITHM = { name: 'ECDSA', namedCurve: 'P-256', hash: 'SHA-256' };
const net = createWebSocketNet();

/** A CA that may sign further CAs. Without a parent it is a root. */
async function authority(name, parent = null, { days = 9, extensions = [], keys: given = null } = {}) {
  const keys = given ?? (await webcrypto.subtle.generateKey(ALGORITHM, true, ['sign', 'verify']));
  const certificate = await x509.X509CertificateGenerator.create({
    subject: `CN=${name}`,
    issuer: `CN=${parent?.name ?? name}`,
    notBefore: inDays(-9),
    notAfter: inDays(days),
    publicKey: keys.publicKey,
    signingKey: (parent?.keys ?? keys).privateKey,
    signingAlgorithm: ALGORITHM,
    extensions: [new x509.BasicConstraintsExtension(true, undefined, true), ...extensions],
  });
  const key = KeyObject.from(keys.privateKey).export({ type: 'pkcs8', format: 'pem' });
  return { name, keys, key, cert: `${certificate.toString('pem')}\n` };
}

/** A certificate of the first CA, followed by all of them. */
async function leaf(...chain) {
  const { cert, key } = await issueCertificate(chain[0], {
    name: 'leaf',
    uris: [],
    hosts: ['127.0.0.1'],
    uses: ['serverAuth', 'clientAuth'],
    notBefore: inDays(-1),
    notAfter: inDays(1),
  });
  return { key, cert: cert + chain.map((ca) => ca.cert).join('') };
}

const root = await authority('root');
const ours = await authority('ours', root);
const sibling = await authority('sibling', root);
const below = await authority('below', ours);
const serverAuth = new x509.ExtendedKeyUsageExtension([x509.ExtendedKeyUsage.serverAuth]);
const forServers = await authority('for servers', root, { extensions: [serverAuth] });
const own = { ...(await leaf(ours)), ca: ours.cert };

async function connect(server, client) {
  const listener = await net.listen('127.0.0.1:0', {
    routes: { '/': { subprotocols: [], maxPayloadBytes: 1, onConnection() {} } },
    tls: { keys: new TestKeys(server), allowPlain: false, check: () => null },
  });
  onTestFinished(() => listener.close());
  const options = { path: '/', maxPayloadBytes: 1, timeoutMs: 30_000, tls: { keys: client } };
  return net.connect(listener.address, options).then(
    (connection) => (connection.terminate(), 'connected'),
    (error) => error.message,
  );
}

test.each([
  ['alone', ours.cert, []],
  ['and its root, and warns of that', root.cert + ours.cert, [expect.stringContaining('remove the issuer')]],
  [
    'below the root in ca.crt, and warns of that',
    root.cert,
    [expect.stringContaining('put the intermediate')],
  ],
])('a node starts with an intermediate CA %s', async (_, ca, warnings) => {
  const { path: directory, remove } = await temporaryDirectory();
  onTestFinished(remove);
  writeKeys(directory, { ...own, ca });
  const lines = [];
  const clock = createSystemClock();
  const keys = await WatchedKeys.open({ directory, clock, logger: loggerInto(lines), check: () => null });
  keys.stop();
  expect([keys.current, lines]).toEqual([{ ...own, ca }, warnings]);
});

test.each([
  ['the intermediate', [ours], 'connected'],
  ['the intermediate, sent with its root', [ours, root], 'connected'],
  ['a CA below it', [below, ours], 'connected'],
  ['its sibling', [sibling, root], 'is not signed by a trusted CA'],
  ['its sibling, sent with the intermediate', [sibling, ours, root], 'is not signed by a trusted CA'],
  ['its root', [root], 'is not signed by a trusted CA'],
])('both ends that trust an intermediate judge a certificate of %s', async (_, chain, verdict) => {
  const other = { ...(await leaf(...chain)), ca: ours.cert };
  expect(await connect(own, other)).toContain(verdict);
  expect(await connect(other, own)).toContain(verdict);
});

test('a root still vouches for the intermediates that a client sends, in any order', async () => {
  const { cert, key } = await leaf(below);
  const client = { key, cert: cert.replace(below.cert, ours.cert + below.cert), ca: root.cert };
  expect(await connect({ ...own, ca: root.cert }, client)).toBe('connected');
});

test('an intermediate vouches for no client once it has expired, or if it is only for servers', async () => {
  const expired = await authority('sibling', root, { days: -1, keys: sibling.keys });
  for (const [anchor, issuer] of [
    [expired, sibling],
    [forServers, forServers],
  ]) {
    const client = { ...(await leaf(issuer)), ca: ours.cert };
    expect(await connect({ ...own, ca: ours.cert + anchor.cert }, client)).toContain(
      'the client certificate',
    );
  }
});

test.each(['', '# the next one\n'])('files that were joined by %j and no line break work', async (joint) => {
  const ca = root.cert.trimEnd() + joint + (await authority('new')).cert;
  const keys = { ...own, ca, cert: own.cert.replace(/\n+(?=-----BEGIN)/, joint) };
  expect(await connect(keys, keys)).toBe('connected');
});
