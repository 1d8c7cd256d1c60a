// The header `evenkeel-caller` is `<the owner's public key>.<the sender's>.<code>.<claim>`. The code covers the
// claim, the request's line and the hop's mark.
import type { IncomingMessage } from 'node:http';
import { restore, type Claim } from './caller-claim.ts';
import { CALLER_HEADER, HOP_HEADER } from './headers.ts';
import { isSigned, ownHopKey, sign, trust } from './hop-keys.ts';

/** A request that says that a worker has passed it on. */
export interface ReceivedHop {
  readonly mark: string;
  /** With `absent`, the sender may be a worker of an earlier release or a stranger, and counts as the caller. */
  readonly proof: 'valid' | 'invalid' | 'absent';
}

interface Signed {
  readonly mark: string;
  readonly method: string | undefined;
  readonly url: string | undefined;
}

const proven = new WeakMap<IncomingMessage, ReceivedHop>();

/** Returns the value of `evenkeel-caller`, or `undefined` if the owner has registered no valid key. */
export function prove(ownersKey: string | undefined, signed: Signed, claim: Claim): string | undefined {
  if (ownersKey === undefined || !trust(ownersKey)) return undefined;
  const text = Buffer.from(JSON.stringify(claim)).toString('base64url');
  return `${ownersKey}.${ownHopKey()}.${sign(ownersKey, signedText(ownHopKey(), signed, text))}.${text}`;
}

/** Returns the key that a hop names as its sender's, as long as its proof has not been accepted. */
export function claimedSender({ headers }: IncomingMessage): string | undefined {
  if (!(HOP_HEADER in headers)) return undefined;
  const [owner, sender] = String(headers[CALLER_HEADER]).split('.');
  // A process may have loaded this library twice, as under Jest. Each copy leaves the hops of the other alone.
  return owner === ownHopKey() ? sender : undefined;
}

/** Gives a hop its caller's address and headers back, if its proof holds. Returns whether it does. */
export function acceptProof(request: IncomingMessage, isUpgrade: boolean): boolean {
  const { headers, method, url } = request;
  const mark = String(headers[HOP_HEADER]);
  const [, key = '', code = '', text = ''] = String(headers[CALLER_HEADER]).split('.');
  if (!isSigned(key, signedText(key, { mark, method, url }, text), code)) return false;
  restore(request, JSON.parse(Buffer.from(text, 'base64url').toString()) as Claim, isUpgrade);
  proven.set(request, { mark, proof: 'valid' });
  return true;
}

/** Returns the hop by which a request has come, or `null`. From then on, the request counts as this worker's own. */
export function takeHop(request: IncomingMessage): ReceivedHop | null {
  const hop = proven.get(request);
  proven.delete(request);
  const mark = request.headers[HOP_HEADER]?.toString();
  if (hop !== undefined || mark === undefined) return hop ?? null;
  // The header is removed, so that work which copies its headers to another service does not pass it on.
  Reflect.deleteProperty(request.headers, HOP_HEADER);
  return { mark, proof: CALLER_HEADER in request.headers ? 'invalid' : 'absent' };
}

function signedText(sender: string, { mark, method, url }: Signed, claim: string): string {
  return [sender, mark, method, url, claim].join('\n');
}
