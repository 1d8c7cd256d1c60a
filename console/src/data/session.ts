// The one connection of the page: who is signed in, whether the node is there, and whether its state is current.
import type { AdminMethod, AdminResult } from '../../../src/client/index.ts';
import { asCallError, CallError, disconnected, Rpc, type Params } from './rpc.ts';
import { pause, Store } from './store.ts';

const RECONNECT_MS = 1_000;
const PROBE_EVERY_MS = 2_000;
const PROBE_DEADLINE_MS = 3_000;
/** A subprotocol may contain no others, and no token or JWT does. */
const TOKEN_CHARACTERS = /^[\w.~+-]+$/;
/** A node takes 16 KiB of headers, of which the browser needs some. A browser does not tell why an upgrade has failed. */
const MAX_TOKEN_CHARS = 15 * 1024;

export type Identity = AdminResult<'security.whoami'>;

export interface Session {
  /** `null` until a node has let the page in. */
  readonly identity: Identity | null;
  /** `behind`: the node answers, but no quorum confirms its state. */
  readonly link: 'connecting' | 'live' | 'behind' | 'lost' | 'needs-token';
  /** Whether the node has turned the page away because it is starting. */
  readonly isStarting: boolean;
  /** Why the last token was refused. */
  readonly refusal: string | null;
  /** Whether the node has let the page in without a token, and not refused that since. */
  readonly isTokenOptional: boolean;
  /** The last time at which the data was known to be current; `null` while it is. */
  readonly staleSinceMs: number | null;
}

export const session = new Store<Session>({
  identity: null,
  link: 'connecting',
  isStarting: false,
  refusal: null,
  isTokenOptional: false,
  staleSinceMs: null,
});
/** Counts the reasons to read again: changes of the state, new connections, and returns to the tab. */
export const changes = new Store(0);

export function noteChange(): void {
  changes.set(changes.value + 1);
}

let rpc: Rpc | null = null;
let usedToken: string | null = null;
let wantsToken = false;
let confirmedAtMs = Date.now();

export function call<M extends AdminMethod>(method: M, params: Params<M>): Promise<AdminResult<M>> {
  return rpc?.call(method, params) ?? Promise.reject(disconnected());
}

/** Posts JSON to a path of the node, as the caller who is signed in. */
export async function post<Answer>(path: string, body: object): Promise<Answer> {
  const headers = {
    'content-type': 'application/json',
    ...(usedToken !== null && { authorization: `Bearer ${usedToken}` }),
  };
  const response = await fetch(path, { method: 'POST', headers, body: JSON.stringify(body) });
  const answer = (await response.json()) as Answer & { error?: { code: string; message: string } };
  if (answer.error !== undefined) throw new CallError(answer.error.code, answer.error.message);
  return answer;
}

/** Whether to offer the actions of an operator. The node checks each call itself. */
export function mayOperate({ identity }: Session): boolean {
  return identity !== null && identity.role !== 'view';
}

/** Whether the user sees only some resources. The page then asks nothing about the whole cluster. */
export function isLimited(): boolean {
  return session.value.identity?.scope !== undefined;
}

/** Stays connected until the node refuses the token. The token is only ever in this page's memory. */
export function connect(token: string | null): void {
  if (token !== null && !TOKEN_CHARACTERS.test(token)) {
    signOut({
      refusal: 'a token has only letters, digits and . _ ~ + -, so paste it without quotes or other words',
    });
    return;
  }
  if (token !== null && token.length > MAX_TOKEN_CHARS) {
    signOut({ refusal: 'it is too large, so have the issuer leave out claims, such as groups' });
    return;
  }
  session.set({ ...session.value, link: 'connecting', refusal: null });
  usedToken = token;
  stayConnected(token).catch(reportError);
}

/** Ends a connection without a token, so that the user can give one. */
export function askForToken(): void {
  wantsToken = true;
  rpc?.close();
}

async function stayConnected(token: string | null): Promise<void> {
  for (;;) {
    try {
      rpc = await Rpc.open(token);
      await follow(rpc);
    } catch (thrown) {
      const { code, message } = asCallError(thrown);
      if (code === 'unauthenticated' || code === 'permission_denied')
        return token === null ? signOut({ isTokenOptional: false }) : signOut({ refusal: message });
    } finally {
      const isStarting = rpc?.isStarting === true;
      if (isStarting !== session.value.isStarting) session.set({ ...session.value, isStarting });
      rpc?.close();
      rpc = null;
    }
    if (wantsToken) return signOut({ isTokenOptional: true });
    setLink('lost');
    await pause(RECONNECT_MS);
  }
}

async function follow(connection: Rpc): Promise<void> {
  const identity = await connection.call('security.whoami', { consistency: 'local' });
  connection.onNotification = (method) => method !== 'watch.progress' && noteChange();
  // Limited credentials may not watch the cluster, so their views are only read again by time.
  if (identity.scope === undefined) await connection.call('watch', { consistency: 'local', history: true });
  session.set({ ...session.value, identity });
  noteChange();
  for (;;) {
    setLink((await isCurrent(connection)) ? 'live' : 'behind');
    await Promise.race([pause(PROBE_EVERY_MS), connection.closed]);
  }
}

/** A linearizable read succeeds only if a quorum confirms that the node has every change. */
async function isCurrent(connection: Rpc): Promise<boolean> {
  try {
    await connection.call('security.whoami', { deadlineMs: PROBE_DEADLINE_MS });
    return true;
  } catch (error) {
    if (['disconnected', 'unauthenticated'].includes(asCallError(error).code)) throw error;
    return false;
  }
}

function setLink(link: 'live' | 'behind' | 'lost'): void {
  if (link === 'live') confirmedAtMs = Date.now();
  if (link === session.value.link) return;
  session.set({ ...session.value, link, staleSinceMs: link === 'live' ? null : confirmedAtMs });
}

function signOut(why: Partial<Pick<Session, 'refusal' | 'isTokenOptional'>>): void {
  wantsToken = false;
  usedToken = null;
  session.set({ ...session.value, identity: null, link: 'needs-token', staleSinceMs: null, ...why });
}
