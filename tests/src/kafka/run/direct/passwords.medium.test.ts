// Opens stores and keys whose passwords are not ASCII, however the properties file spells them.
import { describe, expect, it } from 'vitest';
import { connect, MUTUAL, pathOf, TLS } from './login-rig.ts';

const PASSWORD = 'secret-Schlüssel-voilà';
const SSL = 'security.protocol=SSL\n';
const trustStore = (name: string, password: string) =>
  `${SSL}ssl.truststore.location=${pathOf(name)}\nssl.truststore.password=${password}\n`;
const keyStore = (name: string, password: string) =>
  `${trustStore('ca.pem', '')}ssl.keystore.location=${pathOf(name)}\nssl.${name.endsWith('.pem') ? 'key' : 'keystore'}.password=${password}\n`;
const escaped = (text: string) =>
  text.replaceAll(/[^\n -~]/g, (char) => `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`);

describe.each<[string, (text: string) => string | Buffer]>([
  ['with escapes', escaped],
  ['in ISO 8859-1', (text) => Buffer.from(text, 'latin1')],
  ['in UTF-8', (text) => text],
  ['in UTF-8 with a byte order mark', (text) => `\uFEFF${text}`],
])('a file of Java %s', (_, spelt) => {
  it.each(['accents.p12', 'accents-legacy.p12', 'accents-mixed.p12', 'accents.jks', 'accents.pem'])(
    'opens the key store %s',
    async (name) => {
      expect(await connect(spelt(keyStore(name, PASSWORD)), { tls: MUTUAL })).toBe('ok');
    },
  );

  it.each(['accents-trust.p12', 'accents-trust.jks'])('opens the trust store %s', async (name) => {
    expect(await connect(spelt(trustStore(name, PASSWORD)), { tls: TLS })).toBe('ok');
  });

  it('is told if its password is wrong', async () => {
    expect(await connect(spelt(keyStore('accents.p12', `${PASSWORD}ü`)))).toMatch(/password is wrong/);
  });
});

it.each([
  ['escapes', escaped(keyStore('cyrillic.p12', 'secret-ключ-🔑'))],
  ['UTF-8', keyStore('cyrillic.p12', 'secret-ключ-🔑')],
  [
    'a file of librdkafka',
    `${SSL}ssl.ca.location=${pathOf('ca.pem')}\nssl.keystore.location=${pathOf('cyrillic.p12')}\nssl.keystore.password=secret-ключ-🔑`,
  ],
])('a password beyond ISO 8859-1 opens its store from %s', async (_, properties) => {
  expect(await connect(properties, { tls: MUTUAL })).toBe('ok');
});
