// Logs in with the files of kcat and of Confluent's clients.
import { dirname } from 'node:path';
import { expect, it } from 'vitest';
import { connect, MUTUAL, pathOf, saved, textOf, TLS, type Server } from './login-rig.ts';

const SSL = 'security.protocol=ssl\n';
const TRUSTING = `${SSL}ssl.ca.location=${pathOf('ca.pem')}\n`;
const SASL = 'security.protocol=sasl_plaintext\nsasl.mechanisms=PLAIN\n';
const USER = `${SASL}sasl.username=op\nsasl.password=secret\n`;
const JAAS = 'sasl.jaas.config=a.PlainLoginModule required username=op password=secret;';
const inline = (text: string) => text.replaceAll('\n', String.raw`\n`);

it.each([
  ['its own names', USER, 'secret'],
  ["Java's name for the mechanism", USER.replace('mechanisms', 'mechanism'), 'secret'],
  ['backslashes', `${SASL}sasl.password=a\\user\\tsecret\\\nsasl.username=op`, 'a\\user\\tsecret\\'],
  ['UTF-8 and signs', `${SASL}sasl.username = op \nsasl.password = sécret=#: 1`, 'sécret=#: 1'],
  ['a section, comments and CRLF', `[default]\n# Kafka\n${USER}`.replaceAll('\n', '\r\n'), 'secret'],
  ['a byte order mark', `\ufeff${USER}`, 'secret'],
  ['the same user for Java', USER + JAAS, 'secret'],
])('logs in with %s', async (_, properties, password) => {
  const logins: string[] = [];
  const outcome = await connect(properties, { login: (message) => (logins.push(message), '') });
  expect({ outcome, logins }).toEqual({ outcome: 'ok', logins: [`\0op\0${password}`] });
});

it('trusts only the hashed files of a directory', async () => {
  const outcomeWith = (name: string) =>
    connect(`${SSL}ssl.ca.location=${dirname(saved(textOf('ca.pem'), name))}`, { tls: TLS });
  expect(await outcomeWith('0123abcd.0')).toBe('ok');
  expect(await outcomeWith('ca.pem')).toMatch(/ssl\.ca\.location .* has no certificate/);
});

it.each<[string, string, Server, RegExp]>([
  ['a CA file', TRUSTING, { tls: TLS }, /^ok$/],
  ['another CA', `${SSL}ssl.ca.location=${pathOf('other-ca.pem')}`, { tls: TLS }, /Check the certificates/],
  ['the usual CAs', `${SSL}ssl.ca.location=probe`, { tls: TLS }, /Check the certificates/],
  ['another name', TRUSTING, { tls: TLS, host: '127.0.0.1' }, /does not match/],
  [
    'no check of the name',
    `${TRUSTING}ssl.endpoint.identification.algorithm=none`,
    { tls: TLS, host: '127.0.0.1' },
    /^ok$/,
  ],
  ['no check at all', `${SSL}enable.ssl.certificate.verification=false`, { tls: TLS }, /^ok$/],
  [
    'an encrypted key',
    `${TRUSTING}ssl.key.location=${pathOf('ec-encrypted.pem')}\nssl.certificate.location=${pathOf('ec-encrypted.pem')}\nssl.key.password=key-secret`,
    { tls: MUTUAL },
    /^ok$/,
  ],
  [
    'inline PEM',
    `${SSL}ssl.ca.pem=${inline(textOf('ca.pem'))}\nssl.key.pem=${inline(textOf('ec.key'))}\nssl.certificate.pem=${inline(textOf('ec.pem') + textOf('issuer.pem'))}`,
    { tls: MUTUAL },
    /^ok$/,
  ],
  [
    'a key store',
    `${TRUSTING}ssl.keystore.location=${pathOf('ec.p12')}\nssl.keystore.password=store-secret`,
    { tls: MUTUAL },
    /^ok$/,
  ],
  [
    'a password in quotes',
    `${SASL}sasl.username=op\nsasl.password="secret"`,
    { login: () => null },
    /The quotes around sasl\.password count/,
  ],
])('connects with %s', async (_, properties, server, outcome) => {
  expect(await connect(properties, server)).toMatch(outcome);
});

it.each<[string, RegExp]>([
  [`${SSL}ssl.ca.location=absent.pem`, /^not_found: ssl\.ca\.location: no such file/],
  [`${SSL}ssl.key.location=${pathOf('ec.key')}`, /ssl\.key\.location .* needs both/],
  [`${SSL}ssl.certificate.location=${pathOf('ec.pem')}`, /ssl\.certificate\.location .* needs both/],
  [
    `${SSL}ssl.key.location=${inline(textOf('ec.key'))}`,
    /^[^-]*ssl\.key\.location .* (?:must name a file, and has PEM itself)$/,
  ],
  [`${TRUSTING}ssl.crl.location=a.pem`, /ssl\.crl\.location .* Correct or remove it$/],
  [`${TRUSTING}ssl.cipher.suites=AES256`, /ssl\.cipher\.suites .* Correct or remove it$/],
  [`${TRUSTING}ssl.truststore.location=a.jks`, /ssl\.ca\.location .* contradicts ssl\.truststore\.location/],
  [`${USER}ssl.ca.location=a.pem`, /ssl\.ca\.location .* no effect.* is SASL_PLAINTEXT/],
  [`${SASL}sasl.username=op`, /sasl\.password .* is missing$/],
  [USER.replace('sasl.mechanisms=PLAIN', ''), /sasl\.mechanism .* is missing, and sasl\.username needs it/],
  [`${USER}sasl.mechanism=SCRAM-SHA-256`, /sasl\.mechanisms .* contradicts sasl\.mechanism\./],
  [USER + JAAS.replace('secret', 'other-secret'), /sasl\.password .* contradicts sasl\.jaas\.config/],
  [`${USER}[test]\nsasl.password=other-secret`, /sasl\.password .* has a second value in line 6/],
  [`${SASL}sasl.password secret`, /line 3 of .* is not like name=value/],
  [SASL.replace('PLAIN', 'GSSAPI'), /is GSSAPI.* --via tools, and give them a file with Java's settings/],
])('refuses a setting by its name: case %#', async (properties, outcome) => {
  expect(await connect(properties)).toMatch(outcome);
});

it.each([
  ['[dev]\nenable.ssl.certificate.verification=false\n[prod]\nsecurity.protocol=SSL', /in several sections/],
  [
    'ssl.endpoint.identification.algorithm=https',
    /has no effect, since security.protocol defaults to PLAINTEXT/,
  ],
  ['admin.security.protocol=SSL', /has no effect with its prefix/],
  ['security.protocol=SSL\\\nssl.key.password:secret', /security.protocol .* must be PLAINTEXT or/],
  [
    'security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.jaas.config=a.PlainLoginModule required username=a password=b\nscope=c;',
    /sasl.jaas.config .* must be like/,
  ],
])('refuses %j, which would connect otherwise than it says', async (text, message) => {
  expect(await connect(text)).toMatch(message);
});
