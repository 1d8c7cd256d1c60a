import { EvenkeelError } from '../../errors.ts';
import type { Random } from '../../platform/random.ts';
import type { Notes } from './notes.ts';
import { SerialQueue } from './serial-queue.ts';

const STORE_ID_WORDS = 4;

/** The content of the storage's note `identity`. */
export interface Identity {
  readonly clusterId: string;
  readonly broker: string;
  /** A random id that is created together with the store. */
  readonly storeId: string;
  /** How many registrations this store has been used for. */
  readonly starts: number;
  /** The lineage of the cluster that the records belong to. It is absent before the first registration. */
  readonly lineage?: number;
  /** The value of `starts` at the last clean stop. A snapshot of a running broker has a lower one, or none. */
  readonly stoppedAt?: number;
}

/** The broker that opens a store. */
export interface StoreOwner {
  readonly random: Random;
  readonly clusterId: string;
  readonly id: string;
}

/**
 * The owner of a store, and the store id and start count with which the broker registers. The count rises
 * before each registration, so a store that was rolled back shows a count that the cluster has already seen.
 */
export class StoreIdentity {
  /** Called when the store takes a new id. */
  onRenewal: () => void = () => {};
  readonly #notes: Notes;
  readonly #random: Random;
  readonly #queue = new SerialQueue();
  #identity: Identity;

  private constructor(notes: Notes, random: Random, identity: Identity) {
    this.#notes = notes;
    this.#random = random;
    this.#identity = identity;
  }

  /** @throws `wrong_directory` (the store belongs to another broker or cluster) or `corrupt`. */
  static async open(notes: Notes, owner: StoreOwner): Promise<StoreIdentity> {
    const text = (await notes.load('identity')) ?? null;
    const identity = text === null ? newIdentity(owner) : parse(text);
    checkOwner('the storage', identity, owner);
    if (text === null) await notes.save('identity', JSON.stringify(identity));
    return new StoreIdentity(notes, owner.random, identity);
  }

  get storeId(): string {
    return this.#identity.storeId;
  }

  get lineage(): number | null {
    return this.#identity.lineage ?? null;
  }

  /** Whether the store has not been registered since its last clean stop, or never. */
  get stoppedCleanly(): boolean {
    const { starts, stoppedAt } = this.#identity;
    return starts === 0 || stoppedAt === starts;
  }

  async noteCleanStop(): Promise<void> {
    await this.#replace((was) => ({ ...was, stoppedAt: was.starts }));
  }

  /** Implements `StoreCount.join`. */
  async join(lineage: number): Promise<void> {
    await this.#replace((was) => ({ ...was, lineage }));
  }

  /** Implements `StoreCount.count`. */
  async count(registered: number): Promise<{ readonly storeId: string; readonly starts: number }> {
    if (this.#identity.starts < registered) await this.renew();
    const { storeId, starts } = await this.#replace((was) => ({ ...was, starts: was.starts + 1 }));
    return { storeId, starts };
  }

  /**
   * Undoes the last increase of the count after a refused registration, so that the next registration uses
   * the same number.
   */
  async takeBack(): Promise<void> {
    await this.#replace((was) => ({ ...was, starts: was.starts - 1 }));
  }

  /** Takes a new store id. Copies that were registered under the old id no longer count as in sync. */
  async renew(): Promise<void> {
    this.onRenewal();
    await this.#replace(({ stoppedAt: _stoppedAt, ...was }) => ({
      ...was,
      storeId: newStoreId(this.#random),
      starts: 0,
    }));
  }

  #replace(change: (was: Identity) => Identity): Promise<Identity> {
    return this.#queue.run(async () => {
      const next = change(this.#identity);
      await this.#notes.save('identity', JSON.stringify(next));
      this.#identity = next;
      return next;
    });
  }
}

export function newIdentity({ clusterId, id, random }: StoreOwner): Identity {
  return { clusterId, broker: id, storeId: newStoreId(random), starts: 0 };
}

/** @throws `wrong_directory` unless the store, which the message calls `what`, belongs to this broker. */
export function checkOwner(what: string, { clusterId, broker }: Identity, owner: StoreOwner): void {
  if (clusterId === owner.clusterId && broker === owner.id) return;
  throw new EvenkeelError(
    'wrong_directory',
    `${what} belongs to broker ${broker} of cluster ${clusterId}: give broker ${owner.id} a directory of its own`,
  );
}

function newStoreId(random: Random): string {
  const words = Array.from({ length: STORE_ID_WORDS }, () =>
    random.nextUint32().toString(16).padStart(8, '0'),
  );
  return words.join('');
}

function parse(text: string): Identity {
  try {
    const identity = JSON.parse(text) as Identity;
    if (typeof identity.storeId === 'string' && Number.isSafeInteger(identity.starts)) return identity;
  } catch {
    // Invalid JSON gets the same error as wrong fields, below.
  }
  throw new EvenkeelError(
    'corrupt',
    'the note "identity" of the storage cannot be read: restore it, or start the broker with an empty storage',
  );
}
