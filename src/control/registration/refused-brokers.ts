import { hasWorkerLabel } from '../../../placement/model/index.ts';
import {
  commandProblem,
  idProblem,
  MAX_BROKERS,
  MAX_STRANDED_STORES,
  type CommandOf,
} from '../../command/index.ts';
import type { RefusedBroker, RegisterParams } from '../../node/index.ts';
import { strandedOf, type StateView } from '../../state/index.ts';
import type { Break } from './continuity.ts';

/** How long a refusal that is not written to the log stays listed after the broker's last attempt, ms. */
const REFUSAL_LISTED_MS = 600_000;

type Entry = CommandOf<'noteRefusal'>;

interface Refusal {
  readonly refused: RefusedBroker;
  readonly atMs: number;
  /**
   * The entry that stores the refusal. It is `null` if no records are at stake for long: the process has no
   * store, or only needs to send its inventory.
   */
  readonly entry: Entry | null;
}

/**
 * Remembers the refused brokers that the replicated state does not list. Some refusals are never stored, and
 * others cannot be stored yet because of the cluster's version or the limit on their number.
 */
export class RefusedBrokers {
  /** The refusals by broker id, the oldest attempt first. */
  readonly #refusals = new Map<string, Refusal>();
  readonly #state: StateView;
  readonly #nowMs: () => number;

  constructor(state: StateView, nowMs: () => number) {
    this.#state = state;
    this.#nowMs = nowMs;
  }

  /** Notes a refusal. Returns the entry that stores it, or `null` if none should be written now. */
  add(params: RegisterParams, found: Break): Entry | null {
    const broker = params.broker.id;
    if (idProblem('broker id', broker) !== null) return null;
    const entry = buildRefusalEntry(params, found);
    this.#refusals.delete(broker);
    if (entry !== null && this.#isStored(entry)) return null;
    this.#refusals.set(broker, { refused: { broker, ...found }, atMs: this.#nowMs(), entry });
    const [oldest = broker] = this.#refusals.keys();
    if (this.#refusals.size > MAX_BROKERS) this.#refusals.delete(oldest);
    return this.#canStore ? entry : null;
  }

  forget(broker: string): void {
    this.#refusals.delete(broker);
  }

  /**
   * Returns the entry of one refusal that can be stored now, or `null`. Refusals that are already stored are
   * forgotten on the way.
   */
  due(): Entry | null {
    for (const [broker, { entry }] of this.#refusals) {
      if (entry === null) continue;
      if (!this.#isStored(entry)) return this.#canStore ? entry : null;
      this.#refusals.delete(broker);
    }
    return null;
  }

  list(): RefusedBroker[] {
    const sinceMs = this.#nowMs() - REFUSAL_LISTED_MS;
    return [...this.#refusals.values()]
      .filter(({ atMs, entry }) => (entry === null ? atMs >= sinceMs : !this.#isStored(entry)))
      .map(({ refused }) => refused);
  }

  get #canStore(): boolean {
    return strandedOf(this.#state).length < MAX_STRANDED_STORES;
  }

  /** Whether the state already lists this refusal. A refusal from before a restore does not count. */
  #isStored({ broker, storeId }: Entry): boolean {
    const floor = this.#state.origin.restore?.floor ?? 0;
    return strandedOf(this.#state).some(
      (each) => each.broker === broker && each.storeId === storeId && each.refusal && each.revision >= floor,
    );
  }
}

function buildRefusalEntry(
  { broker, incarnation, lineage }: RegisterParams,
  { reason, why }: Break,
): Entry | null {
  const { id, storeId } = broker;
  // A broker that resumes its registration does not name its store, but may have one unless it is a worker.
  const mayHaveStore = storeId !== null || (incarnation !== null && !hasWorkerLabel(broker.labels));
  if (!mayHaveStore || reason === 'restored') return null;
  const refusal = { reason, why, ...(lineage !== undefined && { lineage }) };
  const entry = { type: 'noteRefusal', broker: id, storeId, refusal } as const;
  return commandProblem(entry) === null ? entry : null;
}
