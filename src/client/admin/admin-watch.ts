import { EvenkeelError } from '../../errors.ts';
import { sleep } from '../../platform/waits.ts';
import { joinFailures, RpcLink, type AdminAnswer, type Notification } from './admin-link.ts';
import {
  checkedConnecting,
  CONNECTION_RULES,
  type Connecting,
  type ConnectionOptions,
} from '../connecting/connection-options.ts';
import { Endpoints } from '../connecting/endpoints.ts';
import { FLAG, FUNCTION, required, TEXT, wholeNumber, type Rules } from '../connecting/option-checks.ts';
import { readTokenWithin } from '../connecting/token-source.ts';

export type { Notification };

const CONNECT_TIMEOUT_MS = 2_000;
const ANSWER_TIMEOUT_MS = 10_000;
const RETRY_MS = 250;

/** The options of an `AdminWatch`. */
export interface AdminWatchOptions extends ConnectionOptions {
  /** The last revision that the caller has seen. Without it the watch starts with the next change. */
  readonly fromRevision?: number;
  /**
   * The `stamp` that came with `fromRevision`. It lets the watch notice a restored cluster, even one that has
   * passed that revision again.
   */
  readonly stamp?: string;
  /** Whether the changes include new events of the history. */
  readonly history?: boolean;
  /** Called with each notification, in order: `watch.changes`, `watch.snapshot`, `watch.resync` or `watch.progress`. */
  onNotification(notification: Notification): void;
}

const RULES: Rules<AdminWatchOptions> = {
  fromRevision: wholeNumber(0),
  stamp: TEXT,
  history: FLAG,
  onNotification: required(FUNCTION),
  ...CONNECTION_RULES,
};

/**
 * Follows the cluster's changes through any of its nodes. If a connection breaks, the next one continues after the last
 * revision seen.
 */
export class AdminWatch {
  readonly #options: AdminWatchOptions;
  readonly #connecting: Connecting;
  readonly #endpoints: Endpoints;
  #fromRevision: number | undefined;
  #stamp: string | undefined;
  #link: RpcLink | null = null;
  #stopped = false;
  #begun = false;

  constructor(options: AdminWatchOptions) {
    this.#connecting = checkedConnecting('AdminWatch', options, RULES);
    this.#endpoints = new Endpoints(this.#connecting);
    this.#options = options;
    this.#fromRevision = options.fromRevision;
    this.#stamp = options.stamp;
  }

  /**
   * Watches until `stop` is called.
   *
   * @throws {EvenkeelError} `unreachable` if no endpoint could be reached to begin with, `no_leader` after 10 s without one, and every error that another node
   * would return too. Among them is `wrong_cluster`: the cluster went back in time or is another one, so the changes seen
   * so far are not part of its history.
   */
  async run(): Promise<void> {
    const { endpoints, clock } = this.#connecting;
    const failures: EvenkeelError[] = [];
    const patientUntilMs = clock.now() + ANSWER_TIMEOUT_MS;
    let lackedLeader = false;
    while (!this.#stopped) {
      try {
        await this.#follow();
      } catch (error) {
        if (!(error instanceof EvenkeelError) || !error.retriable) throw error;
        // A node says early that it has no leader, but the election may still end in time.
        lackedLeader ||= error.code === 'no_leader';
        if (!this.#begun && !(lackedLeader && clock.now() < patientUntilMs)) failures.push(error);
        if (failures.length >= endpoints.length) throw joinFailures(failures);
      }
      if (this.#stopped) return;
      await sleep(clock, RETRY_MS);
    }
  }

  /** Ends the watch: `run` resolves, and no notification comes afterwards. */
  stop(): void {
    this.#stopped = true;
    this.#link?.close();
  }

  /** Watches over one connection, and resolves when that connection breaks. */
  async #follow(): Promise<void> {
    const { net, clock, token } = this.#connecting;
    const bearer = token === undefined ? undefined : await readTokenWithin(token, clock, ANSWER_TIMEOUT_MS);
    const open = (endpoint: string): Promise<RpcLink> =>
      RpcLink.open(net, clock, endpoint, CONNECT_TIMEOUT_MS, bearer);
    const link = await this.#endpoints.dial(open, (late) => late.close());
    if (this.#stopped) return link.close();
    this.#link = link;
    const gone = new Promise<void>((resolve) => {
      link.onLost = resolve;
    });
    link.onNodes = (list) => this.#endpoints.learn(list, link.endpoint);
    link.onNotification = (notification) => this.#take(notification);
    try {
      const answer = await this.#request(link);
      if (this.#fromRevision === undefined) this.#reach(answer.revision, 'stamp' in answer && answer.stamp);
      this.#begun = true;
      this.#endpoints.accepted();
      await gone;
    } finally {
      link.close();
      if (!this.#stopped) this.#endpoints.skip();
    }
  }

  #request(link: RpcLink): Promise<AdminAnswer> {
    const { history } = this.#options;
    const fromRevision = this.#fromRevision;
    const stamp = this.#stamp;
    const params = {
      ...(fromRevision !== undefined && { fromRevision }),
      ...(history && { history }),
      ...(stamp !== undefined && { stamp }),
    };
    return link.request('watch', params, ANSWER_TIMEOUT_MS);
  }

  #reach(revision: number, stamp: unknown): void {
    this.#fromRevision = revision;
    this.#stamp = typeof stamp === 'string' ? stamp : undefined;
  }

  #take(notification: Notification): void {
    const { method, params } = notification;
    const { revision, stamp, done, more } = params;
    // The position advances only after the last part of a snapshot or a long revision, since a new connection
    // must fetch it from its start.
    const isWhole = method === 'watch.snapshot' ? done === true : more !== true;
    if (typeof revision === 'number' && isWhole) this.#reach(revision, stamp);
    this.#options.onNotification(notification);
    if (params['stale'] === true && this.#endpoints.count > 1) this.#link?.close();
  }
}
