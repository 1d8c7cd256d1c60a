// The last answer of each read, for a view that opens while the node or the quorum is lost.
import type { AdminMethod, AdminResult } from '../../../src/client/index.ts';
import type { Params } from './rpc.ts';
import { call, session } from './session.ts';

/** Searching and scrolling make ever new params. */
const MAX_ANSWERS = 64;

interface LastAnswer<T> {
  readonly data: T;
  readonly readAtMs: number;
}

/** The oldest first. */
const answers = new Map<string, LastAnswer<unknown>>();

// An answer belongs to one cluster, and to the caller that was allowed to read it.
let owner = '';
session.addEventListener('change', () => {
  const { clusterId, principal } = session.value.identity ?? {};
  const present = JSON.stringify([clusterId, principal]);
  if (present !== owner) answers.clear();
  owner = present;
});

/** Reads this node's own state, and keeps the answer. */
export async function read<M extends AdminMethod>(method: M, params: Params<M>): Promise<AdminResult<M>> {
  const data = await call(method, Object.assign({ consistency: 'local' }, params));
  const key = keyOf(method, params);
  answers.delete(key);
  answers.set(key, { data, readAtMs: Date.now() });
  if (answers.size > MAX_ANSWERS) answers.delete(answers.keys().next().value!);
  return data;
}

export function lastAnswer<M extends AdminMethod>(
  method: M,
  params: Params<M>,
): LastAnswer<AdminResult<M>> | undefined {
  return answers.get(keyOf(method, params)) as LastAnswer<AdminResult<M>> | undefined;
}

function keyOf(method: AdminMethod, params: object): string {
  return JSON.stringify([method, Object.entries(params).sort(([a], [b]) => (a < b ? -1 : 1))]);
}
