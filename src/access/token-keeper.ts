import type { Clock } from '../platform/clock.ts';
import { MAX_TOKENS_PER_ENTRY } from '../command/index.ts';
import { EvenkeelError } from '../errors.ts';
import { tokenCreation, type ControlNode } from '../node/index.ts';
import { parseRights } from './limited-role.ts';
import { unauthenticated, type Principal } from './principal.ts';
import { idOfToken, idOfVerifier, verifies } from './token.ts';

/** The precision to which the state records a token's last use, so that few uses cost a log entry. */
export const LAST_USE_STEP_MS = 60_000;
const DEADLINE_MS = 2_000;

/** Checks tokens against the replicated state, notes their use there, and puts the first admin token into it. */
export class TokenKeeper {
  readonly #node: ControlNode;
  readonly #clock: Clock;
  readonly #adminVerifier: (() => string) | null;
  /** The ids of the tokens whose last use in the state is out of date. */
  readonly #used = new Set<string>();
  #lastCatchUp: Promise<unknown> = Promise.resolve();
  #nextCatchUp: Promise<void> | null = null;

  constructor(node: ControlNode, clock: Clock, adminVerifier: (() => string) | null) {
    this.#node = node;
    this.#clock = clock;
    this.#adminVerifier = adminVerifier;
  }

  /**
   * Returns the principal of a token, even if it has expired.
   * @throws EvenkeelError `unauthenticated`, or `unavailable` if the token is unknown and this node may be behind
   */
  async identify(token: string): Promise<Principal> {
    const id = idOfToken(token);
    if (id === null) throw unauthenticated('the token is malformed: it must be evk_<id>_<secret>');
    // An unknown token may have just been created through another node, so this node first catches up with
    // the log.
    if (!this.#node.state.tokens.has(id)) await this.#catchUp();
    const row = this.#node.state.tokens.get(id);
    const rights = parseRights(row?.role ?? '');
    if (row === undefined || row.revoked || !verifies(row.verifier, token) || rights === null) {
      throw unauthenticated('the token is unknown or revoked: ask an admin for a new one');
    }
    return { name: `token:${row.name}`, ...rights, expiresAtMs: row.expiresAtMs, tokenId: id };
  }

  isRevoked(id: string): boolean {
    return this.#node.state.tokens.get(id)?.revoked ?? true;
  }

  noteUse(id: string): void {
    const lastMs = this.#node.state.tokens.get(id)?.lastUsedAtMs ?? -Infinity;
    if (this.#clock.wallNow() - lastMs >= LAST_USE_STEP_MS) this.#used.add(id);
  }

  /**
   * Proposes the first admin token and the recent uses of tokens, if the state lacks them. After a failure,
   * the next call tries again.
   */
  async flush(): Promise<void> {
    await this.#addAdminToken();
    const ids = [...this.#used].slice(0, MAX_TOKENS_PER_ENTRY);
    if (ids.length === 0) return;
    const atMs = Math.floor(this.#clock.wallNow());
    await this.#node.propose({ type: 'useTokens', ids, atMs }, { deadlineMs: DEADLINE_MS });
    for (const id of ids) this.#used.delete(id);
  }

  /**
   * Resolves once the state has every token that was created before the call. Concurrent callers share one
   * read barrier.
   */
  #catchUp(): Promise<void> {
    if (this.#nextCatchUp !== null) return this.#nextCatchUp;
    const round = this.#lastCatchUp.then(async () => {
      this.#nextCatchUp = null;
      try {
        await this.#addAdminToken();
        await this.#node.readBarrier(DEADLINE_MS);
      } catch {
        const text = 'this node does not know the token and reaches no quorum; retry, or ask another node';
        throw new EvenkeelError('unavailable', text);
      }
    });
    this.#nextCatchUp = round;
    this.#lastCatchUp = round.catch(() => {});
    return round;
  }

  async #addAdminToken(): Promise<void> {
    const verifier = this.#adminVerifier?.() ?? '';
    const id = idOfVerifier(verifier);
    if (id === null || this.#node.state.tokens.has(id)) return;
    const token = {
      id,
      name: `bootstrap-${id}`,
      role: 'admin',
      verifier,
      bootstrap: true,
      createdBy: `member:${this.#node.nodeId}`,
      createdAtMs: Math.floor(this.#clock.wallNow()),
      expiresAtMs: null,
    };
    await this.#node.propose(tokenCreation(this.#node, token), { deadlineMs: DEADLINE_MS });
  }
}
