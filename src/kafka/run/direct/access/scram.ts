// The library's SCRAM neither checks the server's proof nor escapes names, and it damages a salt that is not UTF-8.
import { createHash, createHmac, pbkdf2, randomUUID } from 'node:crypto';
import { promisify } from 'node:util';
import { API, type SASLProvider } from 'kafka-ts';
import { NoResponse } from '../outcomes.ts';

/** Kafka's client refuses fewer rounds, which would make the password easier to guess. Far more could only hang the command. */
const ROUNDS = { least: 4_096, most: 1_000_000 };
const CHALLENGE = /^r=([^,]+),s=([^,]+),i=(\d+)(?:,|$)/;

/** Logs in as RFC 5802 describes. */
export function scram(
  bits: 256 | 512,
  user: string,
  password: string,
  newNonce: () => string = randomUUID,
): SASLProvider {
  const digest = `sha${bits}`;
  const hmac = (key: Buffer, text: string): Buffer => createHmac(digest, key).update(text).digest();
  return {
    mechanism: `SCRAM-SHA-${bits}`,
    async authenticate({ sendRequest }) {
      const ask = async (text: string): Promise<string> =>
        String((await sendRequest(API.SASL_AUTHENTICATE, { authBytes: Buffer.from(text) })).authBytes);
      const ownNonce = newNonce();
      const first = `n=${user.replaceAll('=', '=3D').replaceAll(',', '=2C')},r=${ownNonce}`;
      const challenge = await ask(`n,,${first}`);
      const [, nonce = '', salt = '', digits] = CHALLENGE.exec(challenge) ?? [];
      const rounds = Number(digits);
      if (!nonce.startsWith(ownNonce) || !(rounds >= ROUNDS.least && rounds <= ROUNDS.most))
        throw new NoResponse('login', 'its SCRAM challenge is invalid');
      const salted = await promisify(pbkdf2)(password, Buffer.from(salt, 'base64'), rounds, bits / 8, digest);
      const last = `c=biws,r=${nonce}`;
      const signed = `${first},${challenge},${last}`;
      const key = hmac(salted, 'Client Key');
      const proof = hmac(createHash(digest).update(key).digest(), signed).map((byte, at) => byte ^ key[at]!);
      const answer = await ask(`${last},p=${Buffer.from(proof).toString('base64')}`);
      if (answer.split(',')[0] !== `v=${hmac(hmac(salted, 'Server Key'), signed).toString('base64')}`)
        throw new NoResponse('login', 'it has not proved that it knows the password');
    },
  };
}
