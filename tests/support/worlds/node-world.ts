import type { Clock } from '../../../raft/index.ts';
import type { NodeOptions, RunningNode } from '../../../src/server.ts';
import { beginLife, killLife, type ServerLife } from './server-life.ts';
import { VirtualWorld } from './virtual-world.ts';

type Observe = NonNullable<NodeOptions['observe']>;

/** Observes nothing. A harness overrides what it needs. */
const NOTHING_OBSERVED: Observe = {
  storage: (storage) => storage,
  transport: (transport) => transport,
  stateMachine: (machine) => machine,
};

/** Nodes like those of `ServerWorld`, which a test finds by their ids, also after a restart. */
export class NodeWorld extends VirtualWorld {
  readonly #ids: readonly string[];
  readonly #lives = new Map<string, ServerLife>();

  constructor(ids: readonly string[], seed = 1) {
    super(seed);
    this.#ids = ids;
  }

  /** Starts these nodes together, because a new cluster forms only when every member answers. */
  async start(ids: readonly string[], observe: (id: string) => Partial<Observe> = () => ({})): Promise<void> {
    const lives = ids.map((id) => {
      const life = beginLife(this, id, {}, this.#ids, { ...NOTHING_OBSERVED, ...observe(id) });
      this.#lives.set(id, life);
      return life;
    });
    await this.until('they serve', () =>
      lives.every(({ node, refused }) => node !== null || refused !== null),
    );
    for (const { refused } of lives) if (refused !== null) throw refused;
  }

  node(id: string): RunningNode {
    return this.#life(id).running;
  }

  /** The clock for the node's deadlines. */
  clockOf(id: string): Clock {
    return this.#life(id).process.clock;
  }

  /** The error that stopped the node. */
  fatalOf(id: string): Error | null {
    return this.#life(id).fatal;
  }

  kill(id: string): void {
    killLife(this, this.#life(id));
    this.#lives.delete(id);
  }

  cut(from: string, to: string, cut = true): void {
    this.network.setCut(from, to, cut);
  }

  async leader(among: readonly string[] = this.#ids): Promise<string> {
    const leading = (): string | undefined =>
      among.find((id) => this.#lives.get(id)?.node?.node.leadership().established === true);
    await this.until('a leader', () => leading() !== undefined);
    return leading() ?? '';
  }

  #life(id: string): ServerLife {
    const life = this.#lives.get(id);
    if (life === undefined) throw new Error(`${id} does not run`);
    return life;
  }
}
