/**
 * Matches a token or a JWT, even one that is cut short. The capture group is the part that is not secret. It
 * stays visible, so that a name that only looks like a token can still be recognised.
 */
const SECRETS = /(evk_[0-9a-f]{16}_|(?<![\w-])eyJ[\w-]+\.[\w-]+\.)[\w-]+/g;
const WHOLE_TOKEN = /evk_[0-9a-f]{16}_[0-9a-f]{64}/;

/** Returns the text with `[redacted]` for the secret part of tokens. People paste them into the wrong field. */
export function withoutSecrets(text: string): string {
  return text.includes('evk_') || text.includes('eyJ') ? text.replace(SECRETS, '$1[redacted]') : text;
}

/** Whether the bytes contain a token that a cluster has made. */
export function containsToken(data: Uint8Array): boolean {
  const bytes = Buffer.from(data.buffer, data.byteOffset, data.byteLength);
  return bytes.includes('evk_') && WHOLE_TOKEN.test(bytes.toString('latin1'));
}
