// The header `evenkeel-caller` is `<the owner's public key>.<the sender's>.<their token>.<the claim as JSON>`.
import type { IncomingMessage } from 'node:http';
import { restore, type Claim } from './caller-claim.ts';
import { CALLER_HEADER, HOP_HEADER } from './headers.ts';
import { isTokenOf, ownHopKey, tokenFor, trust } from './hop-keys.ts';

/** A request that says that a worker has passed it on. */
export interface ReceivedHop {
  readonly mark: string;
  /** With `absent`, the sender may be a worker without a key or a stranger, and counts as the caller. */
  readonly proof: 'valid' | 'invalid' | 'absent';
}

/** The parts of `evenkeel-caller`, before they are checked. */
export interface Proof {
  readonly sender: string;
  readonly token: string;
  readonly claim: string;
}

const PROVEN = Symbol('evenkeel hop');
type Received = IncomingMessage & { [PROVEN]?: ReceivedHop | null };

/** Returns the value of `evenkeel-caller`, or `undefined` if the owner has registered no valid key. */
export function prove(ownersKey: string | undefined, claim: Claim | string | null): string | undefined {
  if (ownersKey === undefined || !trust(ownersKey)) return undefined;
  return `${ownersKey}.${ownHopKey()}.${tokenFor(ownersKey)}.${JSON.stringify(claim)}`;
}

/** Returns the proof that a hop offers to this process, or `null` if it offers none or has been accepted. */
export function proofOf({ headers }: IncomingMessage): Proof | null {
  return headers[HOP_HEADER] === undefined ? null : parseProof(headers[CALLER_HEADER]);
}

/** Splits a value of `evenkeel-caller`. Returns `null` if it is not meant for this process. */
export function parseProof(text: unknown): Proof | null {
  if (typeof text !== 'string') return null;
  const [owner = '', sender = '', token = ''] = text.split('.', 3);
  // A process may have loaded this library twice, as under Jest. Each copy leaves the hops of the other alone.
  if (owner !== ownHopKey()) return null;
  return { sender, token, claim: text.slice(`${owner}.${sender}.${token}.`.length) };
}

/** Gives a hop its caller's address and headers back, if its proof holds. Returns whether it does. */
export function acceptProof(request: Received, { sender, token, claim }: Proof, isUpgrade: boolean): boolean {
  if (!isTokenOf(sender, token)) return false;
  const mark = String(request.headers[HOP_HEADER]);
  try {
    restore(request, JSON.parse(claim) as Claim, isUpgrade);
  } catch {
    // A proxy between the workers may have damaged the claim, and an error here would end the process.
    return false;
  }
  request[PROVEN] = { mark, proof: 'valid' };
  return true;
}

/** Returns the hop by which a request has come, or `null`. From then on, the request counts as this worker's own. */
export function takeHop(request: Received): ReceivedHop | null {
  const hop = request[PROVEN];
  if (hop) {
    request[PROVEN] = null;
    return hop;
  }
  const mark = request.headers[HOP_HEADER]?.toString();
  if (mark === undefined) return null;
  // The header is removed, so that work which copies its headers to another service does not pass it on.
  Reflect.deleteProperty(request.headers, HOP_HEADER);
  return { mark, proof: CALLER_HEADER in request.headers ? 'invalid' : 'absent' };
}
