import { EvenkeelError } from '../../errors.ts';
import type { Clock } from '../../platform/clock.ts';
import type { BrokerAnswers, HistoryPosition } from '../../protocol/index.ts';
import type { BrokerClientOptions } from './broker-client-options.ts';
import { REQUEST_TIMEOUT_MS, type BrokerConnection } from './broker-connection.ts';
import type { BrokerView } from './broker-view.ts';
import { inventoryParts } from './inventory.ts';
import type { Lease } from './lease.ts';
import type { LeaseWait } from './lease-wait.ts';
import { isStartUncounted, stepAfter, type RegisterAttempt } from './refusals.ts';
import { UnansweredRegistrations } from './unanswered-registrations.ts';

/** How often a replaced process tries to report its copies before it gives up and stops. */
const REPORT_ATTEMPTS = 5;

interface RegistrarOptions extends Pick<
  BrokerClientOptions,
  'clusterId' | 'registration' | 'store' | 'nonExclusive' | 'confirmsReads' | 'revivable' | 'trials'
> {
  readonly clock: Clock;
  readonly lease: Lease;
  readonly leaseWait?: LeaseWait;
  readonly view: BrokerView;
  /** Returns further fields of `register`, if there are any. */
  readonly proofs?: () => Promise<object> | undefined;
  /** Returns whether the client still uses this connection. */
  readonly isCurrent: (connection: BrokerConnection) => boolean;
  /** Called synchronously with the change of state, so that no row is handled in between. */
  readonly onRegistered: (answer: BrokerAnswers['register'], resumed: boolean) => void;
  /** Called when the cluster has ended the registration. The lease stays valid until the promise resolves, or runs out. */
  readonly onEnding?: () => Promise<void> | undefined;
  /** Called when another process has registered as this broker. */
  readonly onReplaced: () => void;
  /** Called with an error after which the broker must not try to register again. */
  readonly onFatal: (error: EvenkeelError) => void;
}

/**
 * The state of the broker's registration.
 *
 * - `unregistered`: the cluster has never accepted this process with its present store id.
 * - `registered`: the next `register` resumes `incarnation`. Rows before `revision` belong to an earlier
 *   incarnation.
 * - `ended`: the cluster has ended the registration, and the next `register` makes a new one.
 *
 * Invariant: the lease is valid only in `registered`, and only through a heartbeat of that incarnation.
 */
type State =
  | { readonly name: 'unregistered' | 'ended' }
  | { readonly name: 'registered'; readonly incarnation: number; readonly revision: number };

/** Makes and resumes the registration of one broker, over whichever connection its client has open. */
export class Registrar {
  readonly #options: RegistrarOptions;
  readonly #unanswered: UnansweredRegistrations;
  #state: State = { name: 'unregistered' };
  #lineage: number | null = null;
  /** Whether the cluster has refused the last `register` for a reason that waiting does not change. */
  #isRefused = false;
  #failedReports = 0;
  /**
   * The newest position in the cluster's history that this process, or an earlier one with this store, has
   * seen.
   */
  #seen: HistoryPosition | null;

  constructor(options: RegistrarOptions) {
    this.#options = options;
    this.#unanswered = new UnansweredRegistrations(options.clock);
    this.#seen = options.store?.seen ?? null;
  }

  get incarnation(): number | null {
    return this.#state.name === 'registered' ? this.#state.incarnation : null;
  }

  get isViewCurrent(): boolean {
    return this.#state.name === 'registered' && this.#options.view.revision >= this.#state.revision;
  }

  /** Whether the broker registered with `nonExclusive`, and has had no sign that its registration is over. */
  get mayServeWithoutLease(): boolean {
    return this.#options.nonExclusive === true && this.isViewCurrent && !this.#isRefused;
  }

  /**
   * Forgets the registration after the store has taken a new id. The cluster may still count the old session
   * as connected, and its refusal must not be mistaken for another process.
   */
  startOver(): void {
    this.#state = { name: 'unregistered' };
    this.#options.lease.end();
  }

  /** Records that a node has refused the broker's credentials before it could register. */
  turnedAway(): void {
    this.#isRefused = true;
  }

  /** Handles a node's closing of the connection because the broker has a newer incarnation. */
  superseded(): void {
    const { store } = this.#options;
    if (this.#unanswered.explainOne()) this.#end();
    else if (store?.replaced === undefined || store.hasRecords === false) this.#options.onReplaced();
    else {
      // The broker stops serving, but does not exit yet. It reports its copies when the next connection
      // refuses to resume it.
      this.#isRefused = true;
      this.#options.lease.end();
    }
  }

  /**
   * Records a position in the cluster's history. Call it before the broker acts on the rows of that position.
   */
  see({ revision, stamp }: HistoryPosition): void {
    if (revision <= (this.#seen?.revision ?? 0)) return;
    this.#seen = { revision, ...(stamp !== undefined && { stamp }) };
    this.#options.store?.see?.(this.#seen);
  }

  /**
   * Resumes the registration, or makes a new one. Returns `null` if the connection has ended meanwhile.
   *
   * @param inventoryFor The lineage of the restored cluster to which the whole inventory has just been sent.
   */
  async register(
    connection: BrokerConnection,
    inventoryFor?: number,
  ): Promise<BrokerAnswers['register'] | null> {
    const { registration, store, lease, isCurrent } = this.#options;
    const pending = this.#options.proofs?.();
    const proofs = pending && (await pending);
    const resumes = this.incarnation;
    const isNew = resumes === null;
    if (isNew && lease.isGivenUp) throw new Error('a closing broker does not register');
    const counted = isNew ? await this.#countStart(connection) : {};
    if (!isCurrent(connection)) return null;

    const broker = { ...registration, ...counted };
    const lineage = this.#knownLineage;
    const fields = {
      broker,
      ...proofs,
      ...this.#describeHistory(resumes),
      ...this.#describeAbilities(resumes),
      ...this.#options.leaseWait?.fields(),
      ...(inventoryFor !== undefined && { inventoryFor }),
    };
    // Only a new registration is tracked, because the cluster may accept it although the answer is lost.
    const sentAtMs = isNew ? this.#unanswered.sent() : null;
    let answer: BrokerAnswers['register'];
    try {
      answer = await connection.request('register', fields, REQUEST_TIMEOUT_MS);
    } catch (error) {
      if (!(error instanceof EvenkeelError)) throw error;
      if (!error.retriable) this.#noteRefusal(sentAtMs);
      return this.#refused(connection, error, {
        kind: isNew ? 'new' : 'resume',
        canSendInventory: inventoryFor === undefined && store?.inventory !== undefined,
        // Without a store id the broker never exits for this, since the other registration may be an earlier
        // one of this same process.
        hadTheId: this.#state.name !== 'unregistered' && broker.storeId !== undefined,
        hasUnanswered: this.#unanswered.hasAny,
      });
    }
    if (!isCurrent(connection)) return null;
    this.#accept(answer, lineage, sentAtMs);
    return answer;
  }

  /** Returns the fields of `register` by which the cluster checks that it continues the broker's history. */
  #describeHistory(resumes: number | null): object {
    const { clusterId, store, view } = this.#options;
    const lineage = this.#knownLineage;
    return {
      ...(clusterId !== undefined && { clusterId }),
      lineage,
      ...(resumes !== null && { incarnation: resumes }),
      ...(this.#seen !== null && { seen: this.#seen }),
      ...(resumes === null && view.highestEpoch > 0 && { highestEpoch: view.highestEpoch }),
      ...(lineage === null && store?.hasRecords !== undefined && { hasRecords: store.hasRecords }),
    };
  }

  /** Returns the fields of `register` that say which optional parts of the protocol the broker supports. */
  #describeAbilities(resumes: number | null): object {
    const { nonExclusive, confirmsReads, trials, revivable, lease } = this.#options;
    return {
      ...(nonExclusive === true && { nonExclusive }),
      ...(confirmsReads === true && { confirmsReads }),
      ...(trials === true && { trials }),
      ...(revivable === true && resumes !== null && !lease.isGivenUp && { revivable }),
    };
  }

  /**
   * Records a refusal that waiting does not change.
   *
   * @param sentAtMs When a new registration was sent, or `null` if the broker tried to resume one.
   */
  #noteRefusal(sentAtMs: number | null): void {
    this.#isRefused = true;
    if (sentAtMs !== null) this.#unanswered.answered(sentAtMs);
  }

  /**
   * Takes the cluster's acceptance of a `register`.
   *
   * @param lineage The lineage that the broker has named in its request.
   * @param sentAtMs When a new registration was sent, or `null` if the broker has resumed one.
   */
  #accept(answer: BrokerAnswers['register'], lineage: number | null, sentAtMs: number | null): void {
    const isNew = sentAtMs !== null;
    const isOtherLineage = (answer.lineage ?? lineage) !== lineage;
    if (isOtherLineage) this.#forgetHistory();
    else if (isNew) this.#checkNotBehind(answer.revision);
    if (isNew) {
      this.#options.lease.end();
      this.#unanswered.answered(sentAtMs);
      this.#state = { name: 'registered', incarnation: answer.incarnation, revision: answer.revision };
    }
    this.#lineage = answer.lineage;
    this.#isRefused = false;
    this.#options.onRegistered(answer, !isNew);
  }

  /** Stores the cluster's lineage, if it is new. The broker must not receive any row before that. */
  async storeLineage(): Promise<void> {
    const { store } = this.#options;
    if (this.#lineage !== null && this.#lineage !== store?.lineage) await store?.join(this.#lineage);
  }

  get #knownLineage(): number | null {
    return this.#lineage ?? this.#options.store?.lineage ?? null;
  }

  async #refused(
    connection: BrokerConnection,
    error: EvenkeelError,
    attempt: RegisterAttempt,
  ): Promise<BrokerAnswers['register'] | null> {
    const { store, isCurrent, onReplaced } = this.#options;
    if (isStartUncounted(error, attempt)) await store?.takeBack();
    if (!isCurrent(connection)) return null;
    switch (stepAfter(error, attempt)) {
      case 'retry':
        throw error;
      case 'exit':
        await this.#reportReplaced(connection);
        onReplaced();
        return null;
      case 'registerAfterOwn':
        this.#unanswered.explainOne();
        this.#end();
        return this.register(connection);
      case 'register':
        await this.#options.onEnding?.();
        if (!isCurrent(connection)) return null;
        this.#end();
        return this.register(connection);
      case 'sendInventory':
        this.#end();
        await this.#sendInventory(connection);
        return this.register(connection, Number(error.data['lineage']));
    }
  }

  #end(): void {
    if (this.#state.name === 'registered') this.#state = { name: 'ended' };
    this.#options.lease.end();
  }

  async #sendInventory(connection: BrokerConnection): Promise<void> {
    const { registration, store } = this.#options;
    const inventory = await store?.inventory?.();
    if (inventory === undefined) return;
    const whose = { broker: registration.id, storeId: store?.storeId, lineage: this.#knownLineage };
    for (const part of inventoryParts(inventory)) {
      const { keep } = await connection.request('inventory', { ...whose, ...part }, REQUEST_TIMEOUT_MS);
      if (keep.length > 0) await store?.keep?.(keep);
    }
  }

  /**
   * Reports the copies of a process that has been replaced. The incarnation is kept, so that if the
   * connection ends, the next attempt does not make a new registration.
   */
  async #reportReplaced(connection: BrokerConnection): Promise<void> {
    const { registration, store, lease } = this.#options;
    lease.end();
    await store?.replaced?.(async (copies) => {
      const fields = { broker: registration.id, storeId: store.storeId, copies };
      try {
        return (await connection.request('replaced', fields, REQUEST_TIMEOUT_MS))?.keep ?? [];
      } catch (error) {
        const mayRetry = error instanceof EvenkeelError && error.retriable && this.incarnation !== null;
        if (mayRetry && ++this.#failedReports < REPORT_ATTEMPTS) throw error;
        // The node is too old for this request, or the cluster does not answer. The copies stay in the store
        // as they are.
        return [];
      }
    });
  }

  /**
   * Forgets the revisions seen so far. A cluster of another lineage has taken the store over, and its
   * revisions are unrelated.
   */
  #forgetHistory(): void {
    this.#seen = null;
    this.#options.view.startOver();
  }

  /**
   * Stops for good if a new registration has an older revision than the broker has seen, so the cluster went
   * back in time. Only nodes that ignore `seen` accept that. Retrying would be unsafe, since each attempt
   * raises the revision until it looks current.
   */
  #checkNotBehind(revision: number): void {
    if (this.#seen === null || revision >= this.#seen.revision) return;
    const { id } = this.#options.registration;
    const error = new EvenkeelError(
      'wrong_cluster',
      `broker ${id} has seen revision ${this.#seen.revision}, but this cluster is at revision ${revision}: ` +
        'the cluster went back in time, so the broker keeps its records and stops (docs/guides/recovery.md)',
    );
    this.#options.onFatal(error);
    throw error;
  }

  async #countStart(connection: BrokerConnection): Promise<{ storeId?: string; starts?: number }> {
    const { registration, store } = this.#options;
    if (store === undefined) return {};
    const fields = { broker: registration.id, storeId: store.storeId };
    const { starts } = await connection.request('lastStart', fields, REQUEST_TIMEOUT_MS);
    return store.count(starts);
  }
}
