// Learns at which addresses the members serve clients, and tells the clients that have asked. The addresses are not in the log,
// since each is a setting of a process, and may change with any restart.
import { EvenkeelError } from '../../errors.ts';
import type { Clock } from '../../platform/clock.ts';
import { isDialable } from '../../platform/net/address.ts';
import { ResettableTimer } from '../../platform/resettable-timer.ts';
import { unawaited } from '../../platform/unawaited.ts';
import type { NodeList } from '../../protocol/index.ts';
import type { ControlNode } from '../control-node.ts';

/** How often the node looks for a change of members, ms. */
const LOOK_MS = 250;
/** How often it asks the members otherwise, and how long they may take, ms. */
const ASK_MS = 2_000;

interface Options {
  readonly node: Pick<ControlNode, 'nodeId' | 'raftStatus' | 'askMember' | 'serve'>;
  readonly clock: Clock;
  readonly group: string;
  readonly own: string | null;
}

export class ClientAddresses {
  readonly #options: Options;
  readonly #timer: ResettableTimer;
  /** Each listener, and the last list that it has got. */
  readonly #listeners = new Map<(list: NodeList) => void, NodeList | null>();
  /** What each other member has said last. A member that is down keeps its address. */
  readonly #told = new Map<string, string | null>();
  #list: NodeList | null = null;
  #asked = { members: '', atMs: -Infinity };

  constructor(options: Options) {
    this.#options = options;
    this.#timer = new ResettableTimer(options.clock);
    options.node.serve('node.address', async () => ({ address: options.own }));
  }

  /** Calls the listener soon with the list, and later with each new one. Returns a function that ends this. */
  follow(listener: (list: NodeList) => void): () => void {
    this.#listeners.set(listener, null);
    if (!this.#timer.isSet) this.#timer.set(() => this.#look(), 0);
    else this.#tell();
    return () => void this.#listeners.delete(listener);
  }

  stop(): void {
    this.#listeners.clear();
    this.#timer.clear();
  }

  #look(): void {
    const { node, clock } = this.#options;
    if (this.#listeners.size === 0) {
      this.#list = null;
      this.#asked = { members: '', atMs: -Infinity };
      return;
    }
    this.#timer.set(() => this.#look(), LOOK_MS);
    const { members, ready } = node.raftStatus();
    const ids = members.map(({ id }) => id);
    // A node that is cut off or behind knows too few members, and its list would replace a better one.
    if (!ready || (ids.join() === this.#asked.members && clock.now() - this.#asked.atMs < ASK_MS)) return;
    this.#asked = { members: ids.join(), atMs: clock.now() };
    unawaited(this.#ask(ids.filter((id) => id !== node.nodeId)));
  }

  async #ask(others: readonly string[]): Promise<void> {
    const { node } = this.#options;
    const askOne = async (id: string): Promise<void> => {
      try {
        const { address } = await node.askMember(id, 'node.address', {}, ASK_MS);
        this.#told.set(id, typeof address === 'string' && isDialable(address) ? address : null);
        // A member that hangs must not hold back the news of another.
        if (this.#list !== null) this.#update();
      } catch (error) {
        if (!(error instanceof EvenkeelError)) throw error;
      }
    };
    await Promise.all(others.map(askOne));
    this.#update();
  }

  #update(): void {
    const { node, group, own } = this.#options;
    const ids = node.raftStatus().members.map(({ id }) => id);
    for (const id of this.#told.keys()) if (!ids.includes(id)) this.#told.delete(id);
    const addresses = ids.flatMap((id) => (id === node.nodeId ? own : this.#told.get(id)) ?? []);
    if (addresses.join() !== this.#list?.addresses.join()) this.#list = { group, own, addresses };
    this.#tell();
  }

  #tell(): void {
    const list = this.#list;
    if (list === null) return;
    for (const [listener, last] of this.#listeners) {
      if (last === list) continue;
      this.#listeners.set(listener, list);
      listener(list);
    }
  }
}
