import { useEffect, useState } from 'preact/hooks';
import type { AdminMethod, AdminResult } from '../../../src/client/index.ts';
import { lastAnswer, read } from './last-answers.ts';
import { asCallError, type CallError, type Params } from './rpc.ts';
import { changes, isLimited, noteChange, session } from './session.ts';
import { pause } from './store.ts';

// A tab that comes into view has read nothing while it was hidden.
document.addEventListener('visibilitychange', noteChange);

/** A read is repeated after each change, but not sooner than this, nor than `REST_FACTOR` times what it took. */
const MIN_REST_MS = 250;
const REST_FACTOR = 4;
const MAX_REST_MS = 15_000;
/** Ages and times left change without a revision, so a read is also repeated by time. */
const REPEAT_MS = 3_000;
/** These visit every shard and tell no ages, so time alone repeats them rarely. */
const LARGE_READS: ReadonlySet<AdminMethod> = new Set([
  'placement.plan',
  'placement.levels',
  'resource.list',
]);
const REPEAT_LARGE_MS = 60_000;
/** Views of one resource can do without these, which limited credentials are denied. */
const CLUSTER_READS: ReadonlySet<AdminMethod> = new Set(['cluster.status', 'placement.levels']);

/** These are answers, and no failures to get one, so an earlier answer is void. */
const FINAL_ERRORS: ReadonlySet<string> = new Set(['not_found', 'permission_denied']);

/** A method and its params. A view names its first reads this way, so that the shell can read them ahead. */
export type Read<M extends AdminMethod = AdminMethod> = readonly [method: M, params: Params<M>];

export function readOf<M extends AdminMethod>(method: M, params: Params<M>): Read<M> {
  return [method, params];
}

/** The last answer of a read. With an `error`, it is older than the last attempt. */
export interface Query<T> {
  readonly data?: T;
  readonly error?: CallError;
  /** When `data` was read, if that was before this view opened. */
  readonly readAtMs?: number;
  /** Whether the subject that is not found was there while this view was open. */
  readonly wasFound?: boolean;
}

type Answered<M extends AdminMethod> = Query<AdminResult<M>> & {
  /** The params that `data` answers. They lag behind while other params are being read. */
  readonly params?: Params<M>;
};

/**
 * Reads this node's own state, and again whenever it changes. Whether that state is current is the session's to say.
 * A hidden tab reads nothing.
 *
 * @param minRestMs - the least time between two reads.
 */
export function useQuery<M extends AdminMethod>(
  method: M,
  params: Params<M>,
  minRestMs = MIN_REST_MS,
): Answered<M> {
  const [query, setQuery] = useState<Answered<M>>({});
  useEffect(() => {
    if (isLimited() && CLUSTER_READS.has(method)) return undefined;
    const controller = new AbortController();
    follow([method, params], setQuery, { signal: controller.signal, minRestMs }).catch(reportError);
    return () => controller.abort();
  }, [method, JSON.stringify(params), minRestMs]);
  return query;
}

async function follow<M extends AdminMethod>(
  [method, params]: Read<M>,
  update: (next: (last: Answered<M>) => Answered<M>) => void,
  { signal, minRestMs }: { signal: AbortSignal; minRestMs: number },
): Promise<void> {
  const earlier = (): Answered<M> => {
    const answer = lastAnswer(method, params);
    return answer === undefined ? {} : { ...answer, params };
  };
  // Without a quorum, a read may take until its deadline to fail.
  if (session.value.staleSinceMs !== null && lastAnswer(method, params) !== undefined) update(earlier);
  for (let isFirst = true; !signal.aborted; isFirst = false) {
    const seen = changes.value;
    const start = performance.now();
    let repeatMs = REPEAT_MS;
    let wasCutOff = false;
    if (isFirst || !document.hidden) {
      try {
        const data = await read(method, params);
        if (LARGE_READS.has(method) && !isLimited()) repeatMs = REPEAT_LARGE_MS;
        if (!signal.aborted) update(() => ({ data, params }));
      } catch (thrown) {
        const error = asCallError(thrown);
        wasCutOff = error.code === 'disconnected';
        if (!signal.aborted)
          update((last) => {
            // An answer to other params must not stay under the heading of these.
            const own = last.params === params ? last : earlier();
            if (!FINAL_ERRORS.has(error.code)) return { ...own, error };
            return { error, params, wasFound: own.data !== undefined || own.wasFound === true };
          });
      }
    }
    // The wait for a lost node says nothing about the cost of the read, and the next connection must get one at once.
    const costMs = wasCutOff ? 0 : performance.now() - start;
    await pause(Math.min(MAX_REST_MS, Math.max(minRestMs, REST_FACTOR * costMs)));
    if (changes.value === seen) await pause(repeatMs, changes);
  }
}

/** Joins two reads into one that has data once both have. */
export function both<A, B>(a: Query<A>, b: Query<B>): Query<[A, B]> {
  const { error, wasFound } = a.error ? a : b;
  const readAtMs = Math.min(a.readAtMs ?? Infinity, b.readAtMs ?? Infinity);
  return {
    ...(a.data && b.data && { data: [a.data, b.data] }),
    ...(error && { error }),
    ...(wasFound && { wasFound }),
    ...(readAtMs < Infinity && { readAtMs }),
  };
}
