import { exportJWK, generateKeyPair, SignJWT } from 'jose';

export const ISSUED = { iss: 'https://id.example', aud: 'evenkeel' };

/** An identity provider: its key set as JSON, and a function that signs claims. They are valid for an hour by default. */
export async function createIssuer(
  kid = 'k1',
): Promise<{ keys: string; sign: (claims: object, header?: object) => Promise<string> }> {
  const { publicKey, privateKey } = await generateKeyPair('ES256');
  return {
    keys: JSON.stringify({ keys: [{ ...(await exportJWK(publicKey)), kid }] }),
    sign: (claims, header = { kid }) =>
      new SignJWT({ ...ISSUED, sub: 'ann', exp: Math.floor(Date.now() / 1_000) + 3_600, ...claims })
        .setProtectedHeader({ alg: 'ES256', ...header })
        .sign(privateKey),
  };
}
