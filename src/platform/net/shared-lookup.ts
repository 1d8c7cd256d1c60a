import dns, { type LookupAddress, type LookupOptions } from 'node:dns';
import type { LookupFunction } from 'node:net';
import { unawaited } from '../unawaited.ts';

/** How long a dial waits for the resolver before it uses an earlier answer, in ms. */
export const LOOKUP_PATIENCE_MS = 250;
const MAX_NAMES = 10_000;

/**
 * Returns a `lookup` for sockets that outlasts a slow or failing resolver: it then uses the last answer. Dials of one
 * name share a query, because each query occupies one of Node's few threads until the resolver gives up.
 */
export function createSharedLookup(resolve = askSystem): LookupFunction {
  const queries = new Map<string, Promise<LookupAddress[]>>();
  const answers = new Map<string, LookupAddress[]>();

  async function ask(host: string, options: LookupOptions): Promise<LookupAddress[]> {
    try {
      const found = await resolve(host, options);
      if (answers.size >= MAX_NAMES) answers.clear();
      answers.set(host, found);
      return found;
    } catch (error) {
      // If the name no longer exists, the earlier answer is dropped, because its address may belong to
      // another machine now.
      if ((error as NodeJS.ErrnoException).code === 'ENOTFOUND') answers.delete(host);
      const last = answers.get(host);
      if (last === undefined) throw error;
      return last;
    }
  }

  function addressesOf(host: string, options: LookupOptions): Promise<LookupAddress[]> {
    const query = queries.getOrInsertComputed(host, () =>
      ask(host, options).finally(() => queries.delete(host)),
    );
    const last = answers.get(host);
    if (last === undefined) return query;
    const late = new Promise<LookupAddress[]>((use) => setTimeout(use, LOOKUP_PATIENCE_MS, last).unref());
    return Promise.race([query, late]);
  }

  async function respond(...[host, options, reply]: Parameters<LookupFunction>): Promise<void> {
    let found: LookupAddress[];
    try {
      found = await addressesOf(host, options);
    } catch (error) {
      return reply(error as NodeJS.ErrnoException, []);
    }
    if (options.all === true) reply(null, found);
    else reply(null, found[0]?.address ?? '', found[0]?.family);
  }

  return (...question) => unawaited(respond(...question));
}

function askSystem(host: string, options: LookupOptions): Promise<LookupAddress[]> {
  return new Promise((resolve, reject) => {
    dns.lookup(host, { ...options, all: true }, (error, found) => (error ? reject(error) : resolve(found)));
  });
}
