import type { Clock } from '../platform/clock.ts';
import { EvenkeelError } from '../errors.ts';
import { jsonInSlices } from '../platform/encoding/json-in-slices.ts';
import type { AnswerOf, Applicant, ParamsOf, Services } from './services.ts';

/** The most bytes of the parameters, or of the answer, of one call between members. */
export const MAX_CALL_BYTES = 8 * 1024 * 1024;

/** The calls of the peer transport. Parameters and answers are bytes. */
export interface PeerCaller {
  serve(
    method: string,
    service: (params: Uint8Array, context: { readonly deadlineMs: number }) => Promise<Uint8Array>,
  ): void;
  call(peer: string, method: string, params: Uint8Array, deadlineMs: number): Promise<Uint8Array>;
  readonly applicants: readonly Applicant[];
}

/** Runs a service on another member. Calls between members are JSON; `undefined` fields are left out. */
export async function askPeer<K extends keyof Services>(
  peers: PeerCaller,
  member: string,
  service: K,
  params: ParamsOf<K>,
  deadlineMs: number,
): Promise<AnswerOf<K>> {
  const answer = await peers.call(member, service, Buffer.from(JSON.stringify(params)), deadlineMs);
  return parse(answer) as AnswerOf<K>;
}

/** Lets the other members run a service here. */
export function serveToPeers<K extends keyof Services>(
  peers: PeerCaller,
  clock: Clock,
  service: K,
  run: Services[K],
): void {
  peers.serve(service, async (params) => {
    const answer = await runService<K>(run, parse(params) as ParamsOf<K>);
    const { pieces } = await jsonInSlices(answer, clock, MAX_CALL_BYTES);
    return Buffer.concat(pieces.map((piece) => Buffer.from(piece)));
  });
}

/**
 * Calls a service. The cast is needed because the compiler cannot see that `Services[K]` takes `ParamsOf<K>`
 * for a generic K.
 */
export function runService<K extends keyof Services>(
  run: Services[K],
  params: ParamsOf<K>,
): Promise<AnswerOf<K>> {
  return (run as (params: ParamsOf<K>) => Promise<AnswerOf<K>>)(params);
}

function parse(bytes: Uint8Array): unknown {
  try {
    return JSON.parse(Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString('utf8'));
  } catch {
    throw new EvenkeelError('protocol_error', 'another member sent bytes that are not valid JSON');
  }
}
