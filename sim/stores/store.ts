// A store that is legal but unkind. It may ignore signals, queue queries behind a few connections, and apply
// a write long after its caller has given up.
import type { Clock } from '../../src/platform/clock.ts';
import { Semaphore } from '../../src/platform/semaphore.ts';
import { unawaited } from '../../src/platform/unawaited.ts';
import { sleep } from '../../src/platform/waits.ts';

export const REFUSAL = 'the store refuses connections';
/** A driver gives a query that `timesOut` up after this time, ms. */
const TIMEOUT_MS = 2_000;
const POLL_MS = 100;

/** What becomes of one query. */
export interface Fate {
  /** How long the query is on its way, ms. */
  readonly ms: number;
  /**
   * A query that `hangs` never returns, and the pool replaces its connection. One that `timesOut` throws
   * early, and takes effect all the same.
   */
  readonly end: 'answers' | 'refuses' | 'hangs' | 'timesOut';
  /** The query keeps its connection and waits while this returns `true`. */
  readonly isPaused?: () => boolean;
}

/** What a program passes on from a call of `load` or `save`. */
export interface Claim {
  readonly epoch: number;
  readonly sequence: number;
  readonly signal?: AbortSignal;
}

export interface StoreTraits {
  /** How many connections each worker has. */
  readonly pool: number;
  readonly heedsSignals: boolean;
}

/** What the store has of one key. It refuses a query whose claim is older than the row's. */
interface Row extends Pick<Claim, 'epoch' | 'sequence'> {
  readonly changes: Set<number>;
}

/** Stands for the key of a query that has none. No trouble of a key or tenant hits it. */
const NO_KEY = 'no key';

/** The connections of one worker to the store. */
export interface Pool {
  /** Claims a key, and returns the ids of its changes. */
  load(key: string, claim: Claim): Promise<Set<number>>;
  /** Replaces all changes of a key. */
  save(key: string, claim: Claim, changes: Iterable<number>): Promise<void>;
  add(key: string, claim: Claim, change: number): Promise<void>;
  /** A query that concerns no key. */
  check(): Promise<void>;
}

export class Store {
  readonly #traits: StoreTraits;
  readonly #rows = new Map<string, Row>();

  constructor(traits: StoreTraits) {
    this.#traits = traits;
  }

  has(key: string, change: number): boolean {
    return this.#rows.get(key)?.changes.has(change) === true;
  }

  /** Opens a worker's pool of connections. `fateOf` is asked when a query gets its connection. */
  connect(clock: Clock, fateOf: (key: string) => Fate): Pool {
    const connections = new Semaphore(this.#traits.pool);
    const query = async <T>(key: string, claim: Claim, apply: (changes: Set<number>) => T): Promise<T> => {
      const signal = this.#traits.heedsSignals ? claim.signal : undefined;
      let connect = (): void => {};
      await new Promise<void>((resolve) => connections.enter((connect = resolve)));
      const fate = fateOf(key);
      const arrive = (): T => apply(this.#claim(key, claim));
      try {
        signal?.throwIfAborted();
        await travel(clock, fate, arrive, signal);
      } finally {
        connections.leave(connect);
      }
      return fate.end === 'hangs' ? untilAborted(signal) : arrive();
    };
    return {
      load: (key, claim) => query(key, claim, (changes) => new Set(changes)),
      add: (key, claim, change) => query(key, claim, (changes) => void changes.add(change)),
      check: () => query(NO_KEY, { epoch: 0, sequence: 0, signal: new AbortController().signal }, () => {}),
      save(key, claim, changes) {
        const sent = [...changes];
        return query(key, claim, (stored) => {
          stored.clear();
          for (const change of sent) stored.add(change);
        });
      },
    };
  }

  #claim(key: string, { epoch, sequence }: Claim): Set<number> {
    const row = this.#rows.get(key) ?? { epoch, sequence, changes: new Set() };
    if (epoch < row.epoch || (epoch === row.epoch && sequence < row.sequence))
      throw new Error('the key has a newer claim');
    this.#rows.set(key, { ...row, epoch, sequence });
    return row.changes;
  }
}

/** Resolves when a query has reached the store. It calls `arrive` itself for a query that times out. */
async function travel(clock: Clock, fate: Fate, arrive: () => unknown, signal?: AbortSignal): Promise<void> {
  if (fate.end === 'timesOut') {
    const late = sleep(clock, TIMEOUT_MS + fate.ms).then(arrive);
    unawaited(late.catch(() => {}));
    await sleep(clock, TIMEOUT_MS);
    throw new Error(REFUSAL);
  }
  await sleep(clock, fate.ms);
  if (fate.end === 'refuses') throw new Error(REFUSAL);
  while (fate.isPaused?.() === true) {
    signal?.throwIfAborted();
    await sleep(clock, POLL_MS);
  }
}

function untilAborted(signal: AbortSignal | undefined): Promise<never> {
  return new Promise((_, reject) => {
    signal?.throwIfAborted();
    signal?.addEventListener('abort', () => reject(new Error('the query has not returned, and was aborted')));
  });
}
