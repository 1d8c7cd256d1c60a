import { stateByKey, type KeyedState, type StateByKeyOptions } from '../../../src/client/index.ts';
import { Semaphore } from '../../../src/platform/semaphore.ts';
import { sleep } from '../../../src/platform/waits.ts';
import { ServiceWorld } from './service-world.ts';

export const CHECK = '(check)';

type Counter = { count: number };
type Call = 'load' | 'save';

interface Options {
  /** How many keys get a count of 1 at the start. */
  keys: number;
  workers?: number;
  shards?: number;
  exclusive?: boolean;
  /** The connections of each worker. */
  pool?: number;
  /** Whether the workers have a `check`. It is a load of the key `CHECK` to `trouble`, through the same pool. */
  check?: boolean;
  /** Whether a save that has not reached the store ends when its signal aborts. */
  heedsSignals?: boolean;
  moveWaitMs?: number;
  /** These replace the nodes and the library, as by those of another release. */
  world?: ServiceWorld;
  stateByKey?: typeof stateByKey;
  more?: Partial<StateByKeyOptions<Counter>>;
}

/** Workers of `jobs` whose counts reach the store only when `stateByKey` saves them. A query that hangs ignores its signal. */
export class KeyedService {
  readonly workers: Awaited<ReturnType<typeof this.world.worker<KeyedState<Counter>>>>[] = [];
  readonly keys: string[];
  readonly clock;
  readonly stored = new Map<string, number>();
  readonly acknowledged = new Map<string, number>();
  /** The keys of the loads that have succeeded. */
  readonly loads: string[] = [];
  readonly errors: string[] = [];
  trouble = (_worker: string, _key: string, _call: Call): 'refuses' | 'hangs' | null => null;
  /** Returns what a query throws if the store refuses it. */
  errorOf = (_worker: string, _key: string): Error => new Error('no database');
  queryMs = 1;
  extraMs = (_worker: string, _call: Call, _key: string) => 0;
  failures = 0;
  abortedCalls = 0;
  mostSavesAtOnce = 0;
  readonly world: ServiceWorld;
  readonly #options: Options;
  readonly #random;
  #saves = 0;

  private constructor(world: ServiceWorld, options: Options) {
    this.world = world;
    this.#options = options;
    ({ clock: this.clock, random: this.#random } = world.process('store'));
    this.keys = Array.from({ length: options.keys }, (_, n) => `k${n}`);
  }

  static async start(options: Options) {
    const { workers = 1, shards = 8 } = options;
    const service = new KeyedService(options.world ?? (await ServiceWorld.start()), options);
    for (let n = 1; n <= workers; n++) await service.join(`w${n}`);
    await service.untilShares(Array(workers).fill(shards / workers));
    await service.world.outcome(Promise.all(service.keys.map((key) => service.add(key))));
    return service;
  }

  get shares() {
    return this.workers.map((worker) => worker.shards().length);
  }

  async untilShares(shares: number[]) {
    for (let waitedMs = 0; this.shares.join() !== shares.join(); waitedMs += 100) {
      if (waitedMs > 120_000) throw new Error(`the shares are ${this.shares.join()}, not ${shares.join()}`);
      await this.world.advance(100);
    }
  }

  async join(id: string, release = 'v1') {
    const { shards = 8, pool = Infinity, exclusive, check, more, heedsSignals, moveWaitMs } = this.#options;
    const connections = new Semaphore(pool);
    const query = async (key: string, call: Call, signal: AbortSignal) => {
      let take = () => {};
      await new Promise<void>((resolve) => connections.enter((take = resolve)));
      if (heedsSignals && signal.aborted) {
        connections.leave(take);
        throw signal.reason;
      }
      const effect = this.trouble(id, key, call);
      await sleep(this.clock, this.queryMs + this.extraMs(id, call, key));
      connections.leave(take);
      if (effect !== null) this.failures++;
      if (effect === 'refuses') throw this.errorOf(id, key);
      if (effect === 'hangs')
        await new Promise(() => signal.addEventListener('abort', () => this.abortedCalls++));
    };
    const onError = ({ message }: Error) => void this.errors.push(message);
    const worker = await this.world.worker(id, {
      ...{ release, onError, resources: { jobs: { shards, exclusive } } },
      ...(moveWaitMs !== undefined && { moveWaitMs }),
      ...(check && { check: () => query(CHECK, 'load', new AbortController().signal) }),
      ...(this.#options.stateByKey ?? stateByKey)<Counter>({
        clock: this.clock,
        onError,
        load: async (key, { signal }) => {
          await query(key, 'load', signal);
          this.loads.push(key);
          return { count: this.stored.get(key) ?? 0 };
        },
        save: async (key, { count }, { signal }) => {
          this.mostSavesAtOnce = Math.max(this.mostSavesAtOnce, ++this.#saves);
          await query(key, 'save', signal).finally(() => this.#saves--);
          this.stored.set(key, count);
        },
        ...more,
      }),
    });
    this.workers.push(worker);
    return worker;
  }

  /** Counts at the owner of the key, after work of this length. */
  async add(key: string, workMs = 0) {
    const owner = this.workers.find((worker) => worker.owns('jobs', key) !== null) ?? this.workers[0]!;
    const count = await owner.run('jobs', key, ({ state }) =>
      state.use(key, (counter) => sleep(this.clock, workMs).then(() => ++counter.count)),
    );
    this.acknowledged.set(key, (this.acknowledged.get(key) ?? 0) + 1);
    return count;
  }

  callEvery(ms: number, keyOf = () => this.#random.pick(this.keys)) {
    this.add(keyOf()).catch(() => {});
    this.clock.setTimeout(() => this.callEvery(ms, keyOf), ms);
  }

  async check(name: string) {
    return (await this.world.call('cluster.health', {})).checks.find((check) => check.name === name);
  }

  /** Stops all workers, and returns how many acknowledged counts the store lacks. */
  async countLost() {
    this.queryMs = 1;
    await this.world.outcome(Promise.all(this.workers.map((worker) => worker.close())));
    return [...this.acknowledged].reduce((sum, [key, count]) => sum + count - (this.stored.get(key) ?? 0), 0);
  }
}
