import { hasFeature, hasWorkerLabel } from '../../../placement/model/index.ts';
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

/** How long a refusal that has no entry is listed after the broker's last attempt, ms. */
const REFUSAL_LISTED_MS = 600_000;

type Entry = CommandOf<'noteRefusal'>;

interface Refusal {
  readonly refused: RefusedBroker;
  readonly atMs: number;
  /** `null` if nothing is at stake for long: the process has no store, or need only send its inventory. */
  readonly entry: Entry | null;
}

/** The refusals that the state does not have: not yet, because of the cluster's version or its limit, or never. */
export class RefusedBrokers {
  /** The oldest attempt first. */
  readonly #refusals = new Map<string, Refusal>();
  readonly #state: StateView;
  readonly #nowMs: () => number;

  constructor(state: StateView, nowMs: () => number) {
    this.#state = state;
    this.#nowMs = nowMs;
  }

  /** Returns the entry that stores this refusal, if one is due. */
  add(params: RegisterParams, found: Break): Entry | null {
    const broker = params.broker.id;
    if (idProblem('broker id', broker) !== null) return null;
    const entry = entryOf(params, found);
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

  /** Returns the entry of a refusal that can be stored now, and forgets those that are stored. */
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
    return hasFeature(this.#state, 'strandedStores') && strandedOf(this.#state).length < MAX_STRANDED_STORES;
  }

  /** A refusal by the cluster that a restore has replaced does not count. */
  #isStored({ broker, storeId }: Entry): boolean {
    const floor = this.#state.origin.restore?.floor ?? 0;
    return strandedOf(this.#state).some(
      (each) => each.broker === broker && each.storeId === storeId && each.refusal && each.revision >= floor,
    );
  }
}

function entryOf({ broker, incarnation, lineage }: RegisterParams, { reason, why }: Break): Entry | null {
  const { id, storeId } = broker;
  // A broker that resumes its registration does not name its store.
  const mayHaveStore = storeId !== null || (incarnation !== null && !hasWorkerLabel(broker.labels));
  if (!mayHaveStore || reason === 'restored') return null;
  const refusal = { reason, why, ...(lineage !== undefined && { lineage }) };
  const entry = { type: 'noteRefusal', broker: id, storeId, refusal } as const;
  return commandProblem(entry) === null ? entry : null;
}
