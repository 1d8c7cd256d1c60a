// Logs in to a server on loopback with the files that operators have.
import { createHash, createHmac, pbkdf2Sync } from 'node:crypto';
import { readFileSync } from 'node:fs';
import type { Socket } from 'node:net';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { readAccess } from '../../../../../src/kafka/run/direct/access/access.ts';
import { readKeyStore, StoreProblem } from '../../../../../src/kafka/run/direct/access/key-stores.ts';
import { readJaas } from '../../../../../src/kafka/run/direct/access/jaas.ts';
import { scram } from '../../../../../src/kafka/run/direct/access/scram.ts';
import { SEED } from '../../../../placement/support/seed.ts';
import { scaled } from '../../../../support/scale.ts';
import { Dice } from '../../support/dice.ts';
import { CALLS, connect, MUTUAL, pathOf, saved, textOf, TLS, type Server } from './login-rig.ts';
import { isSameApi } from './recorded-broker.ts';

const store = (kind: string, name: string, password = 'store-secret') =>
  `ssl.${kind}store.location=${pathOf(name)}\nssl.${kind}store.password=${password}\n`;
const SSL = 'security.protocol=SSL\n';
const TRUSTING = SSL + store('trust', 'ca.pem');
const sasl = (mechanism: string, options: string) =>
  `security.protocol=SASL_PLAINTEXT\nsasl.mechanism=${mechanism}\nsasl.jaas.config=org.apache.kafka.ScramLoginModule required \\\n  ${options};\n`;

/** The server's side of SCRAM-SHA-512. One that does not check takes any proof, as an impostor would. */
function scramServer(password: string, { rounds = 4_096, checks = true } = {}): Server['login'] {
  const salt = Buffer.from([0xff, 0xfe, 0x80]);
  const hmac = (key: Buffer, text: string) => createHmac('sha512', key).update(text).digest();
  const salted = pbkdf2Sync(password, salt, rounds, 64, 'sha512');
  let earlier = '';
  return (message) => {
    if (message.startsWith('n,,')) {
      const challenge = `r=${message.split('r=').at(-1)}server,s=${salt.toString('base64')},i=${rounds}`;
      earlier = `${message.slice(3)},${challenge}`;
      return challenge;
    }
    const [last, proof = ''] = message.split(',p=');
    const key = hmac(salted, 'Client Key');
    const signature = hmac(createHash('sha512').update(key).digest(), `${earlier},${last}`);
    const isRight = Buffer.from(proof, 'base64').every((byte, at) => (byte ^ signature[at]!) === key[at]);
    return checks && !isRight
      ? null
      : `v=${hmac(hmac(salted, 'Server Key'), `${earlier},${last}`).toString('base64')}`;
  };
}

describe('TLS', () => {
  it.each(['ca.pem', 'issuer.pem', 'trust.jks', 'trust.p12', 'trust-java8.p12'])(
    'trusts the store %s',
    async (name) => {
      expect(await connect(SSL + store('trust', name), { tls: TLS })).toBe('ok');
    },
  );

  it.each(
    [
      store('key', 'ec.p12'),
      store('key', 'rsa-java8.p12'),
      `${store('key', 'ec.jks')}ssl.key.password=key-secret`,
      `ssl.keystore.type=PEM\nssl.keystore.location=${pathOf('ec-encrypted.pem')}\nssl.key.password=key-secret`,
      `ssl.keystore.key=${textOf('ec.key').replaceAll('\n', ' \\\n')}\nssl.keystore.certificate.chain=${(textOf('ec.pem') + textOf('issuer.pem')).replaceAll('\n', '')}`,
    ].map((text, at) => [at, text] as const),
  )('shows the certificate of key store %i', async (_, properties) => {
    expect(await connect(TRUSTING + properties, { tls: MUTUAL })).toBe('ok');
  });

  it.each<[string, string, Server, RegExp]>([
    ['another CA', SSL + store('trust', 'other-ca.pem'), { tls: TLS }, /certificate.*Check the certificates/],
    [
      'a trust store that has the issuer only in the chain of a key',
      SSL + store('trust', 'ec.p12'),
      { tls: TLS },
      /Check the certificates/,
    ],
    ['no trust store', SSL, { tls: TLS }, /certificate.*Check the certificates/],
    ['another name', TRUSTING, { tls: TLS, host: '127.0.0.1' }, /does not match.*Check the certificates/],
    [
      'a name that is not checked',
      `${TRUSTING}ssl.endpoint.identification.algorithm=`,
      { tls: TLS, host: '127.0.0.1' },
      /^ok$/,
    ],
    [
      'only the name is not checked',
      `${SSL}ssl.endpoint.identification.algorithm=`,
      { tls: TLS },
      /Check the certificates/,
    ],
    ['no certificate of its own', TRUSTING, { tls: MUTUAL }, /^unavailable: .*--command-config/],
    ['a port with TLS', '', { tls: TLS }, /whether the port needs TLS/],
    [
      'a version that is not enabled',
      `${TRUSTING}ssl.enabled.protocols=TLSv1.3`,
      { tls: { ...TLS, maxVersion: 'TLSv1.2' } },
      /protocol version/,
    ],
    [
      'an older version as the newest',
      `${TRUSTING}ssl.protocol=TLSv1.2`,
      { tls: { ...TLS, minVersion: 'TLSv1.3' } },
      /protocol version/,
    ],
  ])('with %s', async (_, properties, server, outcome) => {
    vi.stubEnv('NODE_TLS_REJECT_UNAUTHORIZED', '0');
    vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
    onTestFinished(() => void (vi.unstubAllEnvs(), vi.restoreAllMocks()));
    expect(await connect(properties, server)).toMatch(outcome);
  });
});

it.each(['two-keys.jks', 'two-keys.p12'])(
  'says that it has taken the first key of %s, if the broker refuses it',
  async (name) => {
    const [two, one] = [
      await readAccess(saved(SSL + store('key', name))),
      await readAccess(saved(SSL + store('key', 'ec.p12'))),
    ];
    const alert = 'TLS: sslv3 alert bad certificate';
    expect(two.explain(alert)).toMatch(
      /bad certificate\. ssl\.keystore\.location has 2 keys, and evenkeel has taken the first/,
    );
    expect([one.explain(alert), two.explain('connect ECONNREFUSED')]).toEqual([
      alert,
      'connect ECONNREFUSED',
    ]);
  },
);

describe('SASL', () => {
  const plain = (password: string) => (message: string) => (message === `\0op\0${password}` ? '' : null);

  it.each([
    ['username="op" password="a secret;="', 'a secret;='],
    ['/* the user */ username="op" password="//secret"; // in production', '//secret'],
    ["username=op password = 'se\\\\'cret'", "se'cret"],
    ['username="op" password="s\\u00e9cret"', 'sécret'],
  ])('logs in with PLAIN and %s', async (options, password) => {
    expect(await connect(sasl('PLAIN', options), { login: plain(password) })).toBe('ok');
  });

  it.each([
    ['CRLF', (text: string) => text.replaceAll('\n', '\r\n')],
    ['a byte order mark', (text: string) => `\ufeff${text}`],
    ['UTF-16', (text: string) => Buffer.from(`\ufeff${text}`, 'utf16le')],
  ])('reads a file with %s', async (_, save) => {
    const logins: string[] = [];
    await connect(save(sasl('PLAIN', 'username=op password=secret')), {
      login: (message) => (logins.push(message), ''),
    });
    expect(logins).toEqual(['\0op\0secret']);
  });

  it.each<[string, Server['login'], RegExp]>([
    ['knows the password', scramServer('secret'), /^ok$/],
    [
      'has another password',
      scramServer('other'),
      /SASL_AUTHENTICATION_FAILED.*Check the mechanism, the user and the password/,
    ],
    [
      'only pretends to know it',
      scramServer('other', { checks: false }),
      /has not proved that it knows the password/,
    ],
    ['asks for few rounds', scramServer('secret', { rounds: 1 }), /challenge is invalid/],
    ['changes the nonce', () => 'r=other,s=AA==,i=4096', /challenge is invalid/],
  ])('logs in with SCRAM only to a server that proves itself: one that %s', async (_, login, outcome) => {
    expect(await connect(sasl('SCRAM-SHA-512', 'username="op" password="secret"'), { login })).toMatch(
      outcome,
    );
  });

  it('follows the example of RFC 7677', async () => {
    const nonce = 'rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0';
    const answers = [
      `r=${nonce},s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096`,
      'v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=',
    ];
    const sent: string[] = [];
    const sendRequest = async (_: unknown, { authBytes }) => ({
      authBytes: answers[sent.push(String(authBytes)) - 1],
    });
    await scram(256, 'user', 'pencil', () => nonce.slice(0, 20)).authenticate({ sendRequest });
    expect(sent[1]).toBe(`c=biws,r=${nonce},p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=`);
  });

  it('logs in again if the broker ends a connection whose login has expired', async () => {
    let [logins, hasExpired] = [0, false];
    const onRequest = (request: string, socket: Socket) => {
      if (hasExpired || !isSameApi(request, CALLS[3]!.request)) return;
      hasExpired = true;
      socket.destroy();
    };
    await connect(sasl('PLAIN', 'username=op password=secret'), { onRequest, login: () => (logins++, '') });
    expect(logins).toBe(2);
  });
});

it.each<[string, RegExp]>([
  ['security.protocol=SASL_SSL', /sasl\.mechanism .* defaults to GSSAPI.*add --via tools$/],
  [sasl('OAUTHBEARER', 'clientSecret="secret"'), /login module that does not fit sasl\.mechanism/],
  [sasl('AWS_MSK_IAM', ''), /sasl\.mechanism .* is AWS_MSK_IAM.*add --via tools$/],
  [sasl('PLAIN \\\n password=secret', ''), /sasl\.mechanism .* must be PLAIN or/],
  [sasl('SCRAM-SHA-256', 'username=a password=secret tokenauth=true'), /delegation token.*add --via tools$/],
  ['security.protocol=SASL_SSL\nsasl.mechanism=PLAIN', /sasl\.jaas\.config .* is missing.*add --via tools$/],
  [sasl('PLAIN', 'username=a password="secret'), /sasl\.jaas\.config .* must be like/],
  ['config.providers=file', /config\.providers .*add --via tools$/],
  [`${SSL}ssl.engine.factory.class=a.B`, /ssl\.engine\.factory\.class .*add --via tools$/],
  [`${SSL}ssl.keystore.type=PKCS11`, /ssl\.keystore\.type .*add --via tools$/],
  [`${SSL}ssl.truststore.type=Windows-ROOT`, /ssl\.truststore\.type .*add --via tools$/],
  [sasl('PLAIN', 'username=a\u00a0password="secret" b'), /sasl\.jaas\.config .* no-break space/],
  [sasl('PLAIN.', ''), /sasl\.mechanism .* must be PLAIN .* other sign after it$/],
  ['security.protocol=TLS', /security\.protocol .* is TLS, and not PLAINTEXT or SSL/],
  ['ssl.truststore.location=C:\\users\\secret', /Write a backslash as/],
  [SSL + store('trust', 'trust.jks', 'no-secret'), /ssl\.truststore\.location .* password is wrong/],
  [SSL + store('trust', 'trust.p12', 'no-secret'), /ssl\.truststore\.location .* password is wrong/],
  [SSL + store('trust', 'make.sh'), /ssl\.truststore\.location .* is not JKS, PKCS12 or PEM/],
  [SSL + store('trust', 'ec.key'), /ssl\.truststore\.location .* has no certificate/],
  [SSL + store('key', 'ec.jks'), /ssl\.key\.password is wrong or missing/],
  [SSL + store('key', 'ec-encrypted.pem'), /ssl\.keystore\.location .* Check ssl\.key\.password/],
  [SSL + store('key', 'none'), /^not_found: ssl\.keystore\.location: no such file/],
  [`a=${'b'.repeat(1e6)}`, /^limit_exceeded/],
  [
    `${SSL}ssl.truststore.location=/trust.jks \\\nssl.truststore.password=secret`,
    /does not end with a backslash/,
  ],
  [`${SSL}ssl.truststore.location=C:\\kafka\\trust.p12`, /write each backslash/],
  [
    'partitioner.class=a.B\nssl.truststore.location=\nssl.protocol=TLSv1.2\nsasl.login.retry.backoff.ms=5',
    /^ok$/,
  ],
  ['ssl.truststore.location=unused', /ssl\.truststore\.location .* no effect.* defaults to PLAINTEXT/],
  [`${sasl('PLAIN', 'username=a password=secret')}${SSL}`, /sasl\.mechanism .* no effect.* is SSL/],
  [`${SSL}ssl.trustore.location=a`, /ssl\.trustore\.location .* does not know it/],
  ['SECURITY_PROTOCOL=SSL', /SECURITY_PROTOCOL .* does not know it/],
  ['security.protocol="SASL_SSL"', /security\.protocol .* is in quotes.* Remove them$/],
  [`${SSL}ssl.endpoint.identification.algorithm=""`, /algorithm .* is in quotes/],
  [`${SSL}ssl.endpoint.identification.algorithm=ldaps`, /algorithm .* is ldaps, and not https or none$/],
  [`${SSL}ssl.trustmanager.algorithm=Own`, /ssl\.trustmanager\.algorithm .*add --via tools$/],
  [SSL + store('trust', 'trust.jks', '"store-secret"'), /The quotes around ssl\.truststore\.password count/],
])('a file is used, or the error names its setting: case %#', async (properties, outcome) => {
  expect(await connect(properties)).toMatch(outcome);
});

describe('damaged input', () => {
  const seeds = Array.from({ length: scaled(300) }, (_, i) => SEED * 100_000 + i);

  it('in a JKS store is read or refused, and never crashes the reader', () => {
    const outcomes = new Set<string>();
    for (const seed of seeds) {
      const dice = new Dice(seed);
      const whole = readFileSync(pathOf(dice.oneIn(2) ? 'ec.jks' : 'trust.jks'));
      const bytes = whole.subarray(0, dice.oneIn(4) ? dice.below(whole.length) : undefined);
      for (let count = dice.below(3); count > 0; count--)
        bytes[dice.below(dice.oneIn(2) ? 60 : bytes.length)] = dice.below(256);
      try {
        readKeyStore(bytes, undefined, 'key-secret');
        outcomes.add('read');
      } catch (error) {
        outcomes.add(error instanceof StoreProblem ? 'refused' : `seed ${seed}: ${String(error)}`);
      }
    }
    expect([...outcomes].sort()).toEqual(['read', 'refused']);
  });

  it('in a JAAS entry never changes a quoted password, or is refused', () => {
    for (const seed of seeds) {
      const dice = new Dice(seed);
      const password = Array.from({ length: dice.below(12) }, () => 'a1 "\';=\\#é'[dice.below(10)]).join('');
      const entry = `a.PlainLoginModule required username=u password="${password.replaceAll(/["\\]/g, '\\$&')}";`;
      expect(readJaas(entry)?.options.get('password'), entry).toBe(password);
      expect([undefined, password], entry).toContain(
        readJaas(entry.slice(0, dice.below(entry.length)))?.options.get('password'),
      );
    }
  });
});
