/** The secret part of a token, and a JWT. Both match if they are cut short, as in a quotation. */
const SECRETS = /(?<=evk_[0-9a-f]{16}_)[0-9a-f]+|(?<![\w-])eyJ[\w.-]{20,}/g;
const WHOLE_TOKEN = /evk_[0-9a-f]{16}_[0-9a-f]{64}/;

/** Returns the text with `[redacted]` in the place of tokens. People paste them into the wrong field. */
export function withoutSecrets(text: string): string {
  return text.includes('evk_') || text.includes('eyJ') ? text.replace(SECRETS, '[redacted]') : text;
}

/** Whether the bytes contain a token that a cluster has made. */
export function containsToken(data: Uint8Array): boolean {
  const bytes = Buffer.from(data.buffer, data.byteOffset, data.byteLength);
  return bytes.includes('evk_') && WHOLE_TOKEN.test(bytes.toString('latin1'));
}
