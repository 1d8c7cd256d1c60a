import { fieldOf, isError } from '../../platform/thrown.ts';
import { OWNER_HEADER, parseOwner, type Owner } from '../owner.ts';

/** The HTTP status 421, Misdirected Request, with which a worker refuses a key that it does not own. */
const NOT_THE_OWNER = 421;

/**
 * Returns the HTTP response with status 421 that an attempt has returned or thrown, or `null`. `fetch` and axios call the
 * status `status`; `node:http`, undici and got call it `statusCode`. Clients that throw put the response into the error.
 */
export function misdirectedAnswer(outcome: unknown): unknown {
  const candidates = isError(outcome) ? [fieldOf(outcome, 'response'), outcome] : [outcome];
  const has421 = (each: unknown): boolean =>
    fieldOf(each, 'status') === NOT_THE_OWNER || fieldOf(each, 'statusCode') === NOT_THE_OWNER;
  return candidates.find(has421) ?? null;
}

/** Returns the newer owner that a response with status 421 names. */
export function ownerInResponse(response: unknown): Owner | null {
  const headers = fieldOf(response, 'headers');
  const get = fieldOf(headers, 'get');
  return parseOwner(
    typeof get === 'function' ? get.call(headers, OWNER_HEADER) : fieldOf(headers, OWNER_HEADER),
  );
}

/** Returns the newer owner that an error names in `data.owner`, as `worker.run` and the kit do. */
export function ownerInError(error: unknown): Owner | null {
  const owner = fieldOf(fieldOf(error, 'data'), 'owner');
  const leader = fieldOf(owner, 'leader');
  const epoch = fieldOf(owner, 'epoch');
  return typeof leader === 'string' && Number.isSafeInteger(epoch) ? { leader, epoch: Number(epoch) } : null;
}

/** Discards the body of a response. An unread body would keep its connection busy. */
export async function discard(response: unknown): Promise<void> {
  const body = fieldOf(response, 'body');
  // The ways to discard, in order: a web stream, undici's body, a Node stream, and a `node:http` response,
  // which is its own body.
  const ways = [
    [body, 'cancel'],
    [body, 'dump'],
    [body, 'resume'],
    [response, 'resume'],
  ] as const;
  for (const [stream, name] of ways) {
    const method = fieldOf(stream, name);
    if (typeof method !== 'function') continue;
    try {
      await method.call(stream);
    } catch {
      // Discarding fails if the attempt has already read the body, which is fine.
    }
    return;
  }
}
